package accidents

import (
	"slices"
	"time"
)

var backupCloneAccidents = []backupAccident{
	{"clone-beside-idle", 0, cloneBesideIdleCluster},
	{"clone-beside-busy", 0, cloneBesideBusyCluster},
	{"clone-before", 0, cloneBeforeOriginal},
	{"clone-after", 0, cloneAfterOriginal},
	{"reverted-directories", 0, revertedDirectories},
}

// clone returns a stopped copy of the whole cluster, with the same addresses and flags.
func (bt *backupTrial) clone() *backupTrial {
	bt.Helper()
	bt.awaitTimelineKnown()
	clone := bt.newCluster("m", bt.size)
	clone.network.Mirror(bt.network)
	clone.clients.keys.Store(bt.clients.keys.Load() + 100_000) // The clone must not overwrite a key.
	snapshots := bt.snapshotAll()
	for i, original := range bt.members {
		m := clone.members[i]
		m.advertised, m.extraFlags = original.advertised, slices.Clone(original.extraFlags)
		clone.revert(m, snapshots[original])
	}
	// The cluster may continue in a new timeline, which lacks the earlier moments.
	bt.moments, bt.endangered = nil, true
	return clone
}

// runBriefly starts a clone, and stops it when its own backup is current.
func (bt *backupTrial) runBriefly(writes int) {
	bt.Helper()
	bt.start(bt.members...)
	bt.write(bt.members, writes)
	bt.expectBackedUp()
	bt.stopCluster()
}

// expectCloneReported accepts both outcomes: the original has left its timeline, or the clone has.
func (bt *backupTrial) expectCloneReported() {
	bt.Helper()
	bt.expectBackupAlarm("backup-timeline-forked", "backup-target-shared")
}

// cloneBesideIdleCluster lets a clone write while the original runs, but has nothing to upload.
func cloneBesideIdleCluster(bt *backupTrial) {
	bt.clone().runBriefly(3)
	bt.disturbed = true
	switch bt.vary("the original then", "writes later", "writes at once", "stays idle") {
	case "writes later":
		bt.letPass(10 * time.Second) // Its next upload is then preceded by a listing of the target.
		fallthrough
	case "writes at once":
		bt.write(bt.members, 4+bt.random.IntN(10)+bt.size)
	}
	bt.expectBackedUp()
	bt.expectCloneReported()
}

// cloneBesideBusyCluster lets both clusters commit different entries at the same indexes.
func cloneBesideBusyCluster(bt *backupTrial) {
	clone := bt.clone()
	clone.start(clone.members...)
	clone.write(clone.members, 1)
	clone.clients.resume()
	bt.clients.resume()
	bt.letPass(4 * time.Second)
	clone.clients.pause()
	clone.readHistory()
	bt.disturbed, clone.disturbed = true, true
	bt.expectBackedUp()
	clone.expectBackedUp()
	clone.stopCluster()
	bt.expectCloneReported()
}

// cloneBeforeOriginal lets a clone run while the original is down. The original then overtakes it.
func cloneBeforeOriginal(bt *backupTrial) {
	clone := bt.clone()
	bt.stopCluster()
	clone.runBriefly(5)
	bt.start(bt.members...)
	bt.write(bt.members, 3+bt.random.IntN(10))
	bt.expectCloneReported()
}

// cloneAfterOriginal starts a stale clone, which overtakes the original.
func cloneAfterOriginal(bt *backupTrial) {
	clone := bt.clone()
	bt.write(bt.members, 3)
	bt.expectBackedUp()
	if bt.vary("the original is", "stopped", "running") == "stopped" {
		bt.stopCluster()
		clone.runBriefly(15)
		bt.start(bt.members...)
	} else {
		bt.disturbed = true
		clone.runBriefly(15)
	}
	bt.expectCloneReported()
}

// revertedDirectories returns all members to a VM snapshot. The backup must then follow the new
// history, and still restore the abandoned one, whose writes exist nowhere else.
func revertedDirectories(bt *backupTrial) {
	bt.awaitTimelineKnown()
	snapshots := bt.snapshotAll()
	bt.write(bt.members, 8)
	timeline, abandoned := bt.expectBackedUp(), bt.readHistory()
	bt.kill(bt.members...)
	for _, m := range bt.members {
		bt.revert(m, snapshots[m])
	}
	bt.moments, bt.endangered = nil, true
	bt.start(bt.members...)
	bt.write(bt.members, 1+bt.random.IntN(16))
	bt.expectBackedUp()
	bt.expectBackupAlarm("backup-timeline-forked")
	restored, err := bt.restore(timeline)
	bt.must(err)
	bt.must(judgeState(restored, abandoned, abandoned.revision(), abandoned.revision()))
}
