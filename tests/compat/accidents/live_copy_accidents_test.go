package accidents

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kvorum/tests/compat/accidents/volumes"
)

// The events that can happen in RocksDB while its directory is being copied.
const (
	nothingHappens   = "nothing"
	flushFinishes    = "a flush, whose SST file is not copied"
	flushInProgress  = "a flush, whose SST file is copied in part"
	compactionRuns   = "a compaction, so that no SST file is copied"
	manifestReplaced = "a switch to a new MANIFEST, so that none is copied"
)

// liveCopy moves a member to new volumes with a slow copy of its running directories. The WAL is
// copied last, as rsync does, and so it has every acknowledged write.
//
// The copy is assembled from an early and a late state of the volume, so that the trial knows what
// the copy holds, whatever the timing. A trial purges no WAL segment. The copy therefore lacks data
// only if the backend was built from a snapshot, and none of its SST files is copied.
func liveCopy(tr *trial) {
	if tr.choose("the cluster was", "founded", "founded", "restored") == "restored" {
		tr.clients.pause()
		for _, m := range tr.members {
			tr.write([]*member{m}, 1)
		}
		tr.rescue()
		tr.clients.resume()
		tr.expectHealthy()
	}
	victim := tr.chooseVictims(theLeader, oneFollower)[0]
	store := tr.awaitSingleStore(victim)
	fromSnapshot := filepath.Base(store) != "store-0"
	events := []string{flushFinishes, flushInProgress, compactionRuns, nothingHappens}
	if !fromSnapshot {
		events = append(events, manifestReplaced)
	}
	event := tr.choose("during the copy", events...)

	early := filepath.Join(volumes.Snapshot(victim.data.volume)[0].Root, subdirectory)
	tr.writePastFlush(victim)
	tr.write(tr.members, 1+tr.random.IntN(snapshotCount))
	tr.kill(victim)

	originals := victim.volumes()
	var copies []*volumes.Volume
	for range originals {
		copies = append(copies, volumes.New(tr))
	}
	copied := filepath.Join(copies[0].Root, subdirectory)
	tr.copyTree(early, copied)
	tr.overtakeCopy(event, filepath.Join(victim.data.dir(), store), filepath.Join(copied, store))
	walCopy := copies[len(copies)-1].Root + strings.TrimPrefix(victim.walDir(), victim.wal.mountPoint)
	tr.copyTree(victim.walDir(), walCopy)
	tr.revert(victim, copies)

	if fromSnapshot && event == compactionRuns {
		tr.expectReplacedOrRefused(victim, func() { tr.revert(victim, originals) })
		return
	}
	tr.start(victim)
	tr.write([]*member{victim}, 1)
	if _, err := os.Stat(filepath.Join(victim.data.dir(), "damaged")); err == nil {
		tr.Fatalf("%s has replaced itself, although the copy holds everything", victim)
	}
	tr.await("the warning of "+victim.name, func() error {
		if event != nothingHappens && !strings.Contains(victim.log.latestRun(), "backend is incomplete") {
			return errors.New("it has not logged that a file is missing")
		}
		return nil
	})
}

// writePastFlush writes until the member has flushed an entry that it has not applied yet. The proof
// is a snapshot file, which is written only after the flush of its entry is durable.
func (tr *trial) writePastFlush(m *member) {
	tr.Helper()
	var applied uint64
	tr.await("the status of "+m.name, func() error {
		status, err := m.status()
		applied = status.GetRaftAppliedIndex()
		return err
	})
	tr.await("a flush on "+m.name, func() error {
		tr.write([]*member{m}, snapshotCount)
		for _, path := range tr.glob(m.data.dir(), "member/snap/*.snap") {
			var term, index uint64
			if _, err := fmt.Sscanf(filepath.Base(path), "%x-%x.snap", &term, &index); err == nil && index > applied {
				return nil
			}
		}
		return errors.New("there is no new snapshot file")
	})
}

// awaitSingleStore waits until the member has deleted any former backend, and returns the path of
// its backend within the data directory.
func (tr *trial) awaitSingleStore(m *member) (store string) {
	tr.Helper()
	tr.await("a single backend on "+m.name, func() error {
		// Directories that a rebuild has kept have a dot in their names.
		found := slices.DeleteFunc(tr.glob(m.data.dir(), "member/store-*"), func(path string) bool {
			return strings.Contains(filepath.Base(path), ".")
		})
		if len(found) != 1 {
			return fmt.Errorf("there are %v", found)
		}
		store = filepath.Join("member", filepath.Base(found[0]))
		return nil
	})
	return store
}

// overtakeCopy changes the early copy of a backend as if the event had happened in the middle of it.
// `late` is the same backend at the end of the copy.
func (tr *trial) overtakeCopy(event, late, copied string) {
	tr.Helper()
	if event == nothingHappens {
		return
	}
	for _, path := range slices.Concat(tr.glob(late, "MANIFEST-*"), tr.glob(late, "CURRENT")) {
		tr.must(volumes.CopyFile(path, filepath.Join(copied, filepath.Base(path))))
	}
	var uncopied []string
	switch event {
	case flushInProgress:
		for _, path := range tr.glob(late, "*.sst") {
			target := filepath.Join(copied, filepath.Base(path))
			if _, err := os.Stat(target); errors.Is(err, fs.ErrNotExist) {
				contents, err := os.ReadFile(path)
				tr.must(errors.Join(err, os.WriteFile(target, contents[:len(contents)/2], 0o600)))
			}
		}
	case compactionRuns:
		uncopied = tr.glob(copied, "*.sst")
	case manifestReplaced:
		uncopied = tr.glob(copied, "MANIFEST-*")
	}
	for _, path := range uncopied {
		tr.must(os.Remove(path))
	}
}

func (tr *trial) glob(dir, pattern string) []string {
	tr.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	tr.must(err)
	return paths
}
