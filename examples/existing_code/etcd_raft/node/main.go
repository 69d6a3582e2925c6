// One node of etcd's raft library (3.4), driven by paxiom: see docs/reference/node-protocol.md.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime"
	"strconv"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

var batch = flag.Uint64("batch", 1<<20, "bytes of entries in a message; 0 for one entry")

type object = map[string]any

// logger skips the formatting of routine messages. Panicf still panics.
type logger struct{ *raft.DefaultLogger }

func (logger) Infof(string, ...any) {}

// disk is the record that survives a crash.
type disk struct {
	State pb.HardState `json:"state"`
	Log   []pb.Entry   `json:"log"`
}

// body is a message with the name of its type, and without the snapshot, which is always empty.
type body struct {
	Type string `json:"type"`
	pb.Message
	Snapshot *struct{} `json:"snapshot,omitempty"`
}

type event struct {
	Type, Timer, Command string
	Node                 string   `json:"node_id"`
	Nodes                []string `json:"node_ids"`
	Disk                 disk
	Body                 body
	Quiet                bool
}

// storage starts with a fixed membership, so that the log needs no entries to configure it.
type storage struct {
	*raft.MemoryStorage
	voters []uint64
}

func (s storage) InitialState() (pb.HardState, pb.ConfState, error) {
	state, _, err := s.MemoryStorage.InitialState()
	return state, pb.ConfState{Voters: s.voters}, err
}

func (s storage) content() disk {
	state, _, _ := s.InitialState()
	last, _ := s.LastIndex()
	entries, _ := s.Entries(1, last+1, 1<<30) // fails only if the log is empty
	return disk{state, append([]pb.Entry{}, entries...)}
}

type node struct {
	raw   *raft.RawNode
	store storage
}

func number(name string) uint64 { n, _ := strconv.ParseUint(name[1:], 10, 64); return n }
func name(id uint64) string     { return "n" + strconv.FormatUint(id, 10) }
func entry(e pb.Entry) object   { return object{"term": e.Term, "command": string(e.Data)} }

// handle passes an event to the library. If that returns an error, it has ignored the event.
func (n *node) handle(e event) (reply object) {
	defer func() {
		if problem := recover(); problem != nil {
			reply = object{"error": fmt.Sprint(problem)}
		}
	}()
	switch {
	case e.Type == "init":
		n.store = storage{raft.NewMemoryStorage(), nil}
		for _, each := range e.Nodes {
			n.store.voters = append(n.store.voters, number(each))
		}
		n.store.SetHardState(e.Disk.State)
		n.store.Append(e.Disk.Log)
		n.raw, _ = raft.NewRawNode(&raft.Config{
			ID: number(e.Node), ElectionTick: 2, HeartbeatTick: 1, Storage: n.store,
			MaxSizePerMsg: *batch, MaxInflightMsgs: 8, Logger: logger{&raft.DefaultLogger{Logger: log.Default()}},
		})
	case e.Type == "receive":
		e.Body.Message.Type = pb.MessageType(pb.MessageType_value[e.Body.Type])
		n.raw.Step(e.Body.Message)
	case e.Type == "request" && n.raw.BasicStatus().RaftState == raft.StateLeader:
		n.raw.Propose([]byte(e.Command))
	case e.Timer == "election":
		n.raw.Campaign()
	case e.Timer == "heartbeat":
		n.raw.Tick()
	}
	return object{"effects": n.drain()}
}

// drain is the loop over Ready that every user of the library has to write.
func (n *node) drain() []object {
	effects := []object{}
	for n.raw.HasReady() {
		ready, term := n.raw.Ready(), n.raw.BasicStatus().Term
		var writes, sends []object
		if !raft.IsEmptyHardState(ready.HardState) {
			n.store.SetHardState(ready.HardState)
		}
		if !raft.IsEmptyHardState(ready.HardState) || len(ready.Entries) > 0 {
			n.store.Append(ready.Entries)
			writes = append(writes, object{"type": "persist", "record": n.store.content()})
		}
		if ready.SoftState != nil && ready.RaftState == raft.StateLeader {
			writes = append(writes, object{"type": "lead", "term": term})
		}
		for _, m := range ready.Messages {
			sends = append(sends, object{"type": "send", "dest": name(m.To), "body": body{m.Type.String(), m, nil}})
		}
		effects = append(effects, append(writes, sends...)...)
		for _, e := range ready.CommittedEntries {
			effects = append(effects, object{"type": "apply", "index": e.Index, "entry": entry(e), "term": term})
		}
		n.raw.Advance(ready)
	}
	return effects
}

// describe adds the node's timer, what the properties read, and the rest of its state to a reply.
func (n *node) describe(reply object) {
	status, timer, entries, progress := n.raw.Status(), "election", []object{}, []object{}
	for _, e := range n.store.content().Log {
		entries = append(entries, entry(e))
	}
	if status.RaftState == raft.StateLeader {
		timer = "heartbeat"
		for _, id := range n.store.voters {
			peer := status.Progress[id]
			progress = append(progress, object{"node": name(id), "next": peer.Next, "match": peer.Match})
		}
	}
	reply["timers"], reply["dump"] = []string{timer}, dump(n)
	reply["show"] = object{"role": status.RaftState.String(), "term": status.Term, "log": entries,
		"commit": status.Commit, "applied": status.Applied, "progress": progress}
}

func main() {
	flag.Parse()
	runtime.GOMAXPROCS(1) // events come one at a time, so more threads would only spin
	var n node
	in, out := json.NewDecoder(os.Stdin), bufio.NewWriter(os.Stdout)
	replies := json.NewEncoder(out)
	replies.Encode(object{"protocol": 1})
	for out.Flush(); in.More(); {
		var e event
		if err := in.Decode(&e); err != nil {
			log.Fatal(err)
		}
		reply := n.handle(e)
		if reply["error"] == nil && e.Quiet {
			out.WriteString("{}\n")
			continue
		} else if reply["error"] == nil {
			n.describe(reply)
		}
		replies.Encode(reply)
		out.Flush()
	}
}
