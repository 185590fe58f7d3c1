package accidents

import (
	"os"
	"slices"
	"strings"
	"time"

	"kvorum/tests/compat/accidents/volumes"
)

var directoryAccidents = []accident{
	{"late-mount", shape{}, lateMount},
	{"deleted-directory", shape{}, deletedDirectory},
	{"displaced-directory", shape{}, displacedDirectory},
	{"missing-mount", shape{}, missingMount},
	{"one-late-mount", shape{size: 3}, oneLateMount},
	{"majority-late-mount", shape{size: 3}, majorityLateMount},
}

// foundingTime is longer than members need to found a cluster or to elect a leader.
const foundingTime = 8 * time.Second

// startUnmounted restarts the members on their empty mount points. mount mounts the volumes under
// the running members. stop stops the members, and checks that they have not touched the volumes.
func (tr *trial) startUnmounted(members []*member, mayFound bool) (mount, stop func()) {
	tr.Helper()
	tr.stopOrKill(members...)
	var disks []*disk
	var roots []string
	for _, m := range members {
		m.mayFound = mayFound
		for _, d := range m.disks() {
			volumes.Unmount(tr, d.mountPoint)
			tr.moveAside(d, d.dir()) // An earlier accident may have left files under the mount point.
			disks, roots = append(disks, d), append(roots, d.volume.Root)
		}
	}
	expectUntouched := tr.seal(roots...)
	tr.start(members...)
	mount = func() {
		tr.causes("directory-lost")
		for _, d := range disks {
			d.volume.Mount(d.mountPoint)
		}
	}
	stop = func() {
		tr.Helper()
		tr.stop(members...)
		expectUntouched()
		for _, m := range members {
			m.mayFound = false
		}
	}
	return mount, stop
}

// lateMount starts all members before their volumes are mounted, so that they found an empty cluster.
func lateMount(tr *trial) {
	tr.clients.pause()
	mark := tr.clients.mark()
	mount, stop := tr.startUnmounted(tr.members, true)
	if tr.choose("restart", "at once", "after the report") == "at once" {
		tr.awaitVoters()
		mount()
	} else {
		tr.write(tr.members, snapshotCount)
		mount()
		tr.expect(tr.lossOfDirectory(tr.members))
	}
	stop()
	tr.clients.forfeitSince(mark) // The empty cluster has acknowledged these.
	tr.start(tr.members...)
}

// majorityLateMount starts two of three members before their volumes are mounted, while the third is
// down. Without --auto-join they found an empty cluster with the same IDs, and then meet the third.
func majorityLateMount(tr *trial) {
	late := tr.chooseVictims(bothFollowers)
	mounted := tr.others(late...)
	tr.clients.pause()
	mark := tr.clients.mark()
	tr.stopOrKill(mounted...)
	mount, stop := tr.startUnmounted(late, true)
	expected := tr.outageOf(tr.members...)
	if !tr.autoJoin {
		tr.causes("directory-changed")
		tr.causes("state-diverged")
		tr.write(late, 1+tr.random.IntN(6*snapshotCount)) // Either log may be the longer one.
		expected.condition = "directory_changed"
	}
	tr.start(mounted...)
	tr.expect(expected) // The empty members serve until the third has rejected them.
	tr.expectFor(foundingTime, expected)
	mount()
	stop()
	tr.clients.forfeitSince(mark)
	tr.start(late...)
}

// missingMount starts all members without their volumes, and with flags that say that the cluster
// exists. They must not found another one.
func missingMount(tr *trial) {
	tr.clusterExists = true
	mount, stop := tr.startUnmounted(tr.members, false)
	tr.expectFor(foundingTime, tr.outageOf(tr.members...))
	mount()
	stop()
	tr.start(tr.members...)
}

// oneLateMount starts one member before its volumes are mounted. With --auto-join it replaces itself
// on the root file system, and its real data then belongs to a removed member.
func oneLateMount(tr *trial) {
	victims := tr.chooseVictims(theLeader, oneFollower)
	victim := victims[0]
	mount, stop := tr.startUnmounted(victims, tr.choose("flags", "of the first start", "of later starts") == "of the first start")
	if tr.autoJoin {
		tr.awaitRejoin(victim)
	} else {
		tr.expectExplainedExit(victim)
	}
	mount()
	tr.expect(tr.lossOfDirectory(victims))
	stop()
	tr.start(victim)
	if tr.autoJoin {
		tr.awaitExit(victim) // As in etcd, a removed member exits with code 0.
		if !strings.Contains(victim.log.latestRun(), "permanently removed") {
			tr.Fatalf("%s does not say that it has been removed", victim)
		}
		tr.replace(victim)
	}
}

// lossOfDirectory returns the expectation for members whose directory is gone. They may exit only
// if the others are a quorum.
func (tr *trial) lossOfDirectory(victims []*member) expectation {
	tr.causes("directory-lost")
	e := tr.outageOf(victims...)
	if tr.quorumWithout(victims...) == nil {
		e.condition = "directory_lost"
	}
	return e
}

// chooseDirectory draws the data or the WAL directory, and returns a function that locates it.
func (tr *trial) chooseDirectory() func(*member) (*disk, string) {
	tr.Helper()
	if tr.choose("directory", "data", "WAL") == "data" {
		return func(m *member) (*disk, string) { return m.data, m.data.dir() }
	}
	return func(m *member) (*disk, string) { return m.wal, m.walDir() }
}

// deletedDirectory runs `rm -r` under running members. If the others are no quorum, the victims'
// open files are the only copy, and a snapshot of them must have every acknowledged write.
func deletedDirectory(tr *trial) {
	victims, locate := tr.chooseVictims(theLeader, oneFollower, everyMember), tr.chooseDirectory()
	if tr.choose("load", "idle", "busy") == "idle" {
		tr.clients.pause()
	}
	tr.atOneInstant(victims, func(m *member) {
		d, dir := locate(m)
		tr.must(os.RemoveAll(dir))
		delete(tr.custody, d.volume)
	})
	tr.expect(tr.lossOfDirectory(victims))
	if tr.quorumWithout(victims...) != nil {
		tr.replace(victims[0])
	} else {
		tr.rescue()
	}
}

// displacedDirectory makes the path of a running member's directory lead elsewhere. The member must
// not touch what is there now, and its own directory must still have every write.
func displacedDirectory(tr *trial) {
	victims, locate := tr.chooseVictims(theLeader, oneFollower, everyMember), tr.chooseDirectory()
	displace := map[string]func(d *disk, dir string) (foreign string, undo func()){
		"renamed":            tr.renameDirectory,
		"replaced by a copy": tr.replaceDirectoryByCopy,
		"unmounted":          tr.unmountDirectory,
		"mounted over":       tr.mountOverDirectory,
	}[tr.choose("the directory is", "renamed", "replaced by a copy", "unmounted", "mounted over")]
	var checks, undos []func()
	tr.atOneInstant(victims, func(m *member) {
		foreign, undo := displace(locate(m))
		checks, undos = append(checks, tr.seal(foreign)), append(undos, undo)
	})
	tr.expect(tr.lossOfDirectory(victims))
	// Without a quorum no member exits, so they must resume when their directories return.
	if tr.quorumWithout(victims...) == nil && tr.choose("the members", "restart", "resume") == "resume" {
		tr.atOneInstant(victims, func(m *member) {
			i := slices.Index(victims, m)
			checks[i]()
			undos[i]()
		})
		return
	}
	tr.stop(victims...)
	for _, step := range slices.Concat(checks, undos) {
		step()
	}
	tr.start(victims...)
}

func (tr *trial) renameDirectory(d *disk, dir string) (foreign string, undo func()) {
	original := tr.moveAside(d, dir)
	return dir, func() {
		tr.moveAside(d, dir)
		tr.must(os.Rename(original, dir))
	}
}

func (tr *trial) replaceDirectoryByCopy(d *disk, dir string) (foreign string, undo func()) {
	tr.copyTree(dir, dir+".copy")
	foreign, undo = tr.renameDirectory(d, dir)
	tr.must(os.Rename(dir+".copy", dir))
	return foreign, undo
}

func (tr *trial) unmountDirectory(d *disk, _ string) (foreign string, undo func()) {
	volumes.Unmount(tr, d.mountPoint)
	return d.mountPoint, func() { d.volume.Mount(d.mountPoint) }
}

func (tr *trial) mountOverDirectory(d *disk, _ string) (foreign string, undo func()) {
	snapshot := volumes.Snapshot(d.volume)[0]
	snapshot.Mount(d.mountPoint)
	return snapshot.Root, func() { volumes.Unmount(tr, d.mountPoint) }
}
