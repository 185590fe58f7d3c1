package soak

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// flatJournal returns a run of 1,200 s that passes.
func flatJournal() *journal {
	j := &journal{plan: plan{Seconds: 1200, WarmUpSeconds: 200, WriteBytes: 120}, outcome: &outcome{}}
	for i := int64(1); i <= 120; i++ {
		s := sample{Seconds: float64(10 * i), WrittenBytes: i,
			Values:     map[string]map[string]float64{},
			Activities: map[string]tally{"put": {Succeeded: 10 * i}}}
		for _, source := range append([]string{wholeCluster}, allMembers...) {
			s.Values[source] = map[string]float64{}
			for _, q := range quantities {
				s.Values[source][q.key], s.Values[source][q.calibrated] = 100, 100
			}
		}
		j.samples = append(j.samples, s)
	}
	return j
}

func expectFailure(t *testing.T, j *journal, want string) {
	t.Helper()
	_, failures := judge(j)
	if want == "" && len(failures) == 0 {
		return
	}
	if want == "" || len(failures) != 1 || !strings.Contains(failures[0], want) {
		t.Errorf("the failures are %q, want %q", failures, want)
	}
}

func TestGrowthOfEachQuantityFails(t *testing.T) {
	for _, q := range quantities {
		j := flatJournal()
		for _, s := range j.samples {
			s.Values[q.sources[0]][q.key] += s.Seconds
			s.Values[q.sources[0]][q.calibrated] += s.Seconds
		}
		expectFailure(t, j, q.title+" of "+q.sources[0]+": grows")
	}
}

func TestVerdictOnSamples(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(s *sample)
		failure string
	}{
		{"flat", func(*sample) {}, ""},
		{"warm-up", func(s *sample) { s.Values["m1"]["files"] = min(s.Seconds, 200) }, ""},
		{"slower host", func(s *sample) { s.Values["m1"]["cpu_ms"] += s.Seconds }, ""},
		{"busy host", func(s *sample) {
			s.Values[wholeCluster]["write_ms"] += s.Seconds
			delete(s.Values[wholeCluster], "write_quiet")
		}, ""},
		{"missing quantity", func(s *sample) { delete(s.Values["m2"], "series") }, "only 0 samples"},
		{"too few writes", func(s *sample) { s.WrittenBytes /= 2 }, "wrote 60 of 120 bytes"},
		{"idle activity", func(s *sample) { s.Activities["lock"] = tally{} }, "never succeeded"},
		{"failing activity", func(s *sample) { s.Activities["lock"] = tally{50, 50, ""} }, "50 of 100"},
		{"stuck activity", func(s *sample) { s.Activities["lock"] = tally{500, 0, ""} }, "last third"},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := flatJournal()
			for i := range j.samples {
				c.change(&j.samples[i])
			}
			expectFailure(t, j, c.failure)
		})
	}
}

func TestOnlyABacklogEndsWithTheLoad(t *testing.T) {
	j := flatJournal()
	for i, s := range j.samples {
		s.Values["m1"]["sockets"] += float64(i)
	}
	const grows = "Open sockets of m1: grows"
	for idle, failure := range map[float64]string{100: "", 200: grows} {
		j.outcome.Idle = map[string]map[string]float64{"m1": {"sockets": idle}}
		expectFailure(t, j, failure)
	}
	j.outcome.Idle = map[string]map[string]float64{"m2": {"sockets": 100}}
	expectFailure(t, j, grows)
}

func TestWarmUpSamplesAreNotEnough(t *testing.T) {
	j := flatJournal()
	complete := hasEnoughSamples(j)
	j.samples = j.samples[:30]
	if early := hasEnoughSamples(j); !complete || early {
		t.Errorf("got %t for the whole run, and %t for 11 samples after the warm-up", complete, early)
	}
}

// shortJournal returns a run of the short form in which no quantity grows. It lasts for the given
// time, and megabytesAt returns the total of its writes at each moment.
func shortJournal(seconds float64, megabytesAt func(seconds float64) float64) *journal {
	form, j := shortForm(), flatJournal()
	j.plan = plan{Seconds: form.duration.Seconds(), WarmUpSeconds: form.warmUp.Seconds(),
		MustDetectFileLeak: form.mustDetectFileLeak}
	for i := range j.samples {
		s := &j.samples[i]
		s.Seconds = seconds * float64(i+1) / float64(len(j.samples))
		s.WrittenBytes = int64(1e6 * megabytesAt(s.Seconds))
	}
	return j
}

func TestShortRunMustWriteEnough(t *testing.T) {
	const tooLittle = "wrote too little"
	limit := shortForm().timeLimit.Seconds()
	for _, c := range []struct {
		name        string
		seconds     float64
		megabytesAt func(seconds float64) float64
		failure     string
	}{
		{"on schedule", 60, func(s float64) float64 { return 10 * s }, ""},
		{"no writes", 60, func(float64) float64 { return 0 }, tooLittle},
		{"slow host", 60, func(s float64) float64 { return 2.5 * s }, tooLittle},
		// A real member that never merged its files passed such a run.
		{"slow host, continued briefly", 104, func(s float64) float64 { return 2.5 * s }, tooLittle},
		{"slow host, continued", 220, func(s float64) float64 { return 2.5 * s }, ""},
		{"tenth of the rate", limit, func(s float64) float64 { return s }, ""},
		{"twentieth of the rate", limit, func(s float64) float64 { return s / 2 }, tooLittle},
		{"only in the warm-up", 60, func(s float64) float64 { return 40 * min(s, 15) }, tooLittle},
		{"only at the end", 60, func(s float64) float64 { return 120 * max(s-55, 0) }, tooLittle},
		{"after a stall", 120, func(s float64) float64 { return 10 * max(s-45, 0) }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := shortJournal(c.seconds, c.megabytesAt)
			expectFailure(t, j, c.failure)
			r := &run{settings: shortForm(), recorded: *j}
			if stops := r.goalsMet(j.last()); stops != (c.failure == "") {
				t.Errorf("goalsMet returns %t", stops)
			}
			if j.isLong() {
				t.Error("the run is judged like the full form")
			}
			j.outcome.Interrupted = true
			expectFailure(t, j, c.failure)
		})
	}
}

func TestCompactionRetainsEnoughHistory(t *testing.T) {
	const interval = 3 // The seconds between two compactions. Each second adds one revision.
	for megabytesPerSecond, want := range map[int64]int64{10: 12, 1: 51} {
		w := &workload{settings: shortForm()}
		for now := int64(1); now < 100; now += interval {
			revision := w.nextCompaction(mark{now, now * megabytesPerSecond * 1e6})
			if revision != max(now-want, 0) {
				t.Errorf("at %d MB/s, revision %d is compacted at revision %d",
					megabytesPerSecond, revision, now)
			}
		}
	}
}

func TestVerdictOnOutcome(t *testing.T) {
	j := flatJournal()
	j.samples = j.samples[:100]
	j.outcome.Interrupted = true
	expectFailure(t, j, "")
	j.outcome.Problems = []string{"m1 exited"}
	expectFailure(t, j, "m1 exited")
	j.outcome = nil
	expectFailure(t, j, "has not finished")
}

func TestJournalOfAKilledRunIsReadAndPlotted(t *testing.T) {
	want := flatJournal()
	want.outcome = nil
	records := []record{{Plan: &want.plan}}
	for _, s := range want.samples {
		records = append(records, record{Sample: &s})
	}
	var file bytes.Buffer
	for _, r := range records {
		if err := json.NewEncoder(&file).Encode(r); err != nil {
			t.Fatal(err)
		}
	}
	file.WriteString(`{"sample":{"seco`)
	path := filepath.Join(t.TempDir(), journalName)
	if err := os.WriteFile(path, file.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := readJournal(path)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("the journal differs from what was written; error: %v", err)
	}
	svg, err := drawPlot(got)
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range quantities {
		if !bytes.Contains(svg, []byte(q.title)) {
			t.Errorf("the plot lacks %q", q.title)
		}
	}
}
