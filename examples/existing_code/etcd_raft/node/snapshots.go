// Snapshots. The state machine is the list of applied entries, so a snapshot is a prefix of the log.
package main

import (
	"flag"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
	"go.etcd.io/etcd/raft/tracker"
)

var snapshots = flag.Bool("snapshots", false, "offer a timer that compacts the log")

func unlessEmpty(snapshot pb.Snapshot) *pb.Snapshot {
	if raft.IsEmptySnap(snapshot) {
		return nil
	}
	return &snapshot
}

// entriesOf decodes a snapshot. A message serves as the container of its entries.
func entriesOf(snapshot pb.Snapshot) []pb.Entry {
	container := pb.Message{Entries: []pb.Entry{}}
	container.Unmarshal(snapshot.Data)
	return container.Entries
}

func (n *node) canCompact() bool {
	first, _ := n.store.FirstIndex()
	return *snapshots && uint64(len(n.machine)) >= first
}

func (n *node) compact() {
	data, _ := (&pb.Message{Entries: n.machine}).Marshal()
	n.store.CreateSnapshot(uint64(len(n.machine)), &n.members, data)
	n.store.Compact(uint64(len(n.machine)))
	n.persist()
}

// restore applies those entries of the stored snapshot that the state machine lacks.
func (n *node) restore() {
	snapshot, _ := n.store.Snapshot()
	if snapshot.Metadata.Index <= uint64(len(n.machine)) {
		return
	}
	n.members = snapshot.Metadata.ConfState
	for _, e := range entriesOf(snapshot)[len(n.machine):] {
		n.apply(e)
	}
}

// awaitsReport says whether this leader has sent a snapshot, and waits to hear what became of it.
func (n *node) awaitsReport() (isWaiting bool) {
	n.raw.WithProgress(func(_ uint64, _ raft.ProgressType, peer tracker.Progress) {
		isWaiting = isWaiting || peer.State == tracker.StateSnapshot
	})
	return isWaiting
}

// report tells a leader that its snapshots have been sent, or have failed. They may arrive anyway.
func (n *node) report(status raft.SnapshotStatus) {
	for id := range n.raw.Status().Progress {
		n.raw.ReportSnapshot(id, status)
	}
}
