// One node of etcd's raft library (3.4), driven by paxiom: see docs/existing-code/node-protocol.md.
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
	"go.etcd.io/etcd/raft/tracker"
)

var batch = flag.Uint64("batch", 1<<20, "bytes of entries in a message; 0 for one entry")

type object = map[string]any

// logger skips the formatting of routine messages. Panicf still panics.
type logger struct{ *raft.DefaultLogger }

func (logger) Infof(string, ...any) {}

// disk is the record that survives a crash. Its log starts with the entries of the snapshot.
type disk struct {
	State    pb.HardState `json:"state"`
	Log      []pb.Entry   `json:"log"`
	Snapshot *pb.Snapshot `json:"snapshot,omitempty"`
	Reads    int          `json:"reads,omitempty"`
}

// body is a message with the name of its type, and without an empty snapshot.
type body struct {
	Type string `json:"type"`
	pb.Message
	Snapshot *pb.Snapshot `json:"snapshot,omitempty"`
}

type event struct {
	Type, Timer, Command string
	Node                 string   `json:"node_id"`
	Nodes                []string `json:"node_ids"`
	Disk                 disk
	Body                 body
	Quiet                bool
}

// storage starts with some voters, so that the log needs no entries to configure them.
type storage struct {
	*raft.MemoryStorage
	voters []uint64
}

func (s storage) InitialState() (pb.HardState, pb.ConfState, error) {
	state, members, err := s.MemoryStorage.InitialState()
	if first, _ := s.FirstIndex(); first == 1 { // there is no snapshot
		members.Voters = s.voters
	}
	return state, members, err
}

type node struct {
	raw     *raft.RawNode
	store   storage
	machine []pb.Entry   // the entries applied
	members pb.ConfState // after those entries
	reads   int          // the number of reads so far
	call    *call
	effects []object // of the current event
}

func number(name string) uint64 { n, _ := strconv.ParseUint(name[1:], 10, 64); return n }
func name(id uint64) string     { return "n" + strconv.FormatUint(id, 10) }
func entry(e pb.Entry) object   { return object{"term": e.Term, "command": command(e)} }

func command(e pb.Entry) string {
	if e.Type == pb.EntryConfChange {
		return string(changeIn(e).Context)
	}
	return string(e.Data)
}

func (n *node) content() disk {
	state, _, _ := n.store.InitialState()
	snapshot, _ := n.store.Snapshot()
	last, _ := n.store.LastIndex()
	entries, _ := n.store.Entries(snapshot.Metadata.Index+1, last+1, 1<<30) // fails only if there are none
	return disk{state, append(entriesOf(snapshot), entries...), unlessEmpty(snapshot), n.reads}
}

func (n *node) emit(effect object) { n.effects = append(n.effects, effect) }
func (n *node) persist()           { n.emit(object{"type": "persist", "record": n.content()}) }

func (n *node) apply(e pb.Entry) {
	n.machine = append(n.machine, e)
	n.emit(object{"type": "apply", "index": e.Index, "entry": entry(e), "term": n.raw.BasicStatus().Term})
}

func (n *node) boot(e event) {
	*n = node{store: storage{raft.NewMemoryStorage(), nil}, reads: e.Disk.Reads}
	for _, each := range e.Nodes[:len(e.Nodes)-*spares] {
		n.store.voters = append(n.store.voters, number(each))
	}
	if e.Disk.Snapshot != nil {
		n.store.ApplySnapshot(*e.Disk.Snapshot)
	}
	n.store.SetHardState(e.Disk.State)
	n.store.Append(e.Disk.Log)
	_, n.members, _ = n.store.InitialState()
	n.raw, _ = raft.NewRawNode(&raft.Config{
		ID: number(e.Node), ElectionTick: 2, HeartbeatTick: 1, Storage: n.store,
		MaxSizePerMsg: *batch, MaxInflightMsgs: 8, Logger: logger{&raft.DefaultLogger{Logger: log.Default()}},
	})
	n.restore()
}

// handle passes an event to the library. If that returns an error, it has ignored the event.
func (n *node) handle(e event) (reply object) {
	defer func() {
		if problem := recover(); problem != nil {
			reply = object{"error": fmt.Sprint(problem)}
		}
	}()
	switch {
	case e.Type == "init":
		n.boot(e)
	case e.Type == "receive":
		e.Body.Message.Type = pb.MessageType(pb.MessageType_value[e.Body.Type])
		if e.Body.Snapshot != nil {
			e.Body.Message.Snapshot = *e.Body.Snapshot
		}
		n.raw.Step(e.Body.Message)
	case e.Type == "request" && n.isBusy():
	case e.Command == "read":
		n.read()
	case e.Type == "request" && n.raw.BasicStatus().RaftState == raft.StateLeader:
		n.write(e.Command)
	case e.Timer == "election":
		n.raw.Campaign()
	case e.Timer == "heartbeat":
		n.report(raft.SnapshotFailure)
		n.raw.Tick()
	case e.Timer == "compact":
		n.compact()
	case e.Timer == "snapshot sent":
		n.report(raft.SnapshotFinish)
	}
	n.drain(*lag && e.Timer != "apply")
	n.answer()
	reply = object{"effects": n.effects}
	n.effects = nil
	return reply
}

// drain is the loop over Ready that every user of the library has to write.
// If it is lazy, it stops applying entries at the first change of members.
func (n *node) drain(isLazy bool) {
	for isWaiting := false; !isWaiting && n.raw.HasReady(); {
		ready := n.raw.Ready()
		n.save(ready)
		n.send(ready)
		n.restore()
		for i, e := range ready.CommittedEntries {
			if e.Type == pb.EntryConfChange && isLazy {
				ready.CommittedEntries = ready.CommittedEntries[:i]
				isWaiting = true
				break
			}
			if e.Type == pb.EntryConfChange {
				n.members = *n.raw.ApplyConfChange(changeIn(e))
			}
			n.apply(e)
		}
		n.confirm(ready.ReadStates)
		n.raw.Advance(ready)
	}
}

func (n *node) save(ready raft.Ready) {
	hasSnapshot, hasState := !raft.IsEmptySnap(ready.Snapshot), !raft.IsEmptyHardState(ready.HardState)
	if hasSnapshot {
		n.store.ApplySnapshot(ready.Snapshot)
	}
	if hasState {
		n.store.SetHardState(ready.HardState)
	}
	if hasSnapshot || hasState || len(ready.Entries) > 0 {
		n.store.Append(ready.Entries)
		n.persist()
	}
	if ready.SoftState != nil && ready.RaftState == raft.StateLeader {
		n.emit(object{"type": "lead", "term": n.raw.BasicStatus().Term})
	}
}

func (n *node) send(ready raft.Ready) {
	for _, m := range ready.Messages {
		n.emit(object{"type": "send", "dest": name(m.To), "body": body{m.Type.String(), m, unlessEmpty(m.Snapshot)}})
	}
}

// describe adds the node's timers, what the properties read, and the rest of its state to a reply.
func (n *node) describe(reply object) {
	status, timers, entries, progress := n.raw.BasicStatus(), []string{"election"}, []object{}, []object{}
	for _, e := range n.content().Log {
		entries = append(entries, entry(e))
	}
	if status.RaftState == raft.StateLeader {
		timers = []string{"heartbeat"}
		n.raw.WithProgress(func(id uint64, _ raft.ProgressType, peer tracker.Progress) {
			progress = append(progress, object{"node": name(id), "next": peer.Next, "match": peer.Match})
		})
	}
	if n.canCompact() {
		timers = append(timers, "compact")
	}
	if n.awaitsReport() {
		timers = append(timers, "snapshot sent")
	}
	if status.Applied < status.Commit {
		timers = append(timers, "apply")
	}
	reply["timers"], reply["dump"] = timers, dump(n)
	reply["show"] = object{"role": status.RaftState.String(), "term": status.Term, "log": entries,
		"commit": status.Commit, "applied": status.Applied, "progress": progress, "voters": n.voters()}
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
