package accidents

import (
	"os"
	"path/filepath"
	"slices"
)

var memberProcedures = []procedure{
	{name: "recover-lost-quorum", size: 3, run: recoverLostQuorum},
	{name: "force-new-cluster", size: 3, run: forceNewCluster},
	{name: "force-new-cluster-on-copy", size: 3, run: forceNewClusterOnCopy},
	{name: "replace-failed-member", size: 3, run: replaceFailedMember},
	{name: "replace-through-learner", size: 1, run: replaceThroughLearner},
	// etcd 3.7 survives this only before its first Raft snapshot.
	{name: "purge-snap-directory", size: 3, flags: rareSnapshots, run: purgeSnapDirectory},
	{name: "wipe-and-restart", size: 3, run: wipeAndRestart},
	{name: "start-afresh", size: 3, run: startAfresh},
}

// loseQuorum kills all members but a follower, and continues with that member alone.
func (pt *procedureTrial) loseQuorum() (survivor *member, lost []*member) {
	pt.quiesce()
	survivor = pt.follower()
	lost = pt.others(survivor)
	pt.kill(lost...)
	pt.setMembers(survivor)
	return survivor, lost
}

// rejoin deletes the member/ of each former member, and adds it to the cluster.
func (pt *procedureTrial) rejoin(learner bool, members ...*member) {
	pt.Helper()
	for _, m := range members {
		pt.must(os.RemoveAll(m.memberDir()))
		pt.join(m, learner)
	}
}

// recoverLostQuorum follows kubespray, which restores the survivor's own snapshot with the same token.
func recoverLostQuorum(pt *procedureTrial) {
	survivor, lost := pt.loseQuorum()
	pt.restoreAndStart(savedState{path: pt.saveSnapshot(survivor)}, survivor)
	pt.rejoin(asVoter, lost...)
}

// forceOnce starts a member with --force-new-cluster, and restarts it without.
func (pt *procedureTrial) forceOnce(m *member) {
	pt.Helper()
	usual := m.extraFlags
	m.extraFlags = append(slices.Clone(usual), "--force-new-cluster")
	pt.bringUp(m)
	pt.whileStopped(m, func() { m.extraFlags = usual })
}

func forceNewCluster(pt *procedureTrial) {
	survivor, lost := pt.loseQuorum()
	pt.stop(survivor)
	pt.forceOnce(survivor)
	pt.rejoin(asLearner, lost...)
}

// forceNewClusterOnCopy continues with a member's files on a host with another name and address.
func forceNewClusterOnCopy(pt *procedureTrial) {
	survivor, _ := pt.loseQuorum()
	pt.stop(survivor)
	m := pt.newHost()
	pt.copy(survivor.data.dir(), m.data.dir())
	pt.setMembers(m)
	pt.forceOnce(m)
	pt.updatePeerURL(m, pt.id(m), m.peerURL())
}

// replaceFailedMember removes and adds the former leader, as Kubernetes' manual describes.
func replaceFailedMember(pt *procedureTrial) {
	m := pt.leader()
	pt.stop(m)
	pt.expectOutage(m)
	pt.leave(m)
	pt.rejoin(asVoter, m)
}

// replaceThroughLearner adds the new host first, as a rollout of control plane nodes does.
func replaceThroughLearner(pt *procedureTrial) {
	old := pt.members[0]
	pt.join(pt.newHost(), asLearner)
	pt.leave(old)
}

// purgeSnapDirectory is the first remedy for a corrupt member in etcd's manual.
func purgeSnapDirectory(pt *procedureTrial) {
	m := pt.follower()
	m.mayFound = false
	pt.whileStopped(m, func() { pt.moveAside(m.data, filepath.Dir(m.boltFile())) })
}

// startAfresh deletes member/ on all hosts to get an empty cluster.
func startAfresh(pt *procedureTrial) {
	pt.returnTo(nil)
	pt.stop(pt.members...)
	for _, m := range pt.members {
		pt.must(os.RemoveAll(m.memberDir()))
	}
	pt.bringUp(pt.members...)
}

// wipeAndRestart starts the former leader empty, without removing it from the cluster. etcd admits
// it although it has forgotten its vote and entries. kvorum refuses, and its remedy must work.
func wipeAndRestart(pt *procedureTrial) {
	m := pt.leader()
	pt.kill(m)
	pt.empty(m)
	pt.awaitServing(pt.others(m)...)
	m.mayFound = false
	if !m.runsKvorum() {
		pt.bringUp(m)
		return
	}
	pt.expectRefusal(m, "remove the member from the cluster and add it again")
	pt.leave(m)
	pt.join(m, asVoter)
}
