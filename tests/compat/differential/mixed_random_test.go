package differential

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

const (
	mixedRequests      = 3000
	shortMixedRequests = 300
	compareEvery       = 50
	// A kvorum leader drops some forwarded proposals, and their clients wait for the deadline.
	droppedAfter = 300 * time.Millisecond
)

// mixedRun sends random writes to the members of one cluster.
type mixedRun struct {
	*mixedCluster
	g        *generator
	hazards  []hazard
	requests int
	skip     func(call) bool // Selects requests that are not sent. May be nil.
	recent   []string        // The requests since the last comparison.
	results  tally
}

// forEachMixedRun starts one run per hazard and one with all of them. The short form has only the last.
func forEachMixedRun(t *testing.T, programs []peers.Program, test func(*mixedRun)) {
	seed, _ := number(t, "DIFFERENTIAL_SEED")
	requests, given := number(t, "DIFFERENTIAL_REQUESTS")
	if !given {
		requests = mixedRequests
		if testing.Short() {
			requests = shortMixedRequests
		}
	}
	start := func(name string, hazards ...hazard) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &mixedRun{mixedCluster: startMixed(t, programs...), hazards: hazards, requests: int(requests),
				g: newGenerator(run{kind: withUsers, seed: seed}), results: tally{}}
			r.addRoles()
			test(r)
			t.Log(r.results)
		})
	}
	start("all hazards", hazards...)
	if !testing.Short() {
		for _, h := range hazards {
			start(h.name, h)
		}
	}
}

func (r *mixedRun) addRoles() {
	r.must(r.members[0], addUser(passwordUser), addRole(wideRole), grantRole(userNames[0], wideRole))
	for i, role := range roleNames {
		r.must(r.members[0], addRole(role), grantRole(userNames[i], role), grantRole(userNames[i+1], role))
	}
}

func (r *mixedRun) pick(members []*member) *member { return members[r.g.IntN(len(members))] }

// send sends compareEvery requests to random members, hazardous ones only to `hazardTargets`.
func (r *mixedRun) send(hazardTargets []*member) {
	r.recent = nil
	for range compareEvery {
		c, hazardous := r.g.ordinaryWrite()
		if r.g.chance(3) {
			c, hazardous = r.hazards[r.g.IntN(len(r.hazards))].make(r.g), true
		}
		if r.skip != nil && r.skip(c) {
			continue
		}
		m, timeout := r.pick(r.members), stepTimeout
		if hazardous {
			if m = r.pick(hazardTargets); m.Program != peers.KvorumProgram {
				timeout = droppedAfter
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		a := c.do(ctx, m)
		cancel()
		r.g.observe(c, a)
		r.results.add(c, a)
		r.recent = append(r.recent, fmt.Sprintf("\n%s: %.300v: %q", m.Name, c, a.Error))
	}
}

// run compares all members after each batch of requests, and kills a member after some batches.
// `successor` returns the program that then replays the member's WAL.
func (r *mixedRun) run(hazardTargets func() []*member, successor func(*member) peers.Program) {
	batches := max(r.requests/compareEvery, 1)
	for batch := 1; batch <= batches; batch++ {
		r.send(hazardTargets())
		r.expectEqual(fmt.Sprintf("in batch %d, after %s", batch, r.recent), r.members...)
		if batch%3 != 0 {
			continue
		}
		victim := r.members[batch/3%len(r.members)]
		r.restart(victim, successor(victim))
		r.makeLeader(r.pick(r.members))
		r.expectEqual("after a replay at "+victim.Name, r.members...)
	}
	if alarms := r.alarms(); len(alarms) > 0 {
		r.t.Fatalf("equal members raised %v", alarms)
	}
}

func (r *mixedRun) running(programs ...peers.Program) []*member {
	return slices.DeleteFunc(slices.Clone(r.members), func(m *member) bool {
		return !slices.Contains(programs, m.Program)
	})
}

// Members stay equal, whichever of them receives an ordinary request, as long as hazardous requests go
// to this release. If those go to any member, kvorum members stay equal and report a difference from etcd.
func TestMixedClusterStaysEqualOrReports(t *testing.T) {
	programs := []peers.Program{peers.EtcdProgram, peers.KvorumProgram, peers.KvorumProgram}
	if os.Getenv("KVORUM_FORMER_BIN") != "" {
		programs[2] = peers.FormerKvorumProgram
	}
	forEachMixedRun(t, programs, func(r *mixedRun) {
		current := r.running(peers.KvorumProgram)
		r.run(func() []*member { return current }, func(m *member) peers.Program { return m.Program })
		if n := current[0].Logged(divergenceMessage); n > 0 {
			r.t.Fatalf("%d divergent entries were proposed: %s", n, current[0].LastLine(divergenceMessage))
		}
		r.makeLeader(r.members[0])
		for range max(r.requests/compareEvery/4, 2) {
			r.send(r.members)
			r.expectEqual(fmt.Sprint("after ", r.recent), r.members[1:]...)
			if r.difference(r.members...) != "" {
				r.awaitReport(current[0])
				return
			}
		}
	})
}

// Both releases stay equal for all requests, while members are killed, upgraded and rolled back.
func TestMixedReleasesStayEqual(t *testing.T) {
	programs := []peers.Program{peers.FormerKvorumProgram, peers.KvorumProgram, peers.FormerKvorumProgram}
	peers.FormerKvorum(t)
	forEachMixedRun(t, programs, func(r *mixedRun) {
		r.run(func() []*member { return r.members }, func(m *member) peers.Program {
			if m.Program == peers.KvorumProgram {
				return peers.FormerKvorumProgram
			}
			return peers.KvorumProgram
		})
	})
}
