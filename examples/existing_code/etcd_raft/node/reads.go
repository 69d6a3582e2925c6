// Reads. Each node has one client, and the service counts the commands that it has applied.
package main

import (
	"flag"
	"fmt"

	"go.etcd.io/etcd/raft"
)

var answers = flag.Bool("reads", false, "answer each request")

// call is the client's latest request. A write waits for its entry, and a read first for its index.
type call struct {
	term, index uint64
	context     string // of a read
	isConfirmed bool   // whether a read has its index
}

// isBusy says whether the client still waits. It gives up in a new term, and otherwise never.
func (n *node) isBusy() bool { return n.call != nil && n.call.term == n.raw.BasicStatus().Term }

func (n *node) write(command string) {
	last, _ := n.store.LastIndex()
	if n.propose(command) && *answers {
		n.call = &call{term: n.raw.BasicStatus().Term, index: last + 1}
	}
}

// read asks the leader for an index. The context must be unique, even after a crash.
func (n *node) read() {
	status := n.raw.BasicStatus()
	if status.Lead == raft.None {
		return
	}
	n.reads++
	n.persist()
	n.call = &call{term: status.Term, context: fmt.Sprint(status.ID, ".", n.reads)}
	n.raw.ReadIndex([]byte(n.call.context))
}

func (n *node) confirm(reads []raft.ReadState) {
	for _, each := range reads {
		if n.call != nil && n.call.context == string(each.RequestCtx) {
			n.call.index = each.Index
			n.call.isConfirmed = true
		}
	}
}

// answer replies once the call's index is applied, unless another entry has replaced a write.
func (n *node) answer() {
	c := n.call
	if c == nil || (c.context != "" && !c.isConfirmed) || c.index > uint64(len(n.machine)) {
		return
	}
	n.call = nil
	if c.context == "" && (n.machine[c.index-1].Term != c.term || command(n.machine[c.index-1]) == "") {
		return
	}
	count := 0
	for _, e := range n.machine[:c.index] {
		if command(e) != "" {
			count++
		}
	}
	n.emit(object{"type": "reply", "value": count})
}
