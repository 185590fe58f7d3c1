package damage

// This file defines which loss a member cannot detect. It works from the undamaged WAL and the
// fault alone, and does not use the server's verdict. wal/format.md describes the format.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

const (
	lengthWordBytes = 8
	entryRecordType = 2
	crcRecordType   = 4
)

// frame is the position of a WAL record, with its length word and padding.
type frame struct {
	span
	record span
}

// readFrames returns the frames of an undamaged segment.
func readFrames(segment file) []frame {
	var frames []frame
	for offset := int64(0); ; {
		word := binary.LittleEndian.Uint64(segment.read(span{offset, offset + lengthWordBytes}))
		if word == 0 {
			return frames
		}
		record := span{offset + lengthWordBytes, offset + lengthWordBytes + int64(word&(1<<56-1))}
		frames = append(frames, frame{span{offset, record.end + int64(word>>56&7)}, record})
		offset = frames[len(frames)-1].end
	}
}

// walTail describes the last segment of a base.
type walTail struct {
	path    string
	segment file
	frames  []frame
	writes  []loggedWrite // the latest writes of the history, in order
	// Each of these ranges, if intact, proves that all bytes before it had been synced.
	proofs []span
}

type loggedWrite struct {
	span
	index uint64
}

func readTail(t testing.TB, img image) walTail {
	tail := walTail{path: img.filesByKind()["wal"][0]}
	tail.segment = img[tail.path]
	tail.frames = readFrames(tail.segment)
	for _, f := range tail.frames {
		var record walpb.Record
		peers.Must(t, proto.Unmarshal(tail.segment.read(f.record), &record))
		if len(record.ProtoReflect().GetUnknown()) > 0 {
			tail.proofs = append(tail.proofs, f.span) // a sync mark, which etcd does not know
		}
		index, ok := clientWrite(t, &record)
		if !ok {
			continue
		}
		// The previous write was acknowledged before this one was sent, so a sync mark must lie
		// between them. A server that omits its marks therefore does not widen the limit.
		if n := len(tail.writes); n > 0 {
			tail.proofs = append(tail.proofs, span{tail.writes[n-1].end, f.end})
		}
		tail.writes = append(tail.writes, loggedWrite{f.span, index})
	}
	return tail
}

// clientWrite returns the Raft index of a record that holds one of the history's writes.
func clientWrite(t testing.TB, record *walpb.Record) (uint64, bool) {
	if record.GetType() != entryRecordType {
		return 0, false
	}
	var entry raftpb.Entry
	peers.Must(t, proto.Unmarshal(record.Data, &entry))
	if entry.GetType() != raftpb.EntryNormal {
		return 0, false
	}
	var r pb.InternalRaftRequest
	peers.Must(t, proto.Unmarshal(entry.Data, &r))
	return entry.GetIndex(), r.Put != nil || r.DeleteRange != nil || r.Txn != nil || r.Compaction != nil ||
		r.LeaseGrant != nil || r.LeaseRevoke != nil
}

// firstDamaged returns the first frame whose bytes differ in the damaged segment.
func (tail walTail) firstDamaged(damaged file) (frame, bool) {
	for _, f := range tail.frames {
		if !tail.intact(f.span, damaged) {
			return f, true
		}
	}
	return frame{}, false
}

// readableEnd returns the offset at which a reader of the damaged segment stops. No checksum covers
// the value of a sync mark, so a mark with a torn value is still a valid checksum record.
func (tail walTail) readableEnd(damaged file) int64 {
	first, _ := tail.firstDamaged(damaged)
	if !tail.framingIntact(first, damaged) {
		return first.start
	}
	var before, after walpb.Record
	lenient := proto.UnmarshalOptions{DiscardUnknown: true}
	if lenient.Unmarshal(tail.segment.read(first.record), &before) == nil && before.GetType() == crcRecordType &&
		lenient.Unmarshal(damaged.read(first.record), &after) == nil && proto.Equal(&before, &after) {
		return first.end
	}
	return first.start
}

func (tail walTail) intact(s span, damaged file) bool {
	return s.end <= damaged.size && bytes.Equal(damaged.read(s), tail.segment.read(s))
}

// framingIntact reports whether a frame has its original length field and is not cut short.
func (tail walTail) framingIntact(f frame, damaged file) bool {
	return f.end <= damaged.size && tail.intact(span{f.start, f.record.start}, damaged)
}

// looksTorn reports whether a power cut could have left a frame in this state: its length is wrong,
// it is cut short, or its part of some sector is all zeros.
func (tail walTail) looksTorn(f frame, damaged file) bool {
	if !tail.framingIntact(f, damaged) {
		return true
	}
	for start := f.record.start; start < f.end; {
		end := min(start-start%sectorBytes+sectorBytes, f.end)
		if bytes.Equal(damaged.read(span{start, end}), zeroBlock[:end-start]) {
			return true
		}
		start = end
	}
	return false
}

// undetectableLoss returns how many of the latest writes a member may lose without noticing. It is
// zero unless the last segment is damaged, the damage looks like a torn write and no proof of a
// later sync survives. Even then, writes before the damage and writes in the backend must survive.
func (b *base) undetectableLoss(damagedImage image) int {
	damaged := damagedImage[b.tail.path]
	first, ok := b.tail.firstDamaged(damaged)
	if !ok || !b.tail.looksTorn(first, damaged) {
		return 0
	}
	if slices.ContainsFunc(b.tail.proofs, func(proof span) bool {
		return proof.start >= first.end && b.tail.intact(proof, damaged)
	}) {
		return 0
	}
	lost, snapshot := 0, b.snapshotIndex()
	for _, write := range b.tail.writes {
		if write.start >= first.start && write.index > snapshot {
			lost++
		}
	}
	return min(lost, b.writes()-b.flushed)
}

// snapshotIndex returns the index of the newest snapshot file. A member flushes its backend before
// it writes that file.
func (b *base) snapshotIndex() uint64 {
	var term, index uint64
	if files := b.image.filesByKind()["snap"]; len(files) > 0 {
		fmt.Sscanf(path.Base(files[len(files)-1]), "%16x-%16x", &term, &index)
	}
	return index
}
