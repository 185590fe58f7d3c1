package accidents

import (
	"errors"
	"slices"

	"kvorum/tests/compat/accidents/volumes"
)

var revertAccidents = []accident{
	{"reverted-joiner", shape{size: 3, autoJoin: true}, revertedJoiner},
	{"reverted-majority", shape{size: 3}, revertedMajority},
	{"reverted-member", shape{}, revertedMember},
	{"reverted-cluster", shape{}, revertedCluster},
}

// revertedMember reverts one VM. Only a single-member cluster may lose the later writes.
func revertedMember(tr *trial) {
	if tr.size == 1 {
		revertedCluster(tr)
		return
	}
	victim := tr.chooseVictims(oneFollower, oneFollower, theLeader)[0]
	snapshot := tr.snapshot(victim)
	tr.write(tr.members, 1+tr.random.IntN(2*snapshotCount))
	tr.revert(victim, snapshot)
	tr.recoverStale(victim)
}

// snapshotAll returns snapshots of all members at one point in time.
func (tr *trial) snapshotAll() map[*member][]*volumes.Volume {
	snapshots := map[*member][]*volumes.Volume{}
	tr.atOneInstant(tr.members, func(m *member) { snapshots[m] = tr.snapshot(m) })
	return snapshots
}

// revertedCluster reverts all VMs to the same moment. The earlier writes must survive.
func revertedCluster(tr *trial) {
	mark := tr.clients.mark()
	snapshots := tr.snapshotAll()
	tr.writePastSnapshots()
	tr.clients.pause()
	tr.kill(tr.members...)
	tr.clients.forfeitSince(mark)
	for _, m := range tr.members {
		tr.revert(m, snapshots[m])
	}
	tr.start(tr.members...)
}

// revertedMajority reverts two VMs, which then commit other entries at the same indexes as the third
// has, and usually in the same term. Raft cannot prevent that, but it must be reported.
func revertedMajority(tr *trial) {
	survivor := tr.members[tr.random.IntN(tr.size)]
	reverted := tr.others(survivor)
	tr.causes("state-diverged")
	tr.clients.pause()
	tr.kill(tr.members...)
	mark, snapshots := tr.clients.mark(), tr.snapshotAll()
	count := 3 + tr.random.IntN(snapshotCount)
	tr.start(tr.members...)
	tr.write(tr.members, count)
	tr.write([]*member{survivor}, 1)
	tr.kill(tr.members...)
	tr.clients.forfeitSince(mark)
	for _, m := range reverted {
		tr.revert(m, snapshots[m])
	}
	tr.start(reverted...)
	tr.write(reverted, count+tr.random.IntN(10))
	tr.start(survivor)
	tr.clients.resume()
	// If the survivor serves its own keys, the observations see that, and require the report.
	tr.expect(expectation{serving: names(reverted), atRisk: true})
	tr.clients.pause()
	tr.clients.forgetRevisionsSince(mark, survivor)
	tr.replace(survivor)
}

// revertedJoiner reverts a VM to the time when it was still waiting to join. It must not vote under
// the ID that it has since used: with one member behind and the other down, that would lose writes.
func revertedJoiner(tr *trial) {
	joiner := tr.chooseVictims(oneFollower)[0]
	tr.empty(joiner)
	tr.removeMember(joiner) // This only saves the time that the leader would wait.
	rest := tr.others(joiner)
	tr.network.Part(hosts(joiner), hosts(rest...))
	tr.start(joiner)
	tr.await(joiner.name+" to wait", func() error {
		if !slices.Contains(scrapeAlerts(joiner), "kvorum_auto_join_waiting") {
			return errors.New("the metric is not set")
		}
		return nil
	})
	snapshot := tr.snapshot(joiner)
	tr.network.Heal()
	tr.awaitRejoin(joiner)

	ahead, behind := rest[0], rest[1]
	tr.awaitVoters()
	tr.kill(behind)
	tr.write([]*member{ahead, joiner}, 5)
	tr.kill(ahead)
	tr.revert(joiner, snapshot)
	tr.start(behind, joiner)
	tr.expectFor(foundingTime, tr.outageOf(tr.members...))
	tr.start(ahead)
	tr.awaitRejoin(joiner)
}
