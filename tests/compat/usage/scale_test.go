package usage

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// startWithKeys returns a member with `keys` keys, a multiple of 1,000, written out of order.
func startWithKeys(t *testing.T, keys int) *peers.Server {
	m := peers.StartKvorum(t, "--max-txn-ops=1000")
	client := m.Client(t)
	for first := 0; first < keys; first += 1000 {
		var ops []clientv3.Op
		for n := first; n < first+1000; n++ {
			ops = append(ops, put(fmt.Sprintf("/registry/kind-%d/namespace-%d/object-%d", n%20, n%997, n), 20))
		}
		mustDo(t, client, clientv3.OpTxn(nil, ops, nil))
	}
	return m
}

func TestConcurrentAndAbandonedScans(t *testing.T) {
	t.Parallel()
	m := startWithKeys(t, 10000)
	var group sync.WaitGroup
	for n := range 50 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(n)*time.Millisecond)
		defer cancel()
		request := peers.MustValue(http.NewRequestWithContext(ctx, "POST", m.URL()+"/v3/kvorum/usage", nil))(t)
		group.Go(func() {
			if response, err := http.DefaultClient.Do(request); err == nil {
				response.Body.Close()
			}
		})
	}
	r := measure(t, m, "/registry/")
	group.Wait()
	client := m.Client(t)
	expectEqualToRangeRead(t, client, r)
	// A scan that was never released would block the compaction.
	peers.MustValue(client.Compact(peers.WithTimeout(t), r.Revision, clientv3.WithCompactPhysical()))(t)
	m.Stop()
}

func percentile(times []time.Duration, p int) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)*p/100]
}

func TestUsageOfAMillionKeys(t *testing.T) {
	if !peers.AllSteps() {
		t.Skip("it measures times, so it runs only with KVORUM_ALL_STEPS=1")
	}
	m := startWithKeys(t, 1_000_000)
	client := m.Client(t)
	timePut := func() time.Duration {
		begin := time.Now()
		mustDo(t, client, put("/probe", 100))
		return time.Since(begin)
	}
	if keys := measure(t, m, "/registry/").Total.Keys; keys != 1_000_000 {
		t.Errorf("got %d keys", keys)
	}
	var scans, without, during []time.Duration
	for range 15 {
		cmd, done, begin := usageCommand(t, m, "/registry/", "--depth=2"), make(chan error, 1), time.Now()
		go func() { done <- cmd.Run() }()
		for len(done) == 0 {
			during = append(during, timePut())
		}
		scans = append(scans, peers.MustValue(time.Since(begin), <-done)(t))
		for len(without) < len(during) {
			without = append(without, timePut())
		}
	}
	t.Logf("usage takes %v; put p50 and p99 are %v and %v without it, and %v and %v during it", percentile(scans, 50),
		percentile(without, 50), percentile(without, 99), percentile(during, 50), percentile(during, 99))
	if percentile(scans, 50) > 2*time.Second || percentile(during, 99) > percentile(without, 99)*3/2+time.Millisecond {
		t.Error("usage is too slow, or delays puts")
	}
}
