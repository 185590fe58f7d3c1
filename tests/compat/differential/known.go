package differential

import (
	"bytes"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// difference is one that is meant: kvorum's answer is right in its own way.
type difference struct {
	name   string
	reason string
	// It shows or not, as the reference likes: a run need not meet it.
	byChance bool
	// applies says whether what the two answered to a step differs in this way and in no other.
	applies func(g *generator, s step, want, got answer) bool
}

// explain names the known difference that the two answers show.
func (g *generator) explain(s step, want, got answer) (name string, known bool) {
	if equal(want, got) {
		return "", false
	}
	for _, d := range knownDifferences {
		if d.applies(g, s, want, got) {
			return d.name, true
		}
	}
	return "", false
}

// hashOrCompacted is true for what a revision that is compacted, and may have a hash all the same,
// gets as an answer.
func hashOrCompacted(a answer) bool {
	if a.Error != "" {
		return a.Error == "OutOfRange: etcdserver: mvcc: required revision has been compacted"
	}
	_, ok := a.Messages[0].(*pb.HashKVResponse)
	return ok
}

// distinct says whether a stream has no key twice.
func distinct(a answer) bool {
	seen := map[string]bool{}
	for _, m := range a.Messages {
		for _, kv := range m.(*pb.RangeStreamResponse).RangeResponse.GetKvs() {
			if seen[string(kv.Key)] {
				return false
			}
			seen[string(kv.Key)] = true
		}
	}
	return true
}

// merged makes one message of a stream's chunks, as clients do.
func merged(a answer) (whole answer) {
	whole = a
	if len(a.Messages) > 1 {
		all := &pb.RangeStreamResponse{}
		for _, m := range a.Messages {
			proto.Merge(all, m)
		}
		whole.Messages = []proto.Message{all}
	}
	return whole
}

// isAboutTheUser says whether an answer refuses the one who asks, not what was asked.
func isAboutTheUser(a answer) bool {
	return slices.Contains([]string{
		"InvalidArgument: etcdserver: user name is empty", "Unauthenticated: etcdserver: invalid auth token",
		"PermissionDenied: etcdserver: permission denied",
	}, a.Error)
}

// withLogOf returns a status with the log's length of another, if that is longer.
func withLogOf(want, got answer) answer {
	if len(want.Messages) != 1 || len(got.Messages) != 1 {
		return got
	}
	w, ok := want.Messages[0].(*pb.StatusResponse)
	g, isStatus := got.Messages[0].(*pb.StatusResponse)
	if !ok || !isStatus || w.RaftIndex < g.RaftIndex {
		return got
	}
	g = proto.Clone(g).(*pb.StatusResponse)
	g.RaftIndex, g.RaftAppliedIndex = w.RaftIndex, w.RaftAppliedIndex
	return answer{Messages: []proto.Message{g}}
}

// withoutCompacted takes from a's events the previous values that those of b lack, and that a
// compaction at a revision has made unreadable.
func withoutCompacted(a, b answer, compacted int64) answer {
	without := a
	without.Messages = slices.Clone(a.Messages)
	for i := range min(len(a.Messages), len(b.Messages)) {
		mine, ok := a.Messages[i].(*pb.WatchResponse)
		others, isWatch := b.Messages[i].(*pb.WatchResponse)
		if !ok || !isWatch || len(mine.Events) != len(others.Events) {
			continue
		}
		mine = proto.Clone(mine).(*pb.WatchResponse)
		for j, event := range mine.Events {
			if others.Events[j].PrevKv == nil && event.Kv.ModRevision-1 < compacted {
				event.PrevKv = nil
			}
		}
		without.Messages[i] = mine
	}
	return without
}

// asksForNothing says whether the request, or one within it, has an interval that ends before it begins.
func asksForNothing(m protoreflect.Message) bool {
	fields := m.Descriptor().Fields()
	if key, end := fields.ByName("key"), fields.ByName("range_end"); key != nil && end != nil {
		first, behind := m.Get(key).Bytes(), m.Get(end).Bytes()
		if len(behind) > 0 && !bytes.Equal(behind, []byte{0}) && bytes.Compare(behind, first) <= 0 {
			return true
		}
	}
	found := false
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				found = found || asksForNothing(v.List().Get(i).Message())
			}
		default:
			found = asksForNothing(v.Message())
		}
		return !found
	})
	return found
}
