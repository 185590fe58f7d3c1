package healing

// Tests what clients see of a removed member.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

const removalMessage = "data-dir used by this member must be removed"

func (m *member) keepAlive(lease int64) error {
	ctx, cancel := context.WithTimeout(m.t.Context(), rpcTimeout)
	defer cancel()
	stream, err := m.LeaseKeepAlive(ctx)
	if err == nil {
		err = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease})
	}
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

// The two former members still have a quorum when they resume.
func TestFormerMembersConfirmNothingOnceTheyAreTold(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3)).start()
	leader, followers := c.leader()
	survivor, former := followers[0], []*member{leader, followers[1]}
	lease := retry(t, leader.LeaseGrant, &pb.LeaseGrantRequest{TTL: 600}).ID
	for _, m := range former {
		m.Pause()
	}
	survivor.recoverQuorum("--yes", 0)

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	var refused atomic.Int64
	for _, m := range former {
		m.Resume()
		for name, request := range map[string]func() error{
			"put":       func() error { _, err := once(m.Put, &pb.PutRequest{Key: []byte("a")}); return err },
			"read":      func() error { _, err := once(m.Range, &pb.RangeRequest{Key: []byte("a")}); return err },
			"keepalive": func() error { return m.keepAlive(lease) },
		} {
			clients.Go(func() {
				for ctx.Err() == nil {
					told := m.Logged(removalMessage) > 0
					if err := request(); told && err == nil {
						t.Errorf("%s confirmed a %s after it had learned of its removal", m.Name, name)
						return
					} else if told {
						refused.Add(1)
					}
				}
			})
		}
	}
	for _, m := range former {
		if code := m.WaitExit(); code != 0 {
			t.Errorf("%s exited with the code %d", m.Name, code)
		}
	}
	if refused.Load() == 0 {
		t.Error("no request was sent after the removal")
	}
}

// Each writer may lose the write that it has in flight at the removed member. With many writers, the
// retry after REFUSED_STREAM often reaches that member again.
func TestRemovalUnderLoadMovesTheClients(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			c := newClusterAt(t, plainSite, kvorums(3), "--strict-reconfig-check=false").start()
			removed, others := c.leader()
			if role == "follower" {
				removed, others[0] = others[0], removed
			}
			id := removed.id()
			client := c.servers.Client(t, c.servers.Members...)
			const writers = 24
			var written, failed, stoppedKeepAlives atomic.Int64
			ctx, stop := context.WithCancel(t.Context())
			var group sync.WaitGroup
			defer group.Wait()
			defer stop()
			for writer := range writers {
				group.Go(func() {
					for n := 0; ctx.Err() == nil; n++ {
						if _, err := client.Put(ctx, fmt.Sprint(writer), fmt.Sprint(n)); err == nil {
							written.Add(1)
						} else if ctx.Err() == nil {
							t.Log(err)
							failed.Add(1)
						}
					}
				})
			}
			lease := retry(t, others[0].LeaseGrant, &pb.LeaseGrantRequest{TTL: 600}).ID
			group.Go(func() {
				for ctx.Err() == nil {
					_, err := client.KeepAliveOnce(ctx, clientv3.LeaseID(lease))
					if errors.Is(err, rpctypes.ErrStopped) {
						stoppedKeepAlives.Add(1)
					}
				}
			})
			awaitWrites := func() {
				want := written.Load() + 100
				peers.Eventually(t, func() string {
					if written.Load() < want {
						return "the writes make no progress"
					}
					return ""
				})
			}
			awaitWrites()
			_, err := removed.MemberRemove(peers.WithTimeout(t), &pb.MemberRemoveRequest{ID: id})
			peers.Must(t, err)
			before := written.Load()
			removed.WaitExit()
			t.Logf("%d writes succeeded until the exit", written.Load()-before)
			awaitWrites()
			if failed.Load() > writers {
				t.Errorf("%d writes failed", failed.Load())
			}
			// One may be in flight when the process exits.
			if count := stoppedKeepAlives.Load(); count > 1 {
				t.Errorf("%d single keepalives failed at the removed member", count)
			}
		})
	}
}
