package main

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMain(m *testing.M) {
	out = io.Discard
	os.Exit(m.Run())
}

var pkg = packages[0]

func reasonsOf(cases []*testCase) map[string]string {
	reasons := map[string]string{}
	for _, c := range cases {
		reasons[c.name] = c.reason()
	}
	return reasons
}

func events(lines string) []event {
	var all []event
	decoder := json.NewDecoder(strings.NewReader(lines))
	for decoder.More() {
		var e event
		if err := decoder.Decode(&e); err != nil {
			panic(err)
		}
		all = append(all, e)
	}
	return all
}

func TestOnlyTestsWithoutSubtestsAreCases(t *testing.T) {
	got := leaves(events(`
{"Action":"run","Test":"TestA"}
{"Action":"fail","Test":"TestA/x/y"}
{"Action":"fail","Test":"TestA/x"}
{"Action":"skip","Test":"TestA/z"}
{"Action":"fail","Test":"TestA"}
{"Action":"pass","Test":"TestB"}
{"Action":"fail"}
`))
	if diff := cmp.Diff([]string{"TestA/x/y", "TestA/z", "TestB"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestHowServersAreStartedTellsWhatACaseNeeds(t *testing.T) {
	nothingIsMet(t)
	names := []string{"TestA/one:1", "TestA/one://1", "TestB", "TestC", "TestD", "TestE", "TestF", "TestG"}
	cases, err := newCases(pkg, names, strings.Join([]string{
		"etcd --name=TestAone1-test-0 --listen-client-urls=unix://localhost:1",
		"etcd --name=TestAone1-test-0 --listen-client-urls=unix://localhost:1",
		"etcd --name=TestB-test-0 --initial-cluster=a=http://h:1,b=http://h:2,c=http://h:3",
		"etcd-last-release --name=TestC-test-0 --initial-cluster=a=https://h:1,b=https://h:2",
		"etcd --name=TestD-test-0 --cert-file c.pem --initial-cluster=a=http://h:1",
		"gofail etcd --name=TestE-test-0 --initial-cluster=a=http://h:1",
		"paused etcd --name=TestG-test-0 --initial-cluster=a=http://h:1",
	}, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"TestA/one:1": "", "TestA/one://1": "", "TestB": "", "TestC": "tls", "TestD": "tls",
		"TestE": "failpoint", "TestF": "", "TestG": "paused",
	}
	if diff := cmp.Diff(want, reasonsOf(cases)); diff != "" {
		t.Error(diff)
	}
	for _, c := range cases {
		if c.starts != (c.name != "TestF") {
			t.Errorf("%s starts a server: %v", c.name, c.starts)
		}
	}
}

func TestAServerOfAnotherNameIsThatOfEveryCase(t *testing.T) {
	nothingIsMet(t)
	cases, err := newCases(pkg, []string{"TestA/x", "TestA/y"},
		"etcd --name=infra0 --cert-file c.pem\netcd --name=infra1 --cert-file d.pem\n")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"TestA/x": "tls", "TestA/y": "tls"}
	if diff := cmp.Diff(want, reasonsOf(cases)); diff != "" {
		t.Error(diff)
	}
}

func TestServersThatCannotBeToldApartHaveToBeAlike(t *testing.T) {
	_, err := newCases(pkg, []string{"TestA/one:1", "TestA/one://1"},
		"etcd --name=TestAone1-test-0 --x\netcd --name=TestAone1-test-0 --cert-file c.pem\n")
	if err == nil {
		t.Error("accepted")
	}
}

func newTestCases() []*testCase {
	return []*testCase{
		{pkg: pkg, name: "TestA/x", starts: true},
		{pkg: pkg, name: "TestA/y", starts: true, needs: []string{"tls"}},
		{pkg: pkg, name: "TestAB", starts: true}, {pkg: pkg, name: "TestC"},
	}
}

func TestTableTellsOfATestWithItsSubtests(t *testing.T) {
	nothingIsMet(t)
	cases := newTestCases()
	table := "# comment\n\nbbolt common/TestA\ntls common/TestC\nbbolt e2e/TestElsewhere\n"
	if err := addNeeds(cases, table); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"TestA/x": "bbolt", "TestA/y": "tls", "TestAB": "", "TestC": "tls"}
	if diff := cmp.Diff(want, reasonsOf(cases)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"tls", "bbolt"}, cases[1].needs); diff != "" {
		t.Error("what else is needed, once there is TLS:", diff)
	}
}

func TestTableIsHeldToTheList(t *testing.T) {
	for name, table := range map[string]string{
		"no such test":    "bbolt common/TestX",
		"no such package": "bbolt other/TestA",
		"known anyway":    "tls common/TestA/y",
		"part of a name":  "bbolt common/TestA/",
		"no need":         "flaky common/TestA",
		"said already":    "bbolt common/TestA\nbbolt common/TestA/x",
	} {
		if addNeeds(newTestCases(), table) == nil {
			t.Errorf("%s: accepted %q", name, table)
		}
	}
}

func TestSkipPatternLeavesOutNothingElse(t *testing.T) {
	nothingIsMet(t)
	pattern := skipPattern([]*testCase{
		{name: `TestA/Size:_1,_"http://a[:p]"`, needs: []string{"tls"}}, {name: "TestA/y"},
		{name: "TestB", needs: []string{"bbolt"}},
	})
	want := `^TestA$/^Size:_1,_"http:$/^$/^a\[:p\]"$|^TestB$`
	if pattern != want {
		t.Errorf("got  %s\nwant %s", pattern, want)
	}
	for _, element := range strings.FieldsFunc(pattern, func(r rune) bool { return r == '/' || r == '|' }) {
		if _, err := regexp.Compile(element); err != nil {
			t.Error(err)
		}
	}
}

func TestSummaryWantsAResultOfEveryCase(t *testing.T) {
	cases := []*testCase{
		{pkg: pkg, name: "TestA/x", starts: true}, {pkg: pkg, name: "TestB"},
		{pkg: pkg, name: "TestC", needs: []string{"bbolt"}},
	}
	type found = map[string]string
	for name, test := range map[string]struct {
		found found
		some  bool
		ok    bool
	}{
		"all passed":      {found: found{"TestA/x": "pass", "TestA": "pass", "TestB": "skip"}, ok: true},
		"one gave up":     {found: found{"TestA/x": "skip", "TestB": "skip"}},
		"one failed":      {found: found{"TestA/x": "pass", "TestB": "fail"}},
		"one did not run": {found: found{"TestA/x": "pass"}},
		"one of some":     {found: found{"TestA/x": "pass"}, some: true, ok: true},
		"part of a case":  {found: found{"TestA/x/y": "pass", "TestA/x": "pass", "TestB": "pass"}, ok: true},
		"on no list":      {found: found{"TestA/x": "pass", "TestA/y": "pass", "TestB": "pass"}},
		"nothing ran":     {some: true},
	} {
		if got := summary(cases, results{pkg: test.found}, test.some, 0); got != test.ok {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// nothingIsMet has every need exclude for the time of the test.
func nothingIsMet(t *testing.T) {
	before := slices.Clone(needs)
	t.Cleanup(func() { needs = before })
	for i := range needs {
		needs[i].met = false
	}
}

func TestWhatIsMetIsNoReason(t *testing.T) {
	nothingIsMet(t)
	c := &testCase{pkg: pkg, name: "TestA", needs: []string{"bbolt", "tls"}}
	for _, step := range []struct{ met, left string }{{"", "tls"}, {"tls", "bbolt"}, {"bbolt", ""}} {
		if meet(step.met); c.reason() != step.left {
			t.Errorf("excluded for %q once there is %q", c.reason(), step.met)
		}
	}
}

func TestSelectionOfSubtests(t *testing.T) {
	s, err := newSelection("Watch/NoTLS/x")
	if err != nil || !s.test.MatchString("TestWatchDelay") || s.test.MatchString("TestLease") ||
		s.rest != "/NoTLS/x" {
		t.Errorf("got %v %v", s, err)
	}
	if s, err := newSelection(""); err != nil || !s.test.MatchString("TestA") || s.rest != "" {
		t.Errorf("got %v %v for all", s, err)
	}
}

// A place's process reports events, has the files of etcd's tree beside it, and leaves nothing behind.
func TestPlaceRunsAProcess(t *testing.T) {
	dir := t.TempDir()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(filepath.Join(dir, "tree", "tests", "fixtures"), 0o700))
	must(os.WriteFile(filepath.Join(dir, "tree", "sample"), nil, 0o600))
	must(os.WriteFile(filepath.Join(dir, "common.test"), nil, 0o600))
	script := `#!/bin/sh
[ -d ../fixtures ] && [ -f ../../sample ] && [ -d "$TMPDIR" ] || exit 1
echo '{"Action":"pass","Test":"TestA"}'
exit 1
`
	must(os.WriteFile(filepath.Join(dir, "test2json"), []byte(script), 0o700))
	at := newPlace(dir)
	cmd, done, err := at.command(t.Context(), pkg, "bin")
	must(err)
	var got []event
	must(run(cmd, func(e event) { got = append(got, e) }))
	if diff := cmp.Diff([]event{{Action: "pass", Test: "TestA"}}, got); diff != "" {
		t.Error(diff)
	}
	done()
	if left, _ := filepath.Glob(filepath.Join(dir, "run-*")); len(left) > 0 {
		t.Error("left:", left)
	}
}

func TestAProcessWithoutEventsIsAnError(t *testing.T) {
	if run(exec.Command("sh", "-c", "echo oops; exit 2"), func(event) {}) == nil {
		t.Error("accepted")
	}
}
