package accidents

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

var catchUpAccidents = []accident{
	{"interrupted-catch-up", shape{size: 3}, interruptedCatchUp},
	{"catch-up-without-space", shape{size: 3}, catchUpWithoutSpace},
}

// beginCatchUp makes a follower need a snapshot, and returns it once a part of the files has arrived.
// The rate limit makes the rest of the transfer last for about ten seconds.
func (tr *trial) beginCatchUp() (victim *member) {
	tr.Helper()
	victim = tr.chooseVictims(oneFollower)[0]
	tr.stopOrKill(victim)
	others := tr.others(victim)
	value := make([]byte, 256<<10)
	for i := range 10 {
		rand.Read(value)
		tr.await("a large put", func() error {
			_, err := call(others[0].kv().Put, &pb.PutRequest{Key: fmt.Append(nil, "ballast/", i), Value: value})
			return err
		})
	}
	tr.write(others, 3*snapshotCount)
	// After a restart, a member has no entries from before its last snapshot.
	for _, m := range others {
		tr.stop(m)
		flags := m.extraFlags
		m.extraFlags = append(m.extraFlags, "--snapshot-send-rate=256KiB")
		tr.start(m)
		m.extraFlags = flags
		tr.write(others, 1)
	}
	tr.start(victim)
	tr.await("a partial checkpoint on "+victim.name, func() error {
		if len(checkpointPaths(victim, "checkpoint.tmp/*.sst")) == 0 {
			return errors.New("no file has arrived")
		}
		return nil
	})
	return victim
}

func checkpointPaths(m *member, pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(m.data.dir(), "member", pattern))
	return paths
}

// awaitCatchUp waits until the member accepts writes, and has no received files left.
func (tr *trial) awaitCatchUp(m *member) {
	tr.Helper()
	tr.write([]*member{m}, 1)
	tr.await("the removal of the received files", func() error {
		if paths := checkpointPaths(m, "checkpoint*"); len(paths) > 0 {
			return fmt.Errorf("%s still has %v", m, paths)
		}
		return nil
	})
}

// interruptedCatchUp strikes a snapshot transfer at one of its ends or in between.
func interruptedCatchUp(tr *trial) {
	victim := tr.beginCatchUp()
	others := tr.others(victim)
	switch tr.choose("during the transfer", "link fails", "leader restarts", "recipient restarts", "power fails") {
	case "link fails":
		tr.network.Part(hosts(victim), hosts(others...))
		tr.expect(tr.outageOf(victim))
		tr.network.Heal()
	case "leader restarts":
		leader := tr.leader()
		tr.stopOrKill(leader)
		tr.start(leader)
	case "recipient restarts":
		tr.stopOrKill(victim)
		tr.start(victim)
	case "power fails":
		tr.suspend(victim)
		reboot := victim.data.volume.Fail()
		delete(tr.custody, victim.data.volume)
		tr.kill(victim)
		tr.replaceVolume(victim.data, reboot())
		tr.start(victim)
	}
	tr.awaitCatchUp(victim)
}

// catchUpWithoutSpace fills the recipient's disk during the transfer. The leader must report its failures.
func catchUpWithoutSpace(tr *trial) {
	victim := tr.beginCatchUp()
	tr.suspend(victim)
	free := victim.data.volume.FillBlocks()
	tr.signal(syscall.SIGCONT, victim)
	tr.expect(expectation{
		serving: names(tr.others(victim)), refusing: []string{victim.name}, condition: "snapshot_failing",
		probes: probesAny,
	})
	free()
	tr.awaitCatchUp(victim)
}
