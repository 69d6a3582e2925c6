// Changes of members. The commands v4, l4 and r4 make n4 a voter, make it a learner, and remove it.
package main

import (
	"flag"

	pb "go.etcd.io/etcd/raft/raftpb"
)

var (
	spares = flag.Int("spares", 0, "number of nodes that are not members at first")
	lag    = flag.Bool("lag", false, "apply a committed change of members only when a timer fires")
)

// changeIn decodes an entry that changes the members. The context of a change is its command.
func changeIn(e pb.Entry) (change pb.ConfChange) {
	change.Unmarshal(e.Data)
	return change
}

// propose gives a command to the library, and returns whether the library has accepted it.
func (n *node) propose(command string) bool {
	changes, _ := pb.ConfChangesFromString(command)
	if len(changes) == 0 {
		return n.raw.Propose([]byte(command)) == nil
	}
	change := pb.ConfChange{Type: changes[0].Type, NodeID: changes[0].NodeID, Context: []byte(command)}
	return n.isUseful(change) && n.raw.ProposeConfChange(change) == nil
}

// isUseful rejects a change without effect, and one that leaves no voter, at which the library panics.
func (n *node) isUseful(change pb.ConfChange) bool {
	config := n.raw.Status().Config
	_, isVoter := config.Voters[0][change.NodeID]
	_, isLearner := config.Learners[change.NodeID]
	switch {
	case isVoter:
		return change.Type != pb.ConfChangeAddNode && len(config.Voters[0]) > 1
	case isLearner:
		return change.Type != pb.ConfChangeAddLearnerNode
	default:
		return change.Type != pb.ConfChangeRemoveNode
	}
}

func (n *node) voters() []string {
	names := []string{}
	for _, id := range n.raw.Status().Config.Voters[0].Slice() {
		names = append(names, name(id))
	}
	return names
}
