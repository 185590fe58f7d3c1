package memory

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// startInCgroup returns a single member that runs in a new cgroup, with only the given limit flags.
func startInCgroup(t *testing.T, bytes int64, flags ...string) (*peers.Server, peers.MemoryCgroup) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd has no memory limit")
	}
	group := peers.NewMemoryCgroup(t, bytes)
	m := peers.StartKvorum(t, append(flags, "--max-txn-ops=1000")...)
	m.Stop()
	m.Wrap(group.Enter()...)
	m.Start()
	return m, group
}

func TestAMemberWithoutTheFlagRefusesWritesBeforeItIsKilled(t *testing.T) {
	m, group := startInCgroup(t, 192<<20)
	client := m.Client(t)
	var written int64
	// Short refusals pass while the memory of earlier requests is freed.
	for refusals := 0; refusals < 100; {
		var puts []clientv3.Op
		for i := range int64(keysPerTxn) {
			key := fmt.Sprintf("/%099d", (written+i)*7919%10_000_000)
			puts = append(puts, clientv3.OpPut(key, key))
		}
		_, err := client.Txn(peers.WithTimeout(t)).Then(puts...).Commit()
		if err == nil {
			written, refusals = written+keysPerTxn, 0
		} else if refusals++; rpctypes.Error(err) != rpctypes.ErrTooManyRequests {
			t.Fatalf("after %d keys and %d OOM kills: %v", written, group.OOMKills(), err)
		}
	}
	// Without a limit, the member is killed at about 460,000 keys.
	if t.Logf("%d keys", written); written < 300_000 {
		t.Error("the member refuses writes too early")
	}

	m.Kill()
	m.Start()
	got, err := m.Client(t).Get(peers.WithTimeout(t), "/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || got.Count != written || group.OOMKills() != 0 {
		t.Fatalf("after a restart and %d OOM kills: %v, %v", group.OOMKills(), got, err)
	}
}

func TestADerivedLimitRefusesNothingInASmallContainer(t *testing.T) {
	m, _ := startInCgroup(t, 96<<20)
	client := m.Client(t)
	for i := range 5000 {
		_, err := client.Put(peers.WithTimeout(t), fmt.Sprint("/", i%1000), strings.Repeat("v", 1000))
		peers.Must(t, err)
	}
	_, err := client.Put(peers.WithTimeout(t), "/large", strings.Repeat("v", 1<<20))
	peers.Must(t, err)
	_, err = client.Get(peers.WithTimeout(t), "/", clientv3.WithPrefix())
	peers.Must(t, err)
}

// Other processes may share the cgroup, so the member must not grow because it has a limit.
func TestTheValueCacheBorrowsOnlyUnderAnExplicitLimit(t *testing.T) {
	const ownCacheBytes = 32 << 20
	for flag, borrows := range map[string]bool{"--memory-limit-bytes=1GiB": true, "--log-level=info": false} {
		m, _ := startInCgroup(t, 1<<30, flag)
		client := m.Client(t)
		for first := 0; first < 48_000; first += keysPerTxn {
			var puts []clientv3.Op
			for i := first; i < first+keysPerTxn; i++ {
				puts = append(puts, clientv3.OpPut(fmt.Sprint("/", i), strings.Repeat("v", 1000)))
			}
			write(t, client, puts...)
		}
		_, err := client.Get(peers.WithTimeout(t), "/", clientv3.WithPrefix())
		peers.Must(t, err)
		if size := m.Metrics(t)["kvorum_mvcc_value_cache_bytes"]; size > ownCacheBytes != borrows {
			t.Errorf("with %s, the cache has %v bytes", flag, size)
		}
		m.Stop()
	}
}
