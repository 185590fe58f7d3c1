package accidents

import (
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/cluster/netns"
)

var hostAccidents = []accident{
	{"partition", shape{size: 3}, partition},
	{"broken-link", shape{size: 3}, brokenLink},
	{"shrunk-cluster", shape{size: 3}, shrunkCluster},
	{"suspended-host", shape{}, suspendedHost},
	{"rolling-restart", shape{size: 3}, rollingRestart},
	{"clock-step", shape{clockSteps: true}, clockStep},
}

func hosts(members ...*member) []*netns.Host {
	var result []*netns.Host
	for _, m := range members {
		result = append(result, m.host)
	}
	return result
}

// partition cuts members off from their peers. The clients still reach them.
func partition(tr *trial) {
	victims := tr.chooseVictims(theLeader, oneFollower, everyMember)
	direction := tr.choose("lost packets", "all", "outgoing", "incoming")
	for _, m := range victims {
		if direction != "incoming" {
			tr.network.Cut(hosts(m), hosts(tr.others(m)...))
		}
		if direction != "outgoing" {
			tr.network.Cut(hosts(tr.others(m)...), hosts(m))
		}
	}
	tr.expect(tr.outageOf(victims...))
	tr.network.Heal()
}

// brokenLink cuts the link between two members. If both are followers, no client notices, but the
// cluster would not survive the loss of its leader.
func brokenLink(tr *trial) {
	end := tr.chooseVictims(theLeader, oneFollower, oneFollower)[0]
	leader := tr.leader()
	otherEnd := tr.others(end, leader)[0]
	tr.network.Part(hosts(end), hosts(otherEnd))
	tr.expect(expectation{serving: names(tr.others(end, otherEnd)), atRisk: true})
	tr.network.Heal()
}

// shrunkCluster removes a member, which leaves two voters that tolerate no failure.
func shrunkCluster(tr *trial) {
	victim := tr.chooseVictims(theLeader, oneFollower)[0]
	tr.removeMember(victim)
	tr.stop(victim)
	all := tr.members
	tr.members = tr.others(victim) // Monitoring no longer covers the removed member.
	defer func() { tr.members = all }()
	tr.expect(expectation{serving: names(tr.members), atRisk: true})
	tr.members = all
	tr.replace(victim)
}

// suspendedHost stops the victims' clocks and processes for some time, as a VM migration does.
func suspendedHost(tr *trial) {
	victims := tr.chooseVictims(theLeader, oneFollower, bothFollowers)
	tr.suspend(victims...)
	tr.expect(tr.outageOf(victims...))
	tr.signal(syscall.SIGCONT, victims...)
}

// rollingRestart stops or kills each member in turn. Only that member may be reported.
func rollingRestart(tr *trial) {
	for _, m := range tr.members {
		tr.stopOrKill(m)
		e := tr.outageOf(m)
		e.onlyFindings = []string{"member-unreachable", "quorum-at-risk"}
		tr.expect(e)
		tr.start(m)
		tr.write([]*member{m}, 1)
	}
}

// clockStep steps wall clocks and later corrects them. No timeout may depend on them, so the cluster
// must stay healthy, and a lease must keep its time to live.
func clockStep(tr *trial) {
	victims := tr.chooseVictims(theLeader, oneFollower, everyMember)
	step, err := time.ParseDuration(tr.choose("step", "2h", "-2h", "9000h", "-9000h"))
	tr.must(err)
	leases := pb.NewLeaseClient(tr.members[0].conn)
	var lease *pb.LeaseGrantResponse
	tr.await("a lease", func() (err error) {
		lease, err = call(leases.LeaseGrant, &pb.LeaseGrantRequest{TTL: 3600})
		return err
	})
	for _, offset := range []time.Duration{step, 0} {
		tr.setClock(offset, victims...)
		tr.expectHealthy()
		var remaining *pb.LeaseTimeToLiveResponse
		tr.await("the lease's time to live", func() (err error) {
			remaining, err = call(leases.LeaseTimeToLive, &pb.LeaseTimeToLiveRequest{ID: lease.ID})
			return err
		})
		if remaining.TTL < 3000 || remaining.TTL > 3700 {
			tr.Fatalf("a lease of 3600 s has %d s left at a clock offset of %v", remaining.TTL, offset)
		}
	}
}
