package locks

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// startCluster starts three members with the leases 1 to 3, and returns their clients.
func startCluster(t *testing.T, flags ...string) (leader client, followers []client) {
	t.Helper()
	programs := []peers.Program{peers.KvorumProgram, peers.KvorumProgram, peers.KvorumProgram}
	members := peers.StartCluster(t, programs, flags...).Members
	elected := peers.LeaderAmong(t, peers.Seats(t, members...)).Server
	for _, m := range members {
		if m != elected {
			followers = append(followers, connect(t, m))
		}
	}
	leader = connect(t, elected)
	leader.grant(3)
	return leader, followers
}

// pause sends SIGSTOP and waits until every thread of the member has stopped.
func (c client) pause() {
	c.t.Helper()
	c.server.Pause()
	peers.Eventually(c.t, func() string {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", c.server.Pid()))
		c.must(threads, err)
		for _, path := range threads {
			if status, err := os.ReadFile(path); err == nil && !bytes.Contains(status, []byte("State:\tT")) {
				return path + " is still running"
			}
		}
		return ""
	})
}

func TestRetryOnAnotherMemberKeepsTheKey(t *testing.T) {
	t.Parallel()
	leader, followers := startCluster(t)
	a, b := followers[0], followers[1]
	leader.hold(lock)

	// The retry takes the key over, and removes it when it is cancelled, too.
	abandoned, retry := a.enqueue(lock, 2), b.enqueue(lock, 2)
	abandoned.cancel()
	a.awaitHandled(lock, 1)
	leader.expectQueue("q/1", "q/2")
	retry.cancel()
	b.awaitHandled(lock, 1)
	leader.expectQueue("q/1")

	// The first member learns of the cancellation only after the retry has acquired the lock.
	abandoned = a.enqueue(lock, 2)
	a.pause()
	abandoned.cancel()
	leader.revoke(1)
	b.start(lock, 2).expectSuccess()
	a.server.Resume()
	a.awaitHandled(lock, 2)
	leader.expectQueue("q/2")

	// The same with the roles swapped: the older RPC acquires, and the newer one is cancelled.
	older, newer := b.enqueue(lock, 3), a.enqueue(lock, 3)
	a.pause()
	newer.cancel()
	leader.revoke(2)
	older.expectSuccess()
	a.server.Resume()
	a.awaitHandled(lock, 3)
	leader.expectQueue("q/3")
}

func TestKeyThatCommitsAfterTheDeadlineIsRemoved(t *testing.T) {
	t.Parallel()
	leader, followers := startCluster(t)
	for _, f := range followers {
		f.pause()
	}
	ctx, cancel := context.WithTimeout(leader.ctx(), 300*time.Millisecond)
	defer cancel()
	if leader.acquire(ctx, lock, 2) == nil {
		t.Fatal("Lock succeeded without a quorum")
	}
	leader.awaitFailedProposal()
	for _, f := range followers {
		f.server.Resume()
	}
	leader.awaitHandled(lock, 1)
	leader.hold(lock)
	leader.expectQueue("q/1")
}

func (c client) awaitFailedProposal() {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		if c.metric("etcd_server_proposals_failed_total", "") == 0 {
			return "no proposal has failed"
		}
		return ""
	})
}

func TestCleanupIsRetriedUntilTheQuorumReturns(t *testing.T) {
	t.Parallel()
	leader, followers := startCluster(t)
	leader.hold(campaign)
	cancelled, patient := leader.enqueue(campaign, 2), leader.enqueue(campaign, 3)
	for _, f := range followers {
		f.server.Kill()
	}
	leader.awaitMetric("etcd_server_has_leader", "", 0)
	cancelled.cancel()
	leader.awaitFailedProposal()
	followers[0].server.Start()
	leader.awaitHandled(campaign, 2)
	leader.expectQueue("q/1", "q/3")
	leader.revoke(1)
	patient.expectSuccess()
}

func TestWaitersAndObserversSurviveASnapshotInstall(t *testing.T) {
	t.Parallel()
	leader, followers := startCluster(t, cheapPasswords, "--snapshot-count=10", "--snapshot-catchup-entries=1")
	lagging := followers[0]
	leader.enableAuth()
	app := lagging.as("app")
	app.hold(campaign)
	expired, next := app.enqueue(campaign, 2), app.enqueue(campaign, 3)
	observer := app.observe()
	observer.expectLeader("q/1")

	// The restarts close the streams to the paused member, whose sockets would buffer the entries.
	lagging.pause()
	for _, c := range []client{leader, followers[1]} {
		c.server.Kill()
	}
	leader.server.Launch()
	followers[1].server.Start()
	leader.server.WaitReady()
	root := leader.as("root")
	root.revoke(2)
	root.revoke(1)
	for range 50 {
		put, err := root.Put(root.ctx(), &pb.PutRequest{Key: []byte("filler")})
		root.must(put, err)
		root.must(root.Compact(root.ctx(), &pb.CompactionRequest{Revision: put.Header.Revision}))
	}
	lagging.server.Resume()

	expired.expectError("session is expired")
	next.expectSuccess()
	observer.expectLeader("q/3")
	lagging.awaitMetric("etcd_network_snapshot_receive_success", "", 1)
}

func TestMixedClusterAppliesRewritesAndCleanupIdentically(t *testing.T) {
	t.Parallel()
	programs := []peers.Program{peers.KvorumProgram, peers.KvorumProgram, peers.EtcdProgram}
	if os.Getenv("KVORUM_FORMER_BIN") != "" {
		programs = append(programs, peers.FormerKvorumProgram)
	}
	members := peers.StartCluster(t, programs, cheapPasswords).Members
	a, b := connect(t, members[0]), connect(t, members[1])
	a.grant(3)
	a.enableAuth()
	root := a.as("root")
	root.hold(campaign)
	a.as("app").enqueue(campaign, 2)
	b.as("app").enqueue(campaign, 2)
	a.as("app").enqueue(lock, 0)
	root.permit(authpb.READ)
	a.awaitHandled(campaign, 2)
	a.awaitHandled(lock, 1)
	b.awaitHandled(campaign, 1)
	for _, m := range members {
		c := connect(t, m).as("root")
		c.expectQueue("q/1")
		c.expectLeaseCount(3)
	}
	root.must(root.AuthDisable(root.ctx(), &pb.AuthDisableRequest{}))
	peers.ExpectSameData(t, peers.Seats(t, members...))
}
