package damage

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kvorum/tests/compat/peers"
)

type keyValue struct {
	value                            string
	create, modified, version, lease int64
}

// state is the data that a client can read from a member.
type state struct {
	revision, compacted int64
	keys                map[string]keyValue
	leases              map[int64]int64 // the granted TTL by lease ID
}

func (s state) equal(other state) bool {
	return s.revision == other.revision && s.compacted == other.compacted &&
		maps.Equal(s.keys, other.keys) && maps.Equal(s.leases, other.leases)
}

func (s state) String() string {
	return fmt.Sprintf("revision %d (compacted %d), %d keys, %d leases",
		s.revision, s.compacted, len(s.keys), len(s.leases))
}

// put applies a put at the current revision.
func (s state) put(request *pb.PutRequest) {
	kv, exists := s.keys[string(request.Key)]
	if !exists {
		kv.create = s.revision
	}
	s.keys[string(request.Key)] = keyValue{string(request.Value), kv.create, s.revision, kv.version + 1, request.Lease}
}

// readState reads all keys and leases, and the hash of all key revisions.
func readState(ctx context.Context, conn *grpc.ClientConn) (state, uint32, error) {
	keys, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	if err != nil {
		return state{}, 0, err
	}
	hash, err := pb.NewMaintenanceClient(conn).HashKV(ctx, &pb.HashKVRequest{})
	if err != nil {
		return state{}, 0, err
	}
	s := state{keys.Header.Revision, max(hash.CompactRevision, 0), map[string]keyValue{}, map[int64]int64{}}
	for _, kv := range keys.Kvs {
		s.keys[string(kv.Key)] = keyValue{string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease}
	}
	client := pb.NewLeaseClient(conn)
	leases, err := client.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
	if err != nil {
		return state{}, 0, err
	}
	for _, lease := range leases.Leases {
		ttl, err := client.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease.ID})
		if err != nil {
			return state{}, 0, err
		}
		s.leases[lease.ID] = ttl.GrantedTTL
	}
	return s, hash.Hash, nil
}

// history sends writes one at a time and keeps a model of the data. Each write is acknowledged
// before the next is sent, so no two of them share a WAL sync.
type history struct {
	states []state // states[n] is the data after n writes
	hash   uint32  // of all key revisions after the last write; set by verify
	random *rand.Rand
}

func newHistory() *history {
	return &history{
		states: []state{{revision: 1, keys: map[string]keyValue{}, leases: map[int64]int64{}}},
		random: rand.New(rand.NewPCG(1, 1)),
	}
}

func (h *history) writes() int { return len(h.states) - 1 }

// next appends a copy of the latest state and returns it.
func (h *history) next() *state {
	s := h.states[h.writes()]
	s.keys, s.leases = maps.Clone(s.keys), maps.Clone(s.leases)
	h.states = append(h.states, s)
	return &h.states[h.writes()]
}

// write sends n random writes to m.
func (h *history) write(t testing.TB, m *member, n int) {
	t.Helper()
	for range n {
		peers.Must(t, h.writeOne(peers.WithTimeout(t), m.conn))
	}
}

func (h *history) writeOne(ctx context.Context, conn *grpc.ClientConn) (err error) {
	s, kv, lease := h.next(), pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	keys, leases := slices.Sorted(maps.Keys(s.keys)), slices.Sorted(maps.Keys(s.leases))
	switch choice := h.random.IntN(40); {
	case choice < 3:
		id := int64(h.writes())
		s.leases[id] = 100000 + id
		_, err = lease.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: s.leases[id]})
	case choice < 5 && len(leases) > 1:
		delete(s.leases, leases[0])
		maps.DeleteFunc(s.keys, func(_ string, kv keyValue) bool { return kv.lease == leases[0] })
		if len(s.keys) < len(keys) {
			s.revision++
		}
		_, err = lease.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: leases[0]})
	case choice < 6 && s.revision-20 > s.compacted:
		s.compacted = s.revision - 20
		_, err = kv.Compact(ctx, &pb.CompactionRequest{Revision: s.compacted, Physical: true})
	case choice < 9 && len(keys) > 0:
		key := keys[h.random.IntN(len(keys))]
		s.revision++
		delete(s.keys, key)
		_, err = kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
	case choice < 14:
		s.revision++
		_, err = kv.Txn(ctx, &pb.TxnRequest{Success: putOps(h.newPut(s, "a"), h.newPut(s, "b"))})
	default:
		s.revision++
		_, err = kv.Put(ctx, h.newPut(s, "k"))
	}
	return err
}

// newPut returns a random put and applies it to s.
func (h *history) newPut(s *state, prefix string) *pb.PutRequest {
	request := &pb.PutRequest{
		Key:   fmt.Appendf(nil, "%s%d", prefix, h.random.IntN(60)),
		Value: make([]byte, []int{10, 100, 100, 700, 3000}[h.random.IntN(5)]),
	}
	// Some values stay zero: their records look like torn writes.
	if h.random.IntN(8) != 0 {
		for i := range request.Value {
			request.Value[i] = byte(h.random.Uint32())
		}
	}
	if len(s.leases) > 0 && h.random.IntN(4) == 0 {
		request.Lease = slices.Max(slices.Collect(maps.Keys(s.leases)))
	}
	s.put(request)
	return request
}

// fillSegment sends enough writes to start a new WAL segment. The bulk is zeros in the branch of a
// transaction that is not executed, so the backend stays small and the segment is sparse.
func (h *history) fillSegment(t testing.TB, m *member) {
	t.Helper()
	const segmentBytes, bulkBytes = 64_000_000, 1_400_000
	bulk := putOps(&pb.PutRequest{Key: []byte("unused"), Value: make([]byte, bulkBytes)})
	for range segmentBytes/bulkBytes + 1 {
		s := h.next()
		s.revision++
		request := &pb.TxnRequest{Success: putOps(h.newPut(s, "k")), Failure: bulk}
		_, err := pb.NewKVClient(m.conn).Txn(peers.WithTimeout(t), request)
		peers.Must(t, err)
	}
}

func putOps(puts ...*pb.PutRequest) []*pb.RequestOp {
	var ops []*pb.RequestOp
	for _, put := range puts {
		ops = append(ops, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	}
	return ops
}

// verify waits until m has applied all writes, compares its data with the model and records the hash.
func (h *history) verify(t testing.TB, m *member) {
	t.Helper()
	got, hash, err := readState(peers.WithTimeout(t), m.conn)
	peers.Must(t, err)
	if want := h.states[h.writes()]; !got.equal(want) {
		t.Fatalf("undamaged member %s serves %v, want %v", m.name, got, want)
	}
	h.hash = hash
}

// writesIn returns the number of writes after which the data was s, or -1 if it never was.
func (h *history) writesIn(s state) int {
	for n := h.writes(); n >= 0; n-- {
		if h.states[n].equal(s) {
			return n
		}
	}
	return -1
}
