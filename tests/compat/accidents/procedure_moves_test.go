package accidents

import (
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"kvorum/tests/compat/accidents/volumes"
)

var moveProcedures = []procedure{
	{name: "move-to-another-host", size: 3, run: moveToAnotherHost},
	{name: "move-to-other-volumes", size: 3, run: moveToOtherVolumes},
	// etcd exits if it takes a snapshot while its directory is away.
	{name: "move-and-link-while-running", size: 3, flags: rareSnapshots, run: moveAndLinkWhileRunning},
	{name: "change-owner", size: 1, run: changeOwner},
	{name: "defragment-offline", size: 1, run: defragmentOffline},
}

// moveToAnotherHost copies the leader's directory to another address. As with rsync, the first pass
// copies the running member, and the second deletes nothing.
func moveToAnotherHost(pt *procedureTrial) {
	old, m := pt.leader(), pt.newHost()
	id, rest := pt.id(old), pt.others(old)
	pt.copyRunning(old, m.data.dir())
	pt.write(pt.members, snapshotCount+5)
	pt.stop(old)
	pt.copy(old.data.dir(), m.data.dir())
	pt.updatePeerURL(rest[0], id, m.peerURL())
	pt.setMembers(append(rest, m)...)
	pt.bringUp(m)
}

// moveToOtherVolumes gives each member a new disk in another way.
func moveToOtherVolumes(pt *procedureTrial) {
	for i, move := range []func(*member, *disk){
		func(m *member, d *disk) { // The data directory is the root of the volume, with lost+found.
			d.dirName = "."
			pt.command("mv", m.memberDir(), d.dir())
			m.data, m.wal = d, d
		},
		func(m *member, d *disk) { // member/ is a symbolic link.
			pt.command("mv", m.memberDir(), d.dir())
			pt.must(os.Symlink(d.dir(), m.memberDir()))
		},
		func(m *member, d *disk) { // The WAL has its own volume.
			pt.command("mv", m.walDir(), d.dir())
			m.wal = d
		},
	} {
		m := pt.members[i]
		d := &disk{mountPoint: m.data.mountPoint + "-new", volume: volumes.New(pt)}
		d.volume.Mount(d.mountPoint)
		pt.whileStopped(m, func() { move(m, d) })
	}
}

// moveAndLinkWhileRunning is a playbook that runs `mv` on all hosts, and `ln -s` as its next task.
func moveAndLinkWhileRunning(pt *procedureTrial) {
	pt.causes("directory-lost")
	for _, m := range pt.members {
		pt.must(os.Rename(m.data.dir(), m.data.dir()+"-moved"))
	}
	pt.letPass(2 * time.Second)
	for _, m := range pt.members {
		pt.must(os.Symlink(m.data.dir()+"-moved", m.data.dir()))
	}
	for _, m := range pt.members {
		if !m.runsKvorum() && !m.running() {
			pt.start(m) // etcd lists its directories every 30 s, and exits if that fails.
		}
	}
}

// changeOwner hands the files of a member that runs as root to a service user, and then to another.
func changeOwner(pt *procedureTrial) {
	m := pt.members[0]
	// Playbooks and the kubelet's fsGroup also change the files of a running member, which may delete some.
	for _, args := range [][]string{{"chown", "-R", "2001:2001"}, {"chmod", "-R", "g+rwXs"}} {
		pt.await(args[0], func() error { return exec.Command(args[0], append(args[1:], m.data.dir())...).Run() })
	}
	pt.write(pt.members, snapshotCount+5)
	pt.expectOutage()
	for _, user := range []string{"2001", "2002"} {
		pt.whileStopped(m, func() {
			pt.command("chown", "-R", user+":"+user, m.data.dir())
			pt.command("chmod", "-R", "0700", m.data.dir())
			// The capability lets the user reach the program and the volume, but not write anything.
			m.launcher = []string{"setpriv", "--reuid=" + user, "--regid=" + user, "--clear-groups", "--pdeathsig=keep",
				"--securebits=+no_setuid_fixup", "--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"}
		})
	}
	// A restore by root, after which only the new files are handed over.
	snapshot := pt.backUp()
	pt.returnTo(snapshot.writes)
	pt.whileStopped(m, func() {
		restored := pt.restoreElsewhere(m, snapshot)
		pt.command("chown", "-R", "2002:2002", filepath.Dir(restored))
		pt.replaceMemberDir(m, restored)
	})
}

// defragmentOffline runs the server's own tool, and then that of etcd, as an old cron job does. etcd's
// tool need not succeed on kvorum's files, but must not keep the member from starting.
func defragmentOffline(pt *procedureTrial) {
	m := pt.members[0]
	pt.whileStopped(m, func() { pt.command(pt.ownUtl(m), "defrag", "--data-dir="+m.data.dir()) })
	pt.whileStopped(m, func() {
		pt.note("etcdutl defrag: %v", exec.Command(pt.tool("etcdutl"), "defrag", "--data-dir="+m.data.dir()).Run())
	})
}
