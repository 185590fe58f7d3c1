package accidents

import (
	"os"
	"path/filepath"
)

// formerEtcd is the release that most migrations begin with. Their control is its upgrade to etcd 3.7.
const formerEtcd = "etcd-3.6"

var migrationProcedures = []procedure{
	{name: "call-off-by-replacement", size: 3, from: "etcd", run: callOffByReplacement},
	{name: "call-off-by-kubeadm", size: 3, from: formerEtcd, run: callOffByKubeadm},
	// Elsewhere the cluster version rises at once, and etcd 3.6 cannot return.
	{name: "call-off-single-node", size: 1, from: formerEtcd, only: []subject{onImage}, run: callOffByKubeadm},
	{name: "call-off-by-restore", size: 1, from: formerEtcd, run: callOffByRestore},
	{name: "call-off-by-file-backup", size: 1, from: formerEtcd, run: callOffByFileBackup},
	{name: "call-off-in-place", size: 1, from: "etcd", run: callOffInPlace},
	{name: "call-off-unprepared", size: 1, from: "etcd", run: callOffUnprepared},
	// Before the first Raft snapshot, etcd can rebuild its database from the WAL.
	{name: "call-off-unprepared-young", size: 1, from: "etcd", flags: rareSnapshots, run: callOffUnprepared},
	{name: "try-etcd-unprepared", size: 1, run: callOffUnprepared},
	{name: "try-etcd-unprepared-young", size: 1, flags: rareSnapshots, run: callOffUnprepared},
	{name: "try-etcd-on-export", size: 3, run: tryEtcdOnExport},
}

// migrate restarts one member after the other with the subject, and then writes past a Raft snapshot.
func (pt *procedureTrial) migrate(members ...*member) {
	pt.Helper()
	for _, m := range members {
		pt.note("migrating %s", m)
		pt.whileStopped(m, func() { pt.installSubject(m) })
	}
	pt.write(pt.members, snapshotCount+5)
	pt.expectData()
}

// callOffAndRepeat brings a stopped member up with a release of etcd, and then migrates all members.
func (pt *procedureTrial) callOffAndRepeat(release string, m *member) {
	pt.Helper()
	pt.note("returning to %s", release)
	pt.installEtcd(release, m)
	pt.bringUp(m)
	pt.expectData()
	pt.migrate(pt.members...)
}

// callOffByReplacement lets etcd join in the data directory of the first migrated member.
func callOffByReplacement(pt *procedureTrial) {
	m := pt.follower()
	pt.migrate(m)
	pt.leave(m)
	pt.installEtcd("etcd", m)
	pt.rejoin(asVoter, m)
	pt.migrate(pt.members...)
}

// callOffByKubeadm is a failed `kubeadm upgrade` of the first node. Its rollback copies the backup
// into a subdirectory of the data directory, so the old image starts on the current files.
func callOffByKubeadm(pt *procedureTrial) {
	m := pt.members[0]
	backup := pt.newPath(m)
	pt.copyRunning(m, backup)
	pt.migrate(m)
	pt.expectOutage()
	copied := filepath.Join(m.data.dir(), "kubeadm-backup-etcd-2026-01-31-08-00-00")
	pt.must(os.Mkdir(copied, 0o700))
	pt.copy(backup, filepath.Join(copied, "etcd"))
	expectUntouched := pt.seal(copied)
	pt.kill(m)
	pt.callOffAndRepeat(formerEtcd, m)
	expectUntouched()
	pt.must(os.RemoveAll(copied))
}

// callOffByRestore puts a member/ in place that was restored from the snapshot before the migration.
func callOffByRestore(pt *procedureTrial) {
	m, snapshot := pt.members[0], pt.backUp()
	pt.migrate(m)
	pt.returnTo(snapshot.writes)
	pt.stop(m)
	pt.replaceMemberDir(m, pt.restoreElsewhere(m, snapshot))
	pt.callOffAndRepeat(formerEtcd, m)
}

// callOffByFileBackup puts the member/ back that was copied before the migration.
func callOffByFileBackup(pt *procedureTrial) {
	m := pt.members[0]
	pt.stop(m)
	files := pt.copyStopped(m, m.memberDir())
	pt.migrate(m)
	pt.returnTo(files.writes)
	pt.stop(m)
	pt.replaceMemberDir(m, files.path)
	pt.callOffAndRepeat(formerEtcd, m)
}

// callOffInPlace follows docs/migrate.md twice, and keeps all writes.
func callOffInPlace(pt *procedureTrial) {
	m := pt.members[0]
	pt.migrate(m)
	for range 2 {
		pt.enableSnapDB(m)
		pt.stop(m)
		pt.callOffAndRepeat("etcd", m)
	}
}

// callOffUnprepared only puts the old program back. etcd must serve all writes or exit, and its
// attempt must not keep kvorum from continuing.
func callOffUnprepared(pt *procedureTrial) {
	m := pt.members[0]
	pt.migrate(m)
	pt.stop(m)
	pt.installEtcd("etcd", m)
	pt.start(m)
	if pt.servesOrExits(m) || pt.subject == onEtcd {
		pt.expectData()
	}
	pt.migrate(m)
}

// tryEtcdOnExport runs etcd for a while on a new directory of one member, whose peers keep running.
func tryEtcdOnExport(pt *procedureTrial) {
	m := pt.members[0]
	pt.stop(m)
	former := m.data.dir()
	m.data.dirName = "exported"
	if m.runsKvorum() {
		pt.must(pt.kvorumutl("export", m.data.dir(), "--data-dir="+former))
	} else {
		pt.copy(former, m.data.dir())
	}
	pt.callOffAndRepeat("etcd", m)
}
