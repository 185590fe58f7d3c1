package accidents

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

var restoreProcedures = []procedure{
	// On etcd, the returning member undoes the restore.
	{name: "restore-while-host-is-down", size: 3, only: []subject{onKvorum, onImage}, run: restoreWhileHostIsDown},
	{name: "restore-in-place", size: 1, run: restoreInPlace},
	{name: "restore-with-same-token", size: 3, run: restoreWithSameToken},
	{name: "restore-with-wal-dir", size: 3, separateWAL: true, run: restoreInPlace},
	{name: "restore-host-by-host", size: 3, run: restoreHostByHost},
	{name: "restore-without-flags", size: 1, run: restoreWithoutFlags},
	{name: "restore-through-subdirectory", size: 1, run: restoreThroughSubdirectory},
	{name: "restore-over-killed-member", size: 1, run: restoreOverKilled},
	// The backend has flushed no entry, so it is not ahead of the restored WAL.
	{name: "restore-over-young-member", size: 1, flags: rareSnapshots, run: restoreOverKilled},
	{name: "restore-over-restored-member", size: 1, flags: rareSnapshots, run: restoreOverRestored},
	{name: "restore-over-migrated-member", size: 1, from: "etcd", run: restoreOverEtcdsWAL},
	{name: "restore-over-stopped-members", size: 3, run: restoreOverStopped},
	{name: "restore-only-snap-db", size: 1, flags: rareSnapshots, run: restoreOnlySnapDB},
	{name: "restore-without-wal", size: 1, flags: rareSnapshots, only: []subject{onKvorum}, run: restoreWithoutWAL},
	{name: "restore-from-snap-db", size: 1, run: restoreFromSnapDB},
	{name: "restore-and-force", size: 1, run: restoreAndForce},
	{name: "restore-majority", size: 3, run: restoreMajority},
	{name: "restore-file-backup", size: 1, run: restoreFileBackup},
}

const newToken = "--initial-cluster-token=restored"

// restoreInPlace moves member/ away and restores to the data directory, which must then be empty.
func restoreInPlace(pt *procedureTrial) {
	snapshot := pt.backUp()
	pt.whileStopped(pt.members[0], func() {}) // A first start and a restart may leave different files.
	pt.stop(pt.members...)
	for _, m := range pt.members {
		pt.moveAside(m.data, m.memberDir())
		pt.moveAside(m.wal, m.walDir())
		pt.restore(m, snapshot, newToken)
	}
	pt.returnTo(snapshot.writes)
	pt.bringUp(pt.members...)
}

// restoreWithSameToken yields the former cluster and member IDs. The last host follows when the
// others already serve, and the operator then repeats everything.
func restoreWithSameToken(pt *procedureTrial) {
	snapshot := pt.backUp()
	for range 2 {
		pt.returnTo(snapshot.writes)
		pt.stop(pt.members...)
		pt.restoreAndStart(snapshot, pt.members[:2]...)
		pt.restoreAndStart(snapshot, pt.members[2])
		pt.expectData()
	}
}

// restoreAndStart moves the members' directories away, and brings the members up from a snapshot.
func (pt *procedureTrial) restoreAndStart(snapshot savedState, members ...*member) {
	pt.Helper()
	for _, m := range members {
		pt.empty(m)
		pt.restore(m, snapshot)
	}
	pt.bringUp(members...)
}

// restoreWhileHostIsDown undoes a mass delete on two hosts. The third then boots with the delete in
// its WAL, and is restored later.
func restoreWhileHostIsDown(pt *procedureTrial) {
	snapshot := pt.backUp()
	restored, absent := pt.members[:2], pt.members[2]
	pt.stop(pt.members...) // The old log gets a later term than the restored cluster begins with.
	pt.bringUp(pt.members...)
	pt.await("the delete", func() error {
		_, err := call(absent.kv().DeleteRange, &pb.DeleteRangeRequest{Key: []byte(keyPrefix), RangeEnd: []byte(keyPrefix + "~")})
		return err
	})
	pt.kill(pt.members...)
	pt.returnTo(snapshot.writes)
	pt.restoreAndStart(snapshot, restored...)

	pt.causes("directory-changed")
	pt.causes("state-diverged") // The absent member does have another history.
	pt.start(absent)
	rejected := pt.outageOf(absent)
	rejected.condition = "directory_changed"
	pt.expectFor(foundingTime, rejected)
	pt.restoreAndStart(snapshot, absent)
}

// restoreHostByHost points one static pod after the other at a new directory, so that the old and the
// new cluster run side by side. It bumps the revision, as Kubernetes requires.
func restoreHostByHost(pt *procedureTrial) {
	const bump = 1_000_000_000
	snapshot := pt.backUp()
	pt.returnTo(snapshot.writes)
	for i, m := range pt.members {
		m.data.dirName = "from-backup"
		pt.restore(m, snapshot, newToken, fmt.Sprint("--bump-revision=", bump), "--mark-compacted")
		pt.stop(m)
		pt.start(m)
		if i > 0 {
			pt.awaitServing(m)
		}
	}
	if revision := pt.read(pt.members[0]).Header.Revision; revision < bump {
		pt.Errorf("the revision is only %d", revision)
	}
}

// restoreWithoutFlags gives only a new --data-dir, so the restored member has the default name and
// peer URL. The operator then looks at the old directory once more.
func restoreWithoutFlags(pt *procedureTrial) {
	m, snapshot := pt.members[0], pt.backUp()
	switchTo := func(dirName string, writes []write) (former []write) {
		former = pt.quiesce()
		pt.returnTo(writes)
		pt.whileStopped(m, func() { m.data.dirName = dirName })
		pt.expectData()
		return former
	}
	pt.command(pt.ownUtl(m), "snapshot", "restore", snapshot.path, "--data-dir="+m.data.mountPoint+"/from-backup")
	original := switchTo("from-backup", snapshot.writes)
	restored := switchTo(subdirectory, original)
	switchTo("from-backup", restored)
}

// restoreThroughSubdirectory follows OpenShift's restore pod, which requires an empty data directory.
// The operator then undoes the restore with the member/ that was moved away.
func restoreThroughSubdirectory(pt *procedureTrial) {
	m, snapshot := pt.members[0], pt.backUp()
	original := savedState{writes: pt.quiesce()}
	pt.returnTo(snapshot.writes)
	pt.whileStopped(m, func() {
		original.path = pt.moveAside(m.data, m.memberDir())
		if left, err := os.ReadDir(m.data.dir()); err != nil || len(left) > 0 {
			pt.Errorf("the data directory still has %v: %v", left, err)
		}
		temporary := filepath.Join(m.data.dir(), "restore")
		pt.restore(m, snapshot, newToken, "--data-dir="+temporary)
		pt.replaceMemberDir(m, filepath.Join(temporary, "member"))
		pt.must(os.Remove(temporary))
	})
	pt.expectData()
	pt.returnTo(original.writes)
	pt.whileStopped(m, func() { pt.replaceMemberDir(m, original.path) })
}

func restoreOverKilled(pt *procedureTrial)  { restoreOver(pt, pt.kill) }
func restoreOverStopped(pt *procedureTrial) { restoreOver(pt, pt.stop, newToken) }

// restoreOverRestored follows two earlier restores, whose backends have the same IDs and Raft index
// as the new one. The first is by the server's own tool, and the second by etcd's.
func restoreOverRestored(pt *procedureTrial) {
	m, first := pt.members[0], pt.backUp()
	pt.returnTo(first.writes)
	pt.empty(m)
	pt.command(pt.ownUtl(m), append([]string{"snapshot", "restore", first.path}, pt.identityFlags(m)...)...)
	pt.bringUp(m)
	restoreOverKilled(pt)
	pt.expectData()
	restoreOverEtcdsWAL(pt)
}

// restoreOverEtcdsWAL is restoreOver for a WAL that etcd or etcdutl has created. kvorum continues such a
// WAL in a second segment, which the copy leaves. It must refuse to replay that onto the restore.
func restoreOverEtcdsWAL(pt *procedureTrial) {
	m := pt.members[0]
	pt.migrate(m)
	snapshot := pt.backUp()
	pt.kill(m)
	restored := pt.restoreElsewhere(m, snapshot)
	pt.copy(restored, m.memberDir())
	pt.returnTo(snapshot.writes)
	if m.runsKvorum() {
		expectUntouched := pt.seal(m.memberDir())
		pt.expectRefusal(m, "WAL")
		expectUntouched()
		pt.moveAside(m.wal, m.walDir())
		pt.copy(filepath.Join(restored, "wal"), m.walDir())
	}
	pt.bringUp(m)
}

// restoreOver copies a restored member/ over the existing one. That replaces etcd's database and its
// only WAL segment, but leaves kvorum's backend, which must not be deleted.
func restoreOver(pt *procedureTrial, halt func(...*member), flags ...string) {
	snapshot := pt.backUp()
	halt(pt.members...)
	for _, m := range pt.members {
		pt.copy(pt.restoreElsewhere(m, snapshot, flags...), m.memberDir())
	}
	pt.returnTo(snapshot.writes)
	pt.bringUpKeepingBackend()
}

// bringUpKeepingBackend brings all members up, and checks that the first keeps its former SST files.
func (pt *procedureTrial) bringUpKeepingBackend() {
	pt.Helper()
	m := pt.members[0]
	tables := pt.sstFiles(m)
	pt.bringUp(pt.members...)
	kept := pt.sstFiles(m)
	if slices.ContainsFunc(tables, func(table string) bool { return !slices.Contains(kept, table) }) {
		pt.Errorf("%s has deleted its former backend", m)
	}
}

// sstFiles returns the fingerprints of the SST files anywhere in the member's data directory.
func (pt *procedureTrial) sstFiles(m *member) (fingerprints []string) {
	files, err := takeInventory(m.data.dir())
	pt.must(err)
	for path, fingerprint := range files {
		if filepath.Ext(path) == ".sst" {
			fingerprints = append(fingerprints, fingerprint)
		}
	}
	return fingerprints
}

// restoreOnlySnapDB copies a snapshot to snap/db. That undoes nothing, because the WAL has the later writes.
func restoreOnlySnapDB(pt *procedureTrial) {
	m, snapshot := pt.members[0], pt.backUp()
	pt.kill(m)
	pt.copy(snapshot.path, m.boltFile())
	pt.bringUpKeepingBackend()
}

// restoreWithoutWAL copies only the snap/db of a restore, which the old WAL does not continue.
func restoreWithoutWAL(pt *procedureTrial) {
	m, snapshot := pt.members[0], pt.backUp()
	pt.kill(m)
	pt.copy(filepath.Join(pt.restoreElsewhere(m, snapshot), "snap", "db"), m.boltFile())
	expectUntouched := pt.seal(m.memberDir())
	pt.expectRefusal(m, "snap/db")
	expectUntouched()
	pt.moveAside(m.data, m.boltFile())
	pt.bringUp(m)
}

// restoreFromSnapDB uses the snap/db of a stopped member as its backup. kvorum has that file only
// with --snap-db-on-stop.
func restoreFromSnapDB(pt *procedureTrial) {
	m := pt.members[0]
	pt.enableSnapDB(m)
	var file savedState
	pt.whileStopped(m, func() { file = pt.copyStopped(m, m.boltFile()) })
	pt.returnTo(file.writes)
	pt.whileStopped(m, func() {
		pt.moveAside(m.data, m.memberDir())
		pt.restore(m, file, "--skip-hash-check")
	})
}

// enableSnapDB restarts a member that runs kvorum with --snap-db-on-stop.
func (pt *procedureTrial) enableSnapDB(m *member) {
	pt.Helper()
	if m.runsKvorum() {
		pt.whileStopped(m, func() { m.extraEnv = append(m.extraEnv, "ETCD_SNAP_DB_ON_STOP=true") })
	}
}

// restoreFileBackup returns to a copy of a stopped member's files. The copy is first unpacked over
// member/, and then replaces it.
func restoreFileBackup(pt *procedureTrial) {
	m := pt.members[0]
	var files savedState
	pt.whileStopped(m, func() { files = pt.copyStopped(m, m.memberDir()) })
	for _, putBack := range []func(){
		func() { pt.copy(files.path, m.memberDir()) },
		func() { pt.replaceMemberDir(m, files.path) },
	} {
		pt.write(pt.members, snapshotCount+5)
		pt.returnTo(files.writes)
		pt.whileStopped(m, putBack)
		pt.expectData()
	}
}

// restoreAndForce also gives --force-new-cluster to the first start after a restore.
func restoreAndForce(pt *procedureTrial) {
	m, snapshot := pt.members[0], pt.backUp()
	pt.returnTo(snapshot.writes)
	pt.empty(m)
	pt.restore(m, snapshot)
	pt.forceOnce(m)
}

// restoreMajority restores two members. The third starts empty, and gets the data from them.
func restoreMajority(pt *procedureTrial) {
	last, snapshot := pt.members[2], pt.backUp()
	pt.returnTo(snapshot.writes)
	pt.empty(last)
	pt.restoreAndStart(snapshot, pt.others(last)...)
	last.mayFound = false
	pt.bringUp(last)
}
