package memory

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

const smallContainerBytes = 160 << 20

func startSmall(t *testing.T, flags ...string) confined {
	group := peers.NewMemoryCgroup(t, smallContainerBytes)
	server := peers.StartKvorum(t, append(flags, "--max-txn-ops=1000")...)
	m := confineTo(t, group, server, smallContainerBytes*8/10)
	m.Stop()
	m.Start()
	return m
}

// fillLease grants a lease, and attaches keys of 150 bytes to it until it has `count` or the member
// refuses more. It returns the lease and the number of its keys.
func (m confined) fillLease(client *clientv3.Client, count, valueBytes int) (clientv3.LeaseID, int) {
	lease, err := client.Grant(m.t.Context(), 3600)
	m.must(lease, err)
	value := strings.Repeat("v", valueBytes)
	step := min(keysPerTxn, 500_000/max(valueBytes, 1))
	for first := 0; first < count; first += step {
		var puts []clientv3.Op
		for i := first; i < first+step; i++ {
			key := fmt.Sprintf("/%016x%0133d", lease.ID, i)
			puts = append(puts, clientv3.OpPut(key, value, clientv3.WithLease(lease.ID)))
		}
		_, err = client.Txn(peers.WithTimeout(m.t)).Then(puts...).Commit()
		if errors.Is(err, rpctypes.ErrTooManyRequests) && first > count/2 {
			m.t.Logf("the member has accepted %d keys", first)
			return lease.ID, first
		}
		m.must(nil, err)
	}
	return lease.ID, count
}

// Each watch receives the whole revision or ends as compacted, also if it resumes from there.
func TestWatchesOfALargeDeletion(t *testing.T) {
	for name, c := range map[string]struct {
		keys, valueBytes, watches int
		prevKV, fits              bool
	}{
		"one watch":           {keys: 60_000, watches: 1, fits: true},
		"many watches":        {keys: 20_000, watches: 40, fits: true},
		"few previous values": {keys: 20_000, valueBytes: 100, watches: 3, prevKV: true, fits: true},
		"many keys":           {keys: 120_000, watches: 1},
		"previous values":     {keys: 120_000, watches: 1, prevKV: true},
		"large values":        {keys: 400, valueBytes: 500_000, watches: 2, prevKV: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := startSmall(t)
			client := m.Client(t)
			lease, leased := m.fillLease(client, c.keys, c.valueBytes)
			revision := write(t, client) + 1
			m.endPhase("load")
			ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
			defer cancel()
			watchAll := func() (watches []clientv3.WatchChan) {
				options := []clientv3.OpOption{
					clientv3.WithPrefix(), clientv3.WithRev(revision), clientv3.WithCreatedNotify(),
				}
				if c.prevKV {
					options = append(options, clientv3.WithPrevKV())
				}
				for range c.watches {
					watch := m.Client(t).Watch(ctx, "/", options...)
					<-watch
					watches = append(watches, watch)
				}
				return watches
			}
			expect := func(phase string, watches []clientv3.WatchChan) {
				for _, watch := range watches {
					got := <-watch
					compacted := errors.Is(got.Err(), rpctypes.ErrCompacted) && got.CompactRevision == revision+1
					if compacted && !c.fits {
						t.Log("the watch has ended as compacted")
					} else if len(got.Events) != leased {
						t.Errorf("%s: %d events, error %v", phase, len(got.Events), got.Err())
					}
				}
				m.endPhase(phase)
			}
			watches := watchAll()
			other := client.Watch(ctx, "other", clientv3.WithRev(revision))
			m.must(client.Revoke(peers.WithTimeout(t), lease))
			write(t, client, clientv3.OpPut("other", ""))
			if got := <-other; len(got.Events) != 1 {
				t.Errorf("the other watch has received %v", got)
			}
			expect("revocation", watches)
			expect("resumption", watchAll())
		})
	}
}

func TestAuditOfALargeDeletion(t *testing.T) {
	m := startSmall(t, "--audit-log="+filepath.Join(t.TempDir(), "audit.log"))
	client := m.Client(t)
	lease, _ := m.fillLease(client, 120_000, 0)
	m.endPhase("load")
	m.must(client.Revoke(peers.WithTimeout(t), lease))
	write(t, client, clientv3.OpDelete("none"))
	m.endPhase("revocation")
}

// Each deletion is too small to be refused, and the member receives them together.
func TestManySmallDeletionsAtOnce(t *testing.T) {
	group := peers.NewMemoryCgroup(t, containerBytes)
	kvorum := peers.KvorumProgram
	c := peers.StartCluster(t, []peers.Program{kvorum, kvorum, kvorum}, "--max-txn-ops=1000")
	m := confine(t, group, c.Members[2])
	m.Stop()
	m.Start()
	client := c.Members[0].Client(t)
	load(t, client)
	m.expectKeys()
	m.endPhase("load")
	local := m.Client(t)
	m.Stop()
	for end := 2000; end <= keys; end += 2000 {
		write(t, client, clientv3.OpDelete("/", clientv3.WithRange(fmt.Sprintf("/%099d", end))))
	}
	m.Launch()
	peers.Eventually(t, func() string {
		got, err := local.Get(peers.WithTimeout(t), "/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if group.OOMKills() == 0 && (err != nil || got.Count != 0) {
			return fmt.Sprint(got, err)
		}
		return ""
	})
	m.endPhase("catch-up")
}
