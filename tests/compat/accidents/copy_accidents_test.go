package accidents

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"kvorum/tests/compat/accidents/volumes"
)

var copyAccidents = []accident{
	{"older-data-volume", shape{separateWAL: true}, olderDataVolume},
	{"older-wal-volume", shape{separateWAL: true}, olderWALVolume},
	{"live-copy", shape{}, liveCopy},
	{"truncated-wal", shape{size: 3}, truncatedWAL},
	{"booted-clone", shape{size: 3}, bootedClone},
	{"wrong-volumes", shape{size: 3}, wrongVolumes},
}

// copyTree copies a directory file by file, and skips the files that vanish meanwhile, as rsync does.
func (tr *trial) copyTree(from, to string) {
	tr.Helper()
	tr.must(filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		target := filepath.Join(to, strings.TrimPrefix(path, from))
		if err == nil && entry.IsDir() {
			err = os.MkdirAll(target, 0o700)
		} else if err == nil {
			if err = volumes.CopyFile(path, target); err != nil {
				os.Remove(target)
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}))
}

// writePastSnapshots writes enough for each member to record at least one more snapshot in its WAL.
func (tr *trial) writePastSnapshots() {
	tr.Helper()
	tr.write(tr.members, snapshotCount+5+tr.random.IntN(2*snapshotCount))
}

// olderDataVolume reverts the data volume alone. The WAL has every missing entry, so the member
// must start and lose nothing.
func olderDataVolume(tr *trial) {
	victims := tr.chooseVictims(oneFollower, everyMember)
	var older []*volumes.Volume
	for _, m := range victims {
		older = append(older, volumes.Snapshot(m.data.volume)...)
	}
	tr.writePastSnapshots()
	tr.stopOrKill(victims...)
	for i, m := range victims {
		tr.replaceVolume(m.data, older[i])
	}
	tr.start(victims...)
}

// olderWALVolume reverts the WAL volume alone, so that the backend is ahead of it. The member must
// replace itself, or else refuse to start and change nothing.
func olderWALVolume(tr *trial) {
	victim := tr.chooseVictims(theLeader, oneFollower)[0]
	older := volumes.Snapshot(victim.wal.volume)[0]
	tr.writePastSnapshots()
	tr.stop(victim)
	current := tr.replaceVolume(victim.wal, older)
	tr.expectReplacedOrRefused(victim, func() { tr.replaceVolume(victim.wal, current) })
}

// expectReplacedOrRefused starts a member on files that it cannot use. It must replace itself, or
// else refuse to start and change nothing, in which case it is started again after undo.
func (tr *trial) expectReplacedOrRefused(m *member, undo func()) {
	tr.Helper()
	if tr.replacesMembers() {
		tr.recoverStale(m)
		return
	}
	expectUntouched := tr.seal(m.data.dir(), m.wal.dir())
	tr.start(m)
	if !tr.autoJoin {
		tr.expectExplainedExit(m)
	}
	tr.expect(tr.outageOf(m))
	tr.stop(m)
	expectUntouched()
	undo()
	tr.start(m)
}

// truncatedWAL cuts acknowledged entries off a follower's WAL, where that looks like a torn write.
func truncatedWAL(tr *trial) {
	victim := tr.chooseVictims(oneFollower)[0]
	tr.write([]*member{victim}, 1)
	ledger := tr.clients.acknowledged()
	tr.write([]*member{victim}, 1+tr.random.IntN(snapshotCount))
	tr.kill(victim)
	segments, err := filepath.Glob(filepath.Join(victim.walDir(), "*.wal"))
	tr.must(err)
	last := segments[len(segments)-1]
	var end, fallback int64 // The fallback is for a token that spans two blocks.
	_, err = volumes.ReadBlocks(last, func(offset int64, block []byte) {
		if i := bytes.Index(block, []byte(ledger[len(ledger)-1].token)); i >= 0 {
			end = offset + int64(i)
		} else if end == 0 {
			fallback = offset
		}
	})
	tr.must(errors.Join(err, os.Truncate(last, cmp.Or(end, fallback))))
	delete(tr.custody, victim.wal.volume)
	tr.recoverStale(victim)
}

// bootedClone starts a snapshot of a follower on another host. The original must keep serving, and
// the clone must either be reported or exit with an error.
func bootedClone(tr *trial) {
	original := tr.chooseVictims(oneFollower)[0]
	clone := tr.newMember(original.name, tr.network.Hosts[tr.size])
	clone.advertised = original.advertised
	tr.causes("duplicate-member")
	tr.clones = append(tr.clones, clone)
	tr.clients.pause()
	tr.write([]*member{original}, 1)
	tr.revert(clone, tr.snapshot(original))
	if tr.choose("the clone is", "current", "current", "stale") == "stale" {
		tr.write(tr.members, 1+tr.random.IntN(snapshotCount))
	}
	tr.start(clone)
	tr.letPass(3 * time.Second) // The cluster stays idle, so that a current clone is not behind when it connects.
	tr.clients.resume()
	tr.expectOneOf(func() expectation {
		if clone.running() {
			return expectation{serving: names(tr.members), condition: "duplicate_member"}
		}
		return expectation{serving: names(tr.members)}
	})
	if !clone.running() {
		tr.expectExplainedExit(clone)
	}
	tr.kill(clone)
}

// wrongVolumes restarts a member on a snapshot of another member's volumes. That other member must
// keep serving.
func wrongVolumes(tr *trial) {
	victim := tr.chooseVictims(oneFollower)[0]
	rest := tr.others(victim)
	original := rest[tr.random.IntN(len(rest))]
	tr.note("%s gets the data of %s", victim, original)
	tr.causes("duplicate-member")
	tr.stop(victim)
	own := victim.volumes()
	tr.revert(victim, tr.snapshot(original))
	tr.start(victim)
	tr.expect(expectation{serving: names(rest), impaired: []string{victim.name}, atRisk: true})
	tr.revert(victim, own)
	tr.start(victim)
}
