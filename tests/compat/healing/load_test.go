package healing

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

const (
	loadPrefix    = "load/"
	loadPrefixEnd = "load0"
	loadInterval  = 20 * time.Millisecond
)

// load writes unique keys at every member, including those that are down or have not joined yet, and
// records the acknowledgements.
type load struct {
	t       *testing.T
	ctx     context.Context // It ends when the load is stopped.
	stop    context.CancelFunc
	writers sync.WaitGroup

	mu           sync.Mutex
	acknowledged map[string]acknowledgement
}

type acknowledgement struct {
	*pb.ResponseHeader
	received time.Time
}

func startLoad(t *testing.T, members ...*member) *load {
	ctx, stop := context.WithCancel(t.Context())
	l := &load{t: t, ctx: ctx, stop: stop, acknowledged: map[string]acknowledgement{}}
	t.Cleanup(l.writers.Wait)
	for _, m := range members {
		l.writers.Go(func() { l.write(ctx, m) })
	}
	return l
}

func (l *load) write(ctx context.Context, m *member) {
	tick := time.NewTicker(loadInterval)
	defer tick.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		<-tick.C
		key := fmt.Sprintf("%s%s/%d", loadPrefix, m.Name, n)
		if response, err := once(m.Put, &pb.PutRequest{Key: []byte(key), Value: []byte(key)}); err == nil {
			l.mu.Lock()
			l.acknowledged[key] = acknowledgement{response.Header, time.Now()}
			l.mu.Unlock()
		}
	}
}

func (l *load) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acknowledged)
}

// after returns the number of acknowledged writes after a revision, and the time that they span.
func (l *load) after(revision int64) (int, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var times []time.Time
	for _, write := range l.acknowledged {
		if write.Revision > revision {
			times = append(times, write.received)
		}
	}
	if len(times) == 0 {
		return 0, 0
	}
	return len(times), slices.MaxFunc(times, time.Time.Compare).Sub(slices.MinFunc(times, time.Time.Compare))
}

// awaitProgress waits until further writes have been acknowledged.
func (l *load) awaitProgress() {
	l.t.Helper()
	want := l.count() + 20
	peers.Eventually(l.t, func() string {
		if l.count() < want {
			return "the cluster acknowledges no writes"
		}
		return ""
	})
}

// stopAndCheck verifies that a single cluster acknowledged all writes, that each of these members has
// all of them at the acknowledged revisions, and that the members' histories are identical.
func (l *load) stopAndCheck(members ...*member) {
	l.t.Helper()
	l.awaitProgress()
	l.stop()
	l.writers.Wait()
	var servers []*peers.Server
	for _, m := range members {
		servers = append(servers, m.Server)
		all := retry(l.t, m.Range, &pb.RangeRequest{Key: []byte(loadPrefix), RangeEnd: []byte(loadPrefixEnd)})
		revisions := map[string]int64{}
		for _, kv := range all.Kvs {
			revisions[string(kv.Value)] = kv.ModRevision
		}
		for key, header := range l.acknowledged {
			if header.ClusterId != all.Header.ClusterId || header.Revision != revisions[key] {
				l.t.Fatalf("%s was acknowledged with %v; %s of cluster %d has it at revision %d",
					key, header, m.Name, all.Header.ClusterId, revisions[key])
			}
		}
	}
	peers.ExpectSameData(l.t, peers.Seats(l.t, servers...))
	l.t.Logf("all %d acknowledged writes are on %d members", len(l.acknowledged), len(members))
}
