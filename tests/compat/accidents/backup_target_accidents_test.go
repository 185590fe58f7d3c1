package accidents

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"kvorum/tests/compat/accidents/volumes"
)

var backupTargetAccidents = []backupAccident{
	{"shared-target", 0, sharedTarget},
	{"unmounted-target", 0, unmountedTarget},
	{"emptied-target", 0, emptiedTarget},
	{"denied-delete", 0, deniedDelete},
}

const (
	frequentBases  = "--backup-base-interval=1s"
	rareBases      = "--backup-base-interval=6h"
	shortRetention = "--backup-retention=1s"
)

// accumulateBases writes until the timeline has so many further base snapshots, and returns the
// timeline. A retention deletes nothing from a timeline that has only one.
func (bt *backupTrial) accumulateBases(count int) string {
	bt.Helper()
	bt.clients.resume()
	seen := map[string]bool{}
	for _, path := range bt.bases("*") {
		seen[path] = true
	}
	bt.await("base snapshots", func() error {
		for _, path := range bt.bases(bt.backupStatus().backup.Timeline) {
			if !seen[path] {
				seen[path] = true
				count--
			}
		}
		if count > 0 {
			bt.letPass(time.Second)
			return fmt.Errorf("%d are missing", count)
		}
		return nil
	})
	bt.clients.pause()
	return bt.backupStatus().backup.Timeline
}

// sharedTarget gives the URL to a second cluster, whose short retention must spare the first one.
func sharedTarget(bt *backupTrial) {
	bt.restartWith(frequentBases)
	bt.accumulateBases(2)
	bt.expectBackedUp()
	neighbor := bt.newCluster("n", 1)
	neighbor.addFlags(neighbor.members, "--backup-key-file="+bt.keyFile, frequentBases, shortRetention)
	bt.behindTheCluster(func() {
		neighbor.found()
		neighbor.accumulateBases(4)
		neighbor.stopCluster()
	})
	bt.expectRetained()
	bt.expectBackupAlarm("backup-target-shared")
}

// behindTheCluster changes the target while the cluster is down or running.
func (bt *backupTrial) behindTheCluster(change func()) {
	bt.Helper()
	bt.awaitTimelineKnown()
	if bt.vary("the members are", "stopped", "running") == "stopped" {
		bt.stopCluster()
		defer bt.start(bt.members...)
	}
	change()
	bt.disturbed = true
}

// unmountedTarget leaves an empty directory on the local disk in place of the target, which later returns.
func unmountedTarget(bt *backupTrial) {
	bt.behindTheCluster(func() { volumes.Unmount(bt, bt.target.mountPoint) })
	bt.varyLoad()
	bt.expectBackupAlarm("backup-timeline-vanished")
	bt.recordMoment()
	bt.write(bt.members, 3)
	bt.target.volume.Mount(bt.target.mountPoint)
	bt.expectBackedUp()
}

// emptiedTarget deletes all objects, as a lifecycle rule or a cleanup script would.
func emptiedTarget(bt *backupTrial) {
	bt.behindTheCluster(func() {
		for _, path := range bt.glob(bt.target.mountPoint, "v*") {
			bt.moveAside(bt.target, path)
		}
	})
	clear(bt.retained)
	bt.moments = nil
	bt.varyLoad()
	bt.expectBackupAlarm("backup-timeline-vanished")
}

// deniedDelete makes the oldest base snapshot undeletable, and then lets it expire. The failure must
// be reported for as long as it lasts, while the uploads continue.
func deniedDelete(bt *backupTrial) {
	bt.restartWith(frequentBases)
	oldest := bt.bases(bt.accumulateBases(2))[0]
	// Not even root can delete a mount point.
	bt.must(unix.Mount(oldest, oldest, "", unix.MS_BIND, ""))
	bt.letPass(2 * time.Second)
	bt.restartWith(rareBases, shortRetention)
	bt.varyLoad()
	bt.expectBackupAlarm("backup-failing")
	bt.expectBackedUp()

	volumes.Unmount(bt, oldest)
	bt.restartWith() // This only saves the time until the next attempt.
	bt.await("the deletion of the expired base snapshot", func() error {
		if _, err := os.Stat(oldest); err == nil {
			return errors.New("it still exists")
		}
		return nil
	})
	bt.restartWith("--backup-retention=168h")
	clear(bt.retained)
	bt.moments, bt.endangered = nil, false
}

// cutTarget makes every access to the target fail, until the function that it returns is called.
func (bt *backupTrial) cutTarget() (reconnect func()) {
	parent := filepath.Dir(bt.target.mountPoint)
	bt.must(os.Rename(parent, parent+".away"))
	return func() { bt.must(os.Rename(parent+".away", parent)) }
}
