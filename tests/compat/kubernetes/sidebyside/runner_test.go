package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// A fakeSuite passes every test that its fixture has no outcome for.
type fakeSuite struct {
	*fixture
	info  SuiteInfo
	tests []string
	err   error
	// mute makes Run return without results.
	mute bool
}

func (s *fakeSuite) Info() SuiteInfo { return s.info }

func (s *fakeSuite) Prepare(context.Context) ([]string, error) {
	s.builds++
	return s.tests, nil
}

func (s *fakeSuite) Run(_ context.Context, server Server, tests []string, _ string,
	record func(Result)) error {
	if s.err != nil || s.mute {
		return s.err
	}
	for _, test := range tests {
		attempt := test + "@" + server.Name
		s.ran = append(s.ran, attempt)
		result := Result{Test: test, Outcome: Passed}
		if attempt == s.stopAt {
			s.stop()
			result.Outcome = Failed
		} else if queue := s.outcomes[attempt]; len(queue) > 0 {
			result.Outcome, s.outcomes[attempt] = queue[0], queue[1:]
		}
		record(result)
	}
	return nil
}

// A fixture runs fake suites repeatedly in one directory. Attempts are written as TEST@SERVER.
type fixture struct {
	t        *testing.T
	dir      string
	selector selector
	again    bool
	selected string
	suites   []*fakeSuite
	outcomes map[string][]Outcome
	// stopAt is the attempt during which the run is stopped.
	stopAt string
	stop   context.CancelFunc
	ran    []string
	builds int
}

func newFixture(t *testing.T) *fixture {
	servers := map[string]Server{
		kvorum: {Name: kvorum, Version: "c1", Digest: "k1"},
		etcd:   {Name: etcd, Version: "3.7.4", Digest: "e1"},
	}
	return &fixture{t: t, dir: t.TempDir(), selector: selector{servers: servers}}
}

func (f *fixture) add(name string, priority int, tests ...string) *fakeSuite {
	info := SuiteInfo{Name: name, Priority: priority, BatchSize: 1}
	f.suites = append(f.suites, &fakeSuite{fixture: f, info: info, tests: tests})
	return f.suites[len(f.suites)-1]
}

func (f *fixture) read() (tracked []trackedSuite) {
	for _, suite := range f.suites {
		journal, err := readJournal(filepath.Join(f.dir, suite.info.Name), f.selector)
		if err != nil {
			f.t.Fatal(err)
		}
		tracked = append(tracked, trackedSuite{suite, journal})
	}
	return tracked
}

func (f *fixture) run() error {
	var ctx context.Context
	ctx, f.stop = context.WithCancel(f.t.Context())
	defer f.stop()
	f.ran, f.builds = nil, 0
	r := runner{servers: f.selector.servers, selected: regexp.MustCompile(f.selected), again: f.again,
		parallel: 1, progress: io.Discard}
	return r.run(ctx, f.read())
}

func (f *fixture) expectRun(attempts string) {
	f.t.Helper()
	if err := f.run(); err != nil {
		f.t.Fatal(err)
	}
	if !slices.Equal(f.ran, strings.Fields(attempts)) {
		f.t.Fatalf("ran %v, want %v", f.ran, attempts)
	}
}

// expectReport checks a report that is made from the files alone.
func (f *fixture) expectReport(succeeded bool, parts ...string) {
	f.t.Helper()
	report := newReport(f.read())
	var text strings.Builder
	report.print(&text, machineTime{})
	if report.succeeded() != succeeded {
		f.t.Errorf("success is %t:\n%s", !succeeded, &text)
	}
	for _, part := range parts {
		if !strings.Contains(text.String(), part) {
			f.t.Errorf("the report lacks %q:\n%s", part, &text)
		}
	}
}

func TestSuitesRunByPriorityAndTakeTurns(t *testing.T) {
	f := newFixture(t)
	f.add("late", 2, "C")
	f.add("a", 1, "A1", "A2")
	f.add("b", 1, "B")
	f.expectRun("A1@kvorum A1@etcd B@kvorum B@etcd A2@kvorum A2@etcd C@kvorum C@etcd")
}

func TestBatchRepeatsOnlyTheTestsThatDiffer(t *testing.T) {
	f := newFixture(t)
	f.add("s", 1, "Flaky", "Broken", "Shared", "Fine").info.BatchSize = 4
	f.outcomes = map[string][]Outcome{
		"Flaky@kvorum": {Failed}, "Broken@kvorum": {Failed, Failed, Failed},
		"Shared@kvorum": {Failed}, "Shared@etcd": {Failed},
	}
	f.expectRun(`Flaky@kvorum Broken@kvorum Shared@kvorum Fine@kvorum
		Flaky@etcd Broken@etcd Shared@etcd Fine@etcd Flaky@kvorum Broken@kvorum Broken@kvorum`)
	f.expectReport(false, "| s | 2 | 1 | 1 | 0 | 0 | 0 | 0 | 3 |", "2 passed, 1 failed, 3 retried",
		"s Flaky: kvorum failed, passed; etcd passed", "Attempts on kvorum c1: 7.")
	// A new run does not give a failed test more attempts, unless that is requested.
	f.expectRun("")
	f.again, f.selected = true, "Broken|Fine"
	f.expectRun("Broken@kvorum Broken@etcd")
	f.expectReport(true, "s Broken: kvorum passed; etcd passed; failures discarded by -again: 1")
}

func TestRunFailsIfNoTestPasses(t *testing.T) {
	f := newFixture(t)
	f.add("s", 1, "A")
	f.outcomes = map[string][]Outcome{"A@kvorum": {Failed}, "A@etcd": {Failed}}
	f.expectRun("A@kvorum A@etcd")
	f.expectReport(false, "| s | 0 | 1 | 0 |")
}

func TestStoppedRunResumesWithTheInterruptedAttempt(t *testing.T) {
	f := newFixture(t)
	f.add("s", 1, "A", "B", "C")
	f.stopAt = "B@etcd"
	f.expectRun("A@kvorum A@etcd B@kvorum B@etcd")
	f.expectReport(true, "| s | 1 | 0 | 0 | 0 | 0 | 0 | 2 | 0 |")
	f.stopAt = ""
	f.expectRun("B@etcd C@kvorum C@etcd")
	f.expectReport(true, "| s | 3 | 0 | 0 | 0 | 0 | 0 | 0 | 0 |")
	f.expectRun("")
	if f.builds != 0 {
		t.Error("a finished suite was built again")
	}
	f.add("new", 1, "D")
	f.expectReport(true, "Not built, and not counted above: new.")
}

func TestRunFailsWhileAFailureOnKvorumHasNoVerdict(t *testing.T) {
	f := newFixture(t)
	f.add("s", 1, "A", "B")
	f.outcomes, f.stopAt = map[string][]Outcome{"B@kvorum": {Failed}}, "B@etcd"
	f.expectRun("A@kvorum A@etcd B@kvorum B@etcd")
	f.expectReport(false, "Failed on kvorum and without a verdict: 1.")
	f.stopAt = ""
	f.expectRun("B@etcd B@kvorum")
	f.expectReport(true, "2 passed")
}

func TestRunResumesAfterATornJournalLine(t *testing.T) {
	f := newFixture(t)
	f.add("s", 1, "A")
	f.expectRun("A@kvorum A@etcd")
	path := f.read()[0].journal.path()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, int64(len(content)-5)); err != nil {
		t.Fatal(err)
	}
	f.expectRun("A@etcd")
	f.expectReport(true)

	if err := os.WriteFile(path, append([]byte("{}\n"), content...), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := readJournal(filepath.Dir(path), f.selector); err == nil {
		t.Error("a damaged line was accepted")
	}
}

func TestResultsBelongToOneBuildOfTheServer(t *testing.T) {
	f := newFixture(t)
	f.add("s", 1, "Fixed", "Fine")
	f.outcomes = map[string][]Outcome{"Fixed@kvorum": {Crashed}}
	f.expectRun("Fixed@kvorum Fixed@etcd Fine@kvorum Fine@etcd")
	f.selector.servers[kvorum] = Server{Name: kvorum, Version: "c2", Digest: "k2"}
	f.selector.acceptEarlier = true
	f.expectRun("Fixed@kvorum")
	f.expectReport(true, "2 passed", "Attempts on kvorum c1: 1.", "Attempts on kvorum c2: 1.")
	f.selector.acceptEarlier = false
	f.expectRun("Fine@kvorum")
}

func TestBrokenSuitesAreAbandonedAndOthersRun(t *testing.T) {
	f := newFixture(t)
	f.add("failing", 1, "A").err = errors.New("no namespaces")
	f.add("mute", 1, "B").mute = true
	f.add("empty", 1)
	f.add("locked", 1, "C")
	f.add("healthy", 1, "D")
	other := f.read()[3].journal
	if err := other.lock(); err != nil {
		t.Fatal(err)
	}
	defer other.close()
	err := f.run()
	for _, part := range []string{"failing: no namespaces", "mute: the suite reported no result",
		"empty: the suite has no tests", "locked: another run"} {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("the error lacks %q: %v", part, err)
		}
	}
	if !slices.Equal(f.ran, []string{"D@kvorum", "D@etcd"}) {
		t.Errorf("ran %v", f.ran)
	}
}

// A meetingSuite finishes a batch only while it runs on the other server too.
type meetingSuite struct {
	Suite
	meeting chan bool
}

func (s meetingSuite) Run(ctx context.Context, _ Server, tests []string, _ string,
	record func(Result)) error {
	select {
	case s.meeting <- true:
	case <-s.meeting:
	case <-ctx.Done():
	}
	for _, test := range tests {
		record(Result{Test: test, Outcome: Passed})
	}
	return nil
}

func TestPairedBatchRunsOnBothServersAtOnce(t *testing.T) {
	f := newFixture(t)
	f.add("s", 1, "A").info.Paired = true
	tracked := f.read()
	tracked[0].Suite = meetingSuite{tracked[0].Suite, make(chan bool)}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r := runner{servers: f.selector.servers, selected: regexp.MustCompile(""), parallel: 1,
		progress: io.Discard}
	if err := r.run(ctx, tracked); err != nil {
		t.Fatal(err)
	}
	f.expectReport(true, "| s | 1 | 0 | 0 | 0 | 0 | 0 | 0 | 0 |")
}
