package accidents

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// This file checks the contents of a backup. Beyond the commands, it relies only on the directories
// and the envelope that features/backup/format.md specifies.

// shared returns the number of writes that two histories have in common before they differ.
func (h history) shared(other history) int {
	n := 0
	for n < min(len(h), len(other)) && h[n] == other[n] {
		n++
	}
	return n
}

// judgeState returns an error unless `restored` is a state of `own` at a revision from lowest to highest.
func judgeState(restored, own history, lowest, highest int64) error {
	if n := restored.shared(own); n < len(restored) {
		return fmt.Errorf("the restored state is not the cluster's from revision %d on, and ends at %d", n+2, restored.revision())
	}
	if revision := restored.revision(); revision < lowest || revision > highest {
		return fmt.Errorf("the restored revision is %d, but must be from %d to %d", revision, lowest, highest)
	}
	return nil
}

// oneHistoryHas returns true if one of the histories had all of the states.
func oneHistoryHas(histories, states []history) bool {
	return slices.ContainsFunc(histories, func(h history) bool {
		return !slices.ContainsFunc(states, func(state history) bool { return state.shared(h) < len(state) })
	})
}

// expectBackedUp pauses the clients, and waits until the status reports every write as backed up. The
// timeline that it names must then restore exactly the cluster's state. It returns that timeline.
func (bt *backupTrial) expectBackedUp() (timeline string) {
	bt.Helper()
	bt.clients.pause()
	bt.await("a current backup", func() error {
		before, status := bt.readHistory(), bt.backupStatus()
		backup := status.backup
		if backup.Timeline == "" || backup.AgeSeconds > 0 || backup.Revision < before.revision() {
			return fmt.Errorf("the cluster is at revision %d, and the status is %+v", before.revision(), status)
		}
		restored, err := bt.restore(backup.Timeline)
		if err == nil {
			// A put that has timed out may commit at any time.
			after := bt.readHistory()
			if !oneHistoryHas(bt.histories, []history{restored}) {
				bt.Fatalf("timeline %s restores a mixture of histories, and the status is %+v", backup.Timeline, status)
			}
			err = judgeState(restored, after, before.revision(), after.revision())
		}
		if err != nil {
			err = fmt.Errorf("the status is %+v, but: %w", status, err)
			if !bt.disturbed && len(backupFindings(status)) == 0 {
				bt.Fatalf("false healthy: %v", err)
			}
			bt.letPass(2 * time.Second) // Restores are expensive.
		}
		timeline = backup.Timeline
		return err
	})
	bt.disturbed = false
	bt.retain(timeline)
	bt.note("timeline %s restores the cluster's state", timeline)
	return timeline
}

// expectOnlyRealStates restores the end and a random revision of each timeline. A restore may fail, but
// those that succeed must all yield states of one history.
func (bt *backupTrial) expectOnlyRealStates() {
	bt.Helper()
	for _, listed := range bt.listTimelines() {
		var states []history
		if state, err := bt.restore(listed.Timeline); err == nil {
			states = append(states, state)
		}
		for _, r := range listed.Ranges {
			revision := r.FirstRevision + bt.random.Int64N(r.LastRevision-r.FirstRevision+1)
			if state, err := bt.restore(listed.Timeline, fmt.Sprint("--to-revision=", revision)); err == nil {
				bt.must(judgeState(state, state, revision, revision))
				states = append(states, state)
			}
		}
		if !oneHistoryHas(bt.histories, states) {
			bt.Fatalf("timeline %s restores states that no single history had", listed.Timeline)
		}
	}
}

// moment is a time at which no write was in flight.
type moment struct {
	time     time.Time // By the true clock.
	revision int64
	// lowest is the revision that a restore must at least reach. It is less than `revision` if a clock
	// that was ahead has dated the latest writes.
	lowest int64
}

// recordMoment pauses the clients, and records a point for expectRestoresByTime.
func (bt *backupTrial) recordMoment() *moment {
	bt.Helper()
	bt.clients.pause()
	for {
		revision := bt.readHistory().revision()
		bt.letPass(pollInterval)
		now := time.Now()
		bt.letPass(pollInterval)
		if bt.readHistory().revision() == revision {
			bt.moments = append(bt.moments, moment{time: now, revision: revision, lowest: revision})
			return &bt.moments[len(bt.moments)-1]
		}
	}
}

var revisionsPattern = regexp.MustCompile(`revisions? (\d+)(?: (?:to|and) (\d+|later))?`)

// judgeRefusal returns an error unless the message of a refused restore names revisions between which
// the true one lies. The uncertain revisions may begin just after it.
func judgeRefusal(message string, revision int64) error {
	var named []int64
	for _, match := range revisionsPattern.FindAllStringSubmatch(message, -1) {
		for _, text := range match[1:] {
			if number, err := strconv.ParseInt(text, 10, 64); err == nil {
				named = append(named, number)
			} else if text == "later" {
				named = append(named, math.MaxInt64)
			}
		}
	}
	if len(named) == 0 || slices.Min(named) > revision+1 || slices.Max(named) < revision {
		return fmt.Errorf("the refusal does not cover revision %d: %s", revision, message)
	}
	return nil
}

// expectRestoresByTime restores each recorded moment from the cluster's timeline. Any election can
// make a time uncertain, so only the last moment must be restorable, and only if the clocks were right.
func (bt *backupTrial) expectRestoresByTime() {
	bt.Helper()
	own, timeline := bt.readHistory(), bt.backupStatus().backup.Timeline
	for i, m := range bt.moments {
		restored, err := bt.restore(timeline, "--to-time="+m.time.Format(time.RFC3339Nano))
		if err == nil {
			err = judgeState(restored, own, m.lowest, m.revision)
		} else if bt.clocksWrong || i < len(bt.moments)-1 {
			bt.note("the time of revision %d is refused: %v", m.revision, err)
			err = judgeRefusal(err.Error(), m.revision)
		}
		if err != nil {
			bt.Fatalf("restoring the time at which the cluster had revision %d: %v", m.revision, err)
		}
	}
}

// dataObjects returns the base snapshots and segments of the timelines that match the pattern. The
// paths do not depend on whether the target is mounted.
func (bt *backupTrial) dataObjects(timeline string) []string {
	return slices.Concat(bt.bases(timeline), bt.glob(bt.target.volume.Root, filepath.Join("v*", timeline, "log", "*", "*")))
}

// bases returns the base snapshots of a timeline, from the oldest.
func (bt *backupTrial) bases(timeline string) []string {
	return bt.glob(bt.target.volume.Root, filepath.Join("v*", timeline, "base", "*"))
}

// retain records that the present objects of the timeline must outlast the trial.
func (bt *backupTrial) retain(timeline string) {
	for _, path := range bt.dataObjects(timeline) {
		bt.retained[path] = true
	}
}

func (bt *backupTrial) expectRetained() {
	bt.Helper()
	var lost []error
	for path := range bt.retained {
		if _, err := os.Stat(path); err != nil {
			lost = append(lost, err)
		}
	}
	if len(lost) > 0 {
		bt.Fatalf("%d of %d objects within the retention were deleted: %v", len(lost), len(bt.retained), lost[0])
	}
}

// keyIDSizeOffset is the position in an envelope of the size of the key ID, which the ID follows.
const keyIDSizeOffset = 16

// judgeEncryption returns an error unless the envelope names a key and no value is readable in it.
func judgeEncryption(object []byte) error {
	if len(object) <= keyIDSizeOffset || object[keyIDSizeOffset] == 0 || tokenPattern.Match(object) {
		return errors.New("the object is not encrypted")
	}
	return nil
}

// expectEncrypted checks every base snapshot and segment, if the backup has a key.
func (bt *backupTrial) expectEncrypted() {
	bt.Helper()
	if bt.keyFile == "" || bt.allowUnencrypted {
		return
	}
	for _, path := range bt.dataObjects("*") {
		object, err := os.ReadFile(path)
		bt.must(err)
		if err := judgeEncryption(object); err != nil {
			bt.Fatalf("%s: %v", path, err)
		}
	}
}

func TestJudgeState(t *testing.T) {
	own := history{"a", "b", "c"}
	for name, c := range map[string]struct {
		restored history
		want     string // A part of the error, or "" if there must be none.
	}{
		"right":          {history{"a", "b"}, ""},
		"omits a write":  {history{"a"}, "must be from"},
		"a later write":  {own, "must be from"},
		"a clone's data": {history{"a", "x"}, "from revision 3 on"},
	} {
		err := judgeState(c.restored, own, 3, 3)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestOneHistoryHasRejectsMixtures(t *testing.T) {
	original, clone := history{"a", "b", "c"}, history{"a", "x", "y"}
	histories := []history{original, clone}
	if !oneHistoryHas(histories, []history{{"a"}, clone}) {
		t.Error("two states of the clone were rejected")
	}
	if oneHistoryHas(histories, []history{{"a", "x", "c"}}) || oneHistoryHas(histories, []history{{"a", "b"}, clone}) {
		t.Error("a mixture was accepted")
	}
}

func TestJudgeRefusal(t *testing.T) {
	for message, right := range map[string]bool{
		"revisions 5 to 9 are uncertain":   true,
		"revisions 8 to 9 are uncertain":   true,
		"revision 3 and later ones":        true,
		"between revision 2 and 7":         true,
		"revisions 9 to 12 are uncertain":  false,
		"revisions 2 to 6 are uncertain":   false,
		"time 2026-01-07 is not available": false,
	} {
		if err := judgeRefusal(message, 7); (err == nil) != right {
			t.Errorf("%q: %v", message, err)
		}
	}
}

func TestJudgeEncryption(t *testing.T) {
	const start = "KVBACKUP\x01\x00\x05\x00crc."
	for object, encrypted := range map[string]bool{
		start + "\x10key":                       true,
		start + "\x00v1/x":                      false,
		start + "\x10token:0123456789abcdef...": false,
	} {
		if err := judgeEncryption([]byte(object)); (err == nil) != encrypted {
			t.Errorf("%q: %v", object, err)
		}
	}
}
