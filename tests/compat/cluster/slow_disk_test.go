package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kvorum/tests/compat/peers"
)

func startWithSlowDisks(t *testing.T, p programs, flags ...string) *peers.Cluster {
	site := func(int) peers.Site { return peers.Site{Disk: peers.SlowDisk(t)} }
	return peers.StartClusterAt(t, site, p, flags...)
}

// makeLeader transfers the leadership to this member.
func makeLeader(t *testing.T, members []peers.Seat, target peers.Seat) {
	t.Helper()
	targetID := mustStatus(t, target.Conn).Header.MemberId
	peers.Eventually(t, func() string {
		leader := peers.LeaderAmong(t, members)
		if leader.Server == target.Server {
			return ""
		}
		_, err := leader.Conn.MoveLeader(peers.WithTimeout(t), targetID)
		return fmt.Sprintf("%s leads; the transfer returned %v", leader.Name, err)
	})
}

// The first member has a slow disk, and is killed after it has served writes that its WAL lacks. The
// history must be linearizable, and a watch that resumes on that member must see each revision once.
func TestSlowDisk(t *testing.T) {
	const former = peers.FormerKvorumProgram
	for name, p := range map[string]programs{
		"Kvorum":              {ourProgram, ourProgram, ourProgram},
		"BesideEtcd":          {ourProgram, etcd, etcd},
		"BesideFormerRelease": {ourProgram, former, former},
	} {
		for leader, role := range []string{"Leader", "Follower"} {
			t.Run(name+"/"+role, func(t *testing.T) {
				if name != "Kvorum" {
					peers.FullOnly(t)
				}
				// Frequent snapshots flush the backend and trim the Raft log while the WAL lags.
				c := startWithSlowDisks(t, p, "--snapshot-count=100")
				members := peers.Seats(t, c.Members...)
				witnesses := watchAll(t, members)
				l := startLoad(t, c)
				for range 2 {
					makeLeader(t, members, members[leader])
					members[0].Disk().SetDelay(100 * time.Millisecond)
					for range 4 {
						l.awaitMore(t)
					}
					killAheadOfItsWAL(t, l, members[0], witnesses[0])
					l.awaitMore(t)
					members[0].Start()
				}
				l.stopAndCheck(t, c.Members...)
				for _, w := range witnesses {
					w.await(t, l.writer.latest())
				}
			})
		}
	}
}

// killAheadOfItsWAL kills the member after it has acknowledged writes, and sent their events, during one
// blocked sync. Later entries wait in memory for that sync, so the kill loses them.
func killAheadOfItsWAL(t *testing.T, l *load, m peers.Seat, w *witness) {
	t.Helper()
	w.await(t, l.writer.latest())
	m.Disk().Stall()
	for range 10 {
		peers.Eventually(t, func() string {
			if !l.writer.put(l.ctx, m.Conn) {
				return m.Name + " acknowledges no write before its own sync"
			}
			return ""
		})
	}
	w.await(t, l.writer.latest())
	m.Kill()
	m.Disk().Resume()
	m.Disk().SetDelay(0)
}

func TestStalledMemberSendsItsClientsElsewhere(t *testing.T) {
	for leader, role := range []string{"Leader", "Follower"} {
		t.Run(role, func(t *testing.T) {
			c := startWithSlowDisks(t, programs{ourProgram}.of(3))
			members := peers.Seats(t, c.Members...)
			stalled, healthy := members[0], members[1]
			makeLeader(t, members, members[leader])
			lease, err := stalled.Conn.Grant(peers.WithTimeout(t), 600)
			if err != nil {
				t.Fatal(err)
			}
			// Both watches begin at the stalled member, and only the first has other endpoints.
			roaming := peers.Seats(t, stalled.Server)[0]
			watches := []clientv3.WatchChan{
				roaming.Conn.Watch(clientv3.WithRequireLeader(t.Context()), "last"),
				stalled.Conn.Watch(clientv3.WithRequireLeader(t.Context()), "last"),
			}
			roaming.Conn.SetEndpoints(stalled.Addr, healthy.Addr, members[2].Addr)

			stalled.Disk().Stall()
			writeUntilRefused(t, stalled, healthy)
			if _, err := stalled.Conn.Put(peers.WithTimeout(t), "refused", ""); !isStall(err) {
				t.Errorf("a put returned %v", err)
			}
			if _, err := stalled.Conn.KeepAliveOnce(peers.WithTimeout(t), lease.ID); err != nil {
				t.Errorf("a keepalive returned %v", err)
			}
			if _, err := stalled.Conn.Get(peers.WithTimeout(t), "a", clientv3.WithSerializable()); err != nil {
				t.Errorf("a serializable read returned %v", err)
			}
			mustStatus(t, stalled.Conn)
			for range 2 * len(members) {
				if got, err := roaming.Conn.Get(peers.WithTimeout(t), "refused"); err != nil || got.Count != 0 {
					t.Errorf("a read with all endpoints returned %v, %v", got, err)
				}
			}
			if _, err := healthy.Conn.Put(peers.WithTimeout(t), "last", ""); err != nil {
				t.Fatal(err)
			}
			awaitOneEvent(t, watches[0])

			stalled.Disk().Resume()
			awaitOneEvent(t, watches[1])
			awaitEqual(t, c.Members...)
		})
	}
}

func isStall(err error) bool {
	return status.Code(err) == codes.Unavailable && strings.Contains(err.Error(), "disk has stalled")
}

// writeUntilRefused writes through the healthy member until the stalled one refuses a read.
func writeUntilRefused(t *testing.T, stalled, healthy peers.Seat) {
	t.Helper()
	value := strings.Repeat("v", 1<<20)
	withoutRetries := pb.NewKVClient(stalled.Conn.ActiveConnection())
	peers.Eventually(t, func() string {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, putErr := healthy.Conn.Put(ctx, "large", value)
		if _, err := withoutRetries.Range(ctx, &pb.RangeRequest{Key: []byte("a")}); !isStall(err) {
			return fmt.Sprintf("the put returned %v, and the read %v", putErr, err)
		}
		return ""
	})
}

func awaitOneEvent(t *testing.T, watch clientv3.WatchChan) {
	t.Helper()
	select {
	case response := <-watch:
		if len(response.Events) != 1 {
			t.Fatalf("the watch returned %d events and %v", len(response.Events), response.Err())
		}
	case <-peers.WithTimeout(t).Done():
		t.Fatal("the watch is silent")
	}
}
