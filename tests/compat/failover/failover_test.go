package failover

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

func forSizes(t *testing.T, test func(*testing.T, []peers.Program)) {
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprintf("%dMembers", size), func(t *testing.T) {
			test(t, slices.Repeat([]peers.Program{peers.KvorumProgram}, size))
		})
	}
}

// expectNoFailure only logs the latency, because it depends on the host. The benchmark compares it with its goal.
func (b *bed) expectNoFailure(t *testing.T, f fault) {
	runs := peers.Rounds(10)
	if testing.Short() {
		runs = 1
	}
	var slowest []time.Duration
	for range runs {
		trial := b.try(t, f, 0)
		if len(trial.Failures) > 0 {
			t.Errorf("%d of %d requests failed:\n%s", len(trial.Failures), trial.Requests, trial.DescribeFailures())
		}
		slowest = append(slowest, trial.Slowest.Round(time.Millisecond))
	}
	slices.Sort(slowest)
	t.Logf("the slowest request took %v, as the median of %v", slowest[runs/2], slowest)
}

func TestTheLossOfTheLeaderFailsNoRequest(t *testing.T) {
	forSizes(t, func(t *testing.T, programs []peers.Program) {
		b, faults := startOnHosts(t, programs), []fault{exit, kill, freeze, partition, powerLoss}
		if testing.Short() && len(programs) > 3 {
			faults = []fault{kill, freeze}
		} else {
			b.startAPIServer(t)
		}
		for _, f := range faults {
			t.Run(f.name, func(t *testing.T) { b.expectNoFailure(t, f) })
		}
	})
}

func TestBrokenPeerConnectionsFailNoRequest(t *testing.T) {
	forSizes(t, func(t *testing.T, programs []peers.Program) {
		if len(programs) > 3 {
			peers.FullOnly(t)
		}
		b := startBehindProxies(t, programs, 40*time.Millisecond)
		if !testing.Short() {
			b.startAPIServer(t)
		}
		b.expectNoFailure(t, brokenConnections)
		repeated := func(m peers.Seat) bool { return m.Metrics(t).Sum("kvorum_proposals_repeated_total", "") > 0 }
		if !slices.ContainsFunc(b.members, repeated) {
			t.Error("the fault has lost no proposal")
		}
	})
}

// The kube-apiserver cannot log in, so this cluster has none.
func TestAFailoverFailsNoAuthenticatedRequest(t *testing.T) {
	b := startWithAuth(t)
	for _, f := range []fault{exit, kill, freeze} {
		t.Run(f.name, func(t *testing.T) { b.expectNoFailure(t, f) })
	}
}

// Requests may fail here, as they do among the other program's own members.
func TestMixedClustersLoseAndRepeatNothing(t *testing.T) {
	for name, other := range map[string]peers.Program{
		"FormerKvorum": peers.FormerKvorumProgram,
		"Etcd37":       peers.EtcdProgram, "Etcd36": peers.Etcd36Program, "Etcd35": peers.Etcd35Program,
	} {
		for majority, middle := range map[string]peers.Program{"OurMajority": peers.KvorumProgram, "TheirMajority": other} {
			t.Run(name+"/"+majority, func(t *testing.T) {
				if other == peers.Etcd36Program || other == peers.Etcd35Program || middle == other {
					peers.FullOnly(t)
				}
				t.Parallel() // It mostly waits for requests to time out.
				programs := []peers.Program{peers.KvorumProgram, middle, other}
				tryEitherLeader(t, startBehindProxies(t, programs, 20*time.Millisecond))
			})
		}
	}
}

// tryEitherLeader expects that the first of three members is ours, and the last is not.
func tryEitherLeader(t *testing.T, b *bed) {
	const ours, theirs = 0, 2
	// A transfer makes the other program the successor, which an election rarely does.
	for _, c := range []struct {
		name              string
		leader, successor int
	}{{"WeLead", ours, theirs}, {"TheyLead", theirs, ours}} {
		faults := []fault{exit, kill, freeze, brokenConnections, transfer(c.successor)}
		if testing.Short() && c.leader == ours {
			faults = []fault{transfer(c.successor)}
		} else if testing.Short() {
			faults = []fault{kill}
		}
		for _, f := range faults {
			t.Run(c.name+"/"+f.name, func(t *testing.T) {
				trial := b.try(t, f, c.leader)
				t.Logf("%d of %d requests failed", len(trial.Failures), trial.Requests)
			})
		}
	}
}

func TestVerifyFindsLostAndRepeatedWrites(t *testing.T) {
	member := peers.StartKvorum(t)
	members, client := []string{member.Addr}, member.Client(t)
	trial := peers.MustValue(Run(t.Context(), Setup{Survivors: members}, func() error { return nil }))(t)
	if len(trial.Failures) > 0 {
		t.Fatalf("without a fault:\n%s", trial.DescribeFailures())
	}
	peers.Must(t, trial.Verify(t.Context(), members))

	keys := peers.MustValue(client.Get(peers.WithTimeout(t), trial.prefix(), clientv3.WithPrefix()))(t).Kvs
	repeated, lost := string(keys[0].Key), string(keys[1].Key)
	peers.MustValue(client.Put(peers.WithTimeout(t), repeated, ""))(t)
	peers.MustValue(client.Delete(peers.WithTimeout(t), lost))(t)
	report := fmt.Sprint(trial.Verify(t.Context(), members))
	for _, key := range []string{repeated, lost} {
		if !strings.Contains(report, keyObject(key)+" has version") {
			t.Errorf("%s is missing from %q", key, report)
		}
	}
}
