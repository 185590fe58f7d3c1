package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParseRetriesRejectsInvalidLines(t *testing.T) {
	for _, line := range []string{
		"common/TestA", "common/TestX Reason.", "common/TestA/x Reason.", "other/TestA Reason.", "common Reason.",
	} {
		if _, err := parseRetries(line, newTestCases()); err == nil {
			t.Errorf("accepted %q", line)
		}
	}
	got, err := parseRetries("# comment\n\ncommon/TestA It sleeps.\ne2e/TestB Not in this run.\n", newTestCases())
	if err != nil || got["common/TestA"] != "It sleeps." {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := parseRetries(retryList, nil); err != nil {
		t.Error(err)
	}
}

// fakeRuns returns a place whose nth process reports the nth of the runs. A run is a list of results such
// as "fail:TestA/x". The action "leak" is a skip by etcd's leak check. The file "args" in the place
// records the arguments of the last process.
func fakeRuns(t *testing.T, runs []string) *place {
	dir := t.TempDir()
	files := map[string]string{"test2json": fmt.Sprintf(
		"#!/bin/sh\ncd '%s'\necho \"$@\" >args\nset -- events-*\ncat \"$1\" && rm \"$1\"\n", dir)}
	for i, results := range runs {
		events := ""
		for _, result := range strings.Fields(results) {
			action, test, _ := strings.Cut(result, ":")
			output := fmt.Sprintf("output of run %d\n", i+1)
			if action == "leak" {
				action, output = "skip", leakCheckMessage
			}
			events += fmt.Sprintf(`{"Action":"output","Test":%q,"Output":%q}{"Action":%q,"Test":%q}`,
				test, output, action, test)
		}
		files[fmt.Sprint("events-", i)] = events
	}
	if err := os.MkdirAll(filepath.Join(dir, "tree", "tests"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return &place{dir: dir}
}

func TestOnlyListedTestsAreRetried(t *testing.T) {
	const (
		passes      = "pass:TestA/x pass:TestA/y pass:TestA"
		yFails      = "pass:TestA/x fail:TestA/y fail:TestA"
		parentFails = "pass:TestA/x pass:TestA/y fail:TestA"
		yPasses     = "pass:TestA/y pass:TestA"
		onlyX       = "^TestA$/^x$"
	)
	for name, test := range map[string]struct {
		listed, ok bool
		runs       []string // All of them must be used.
		skip       string   // The value of -test.skip in the last run.
	}{
		"listed, passes":         {listed: true, runs: []string{passes}, ok: true},
		"listed, fails once":     {listed: true, runs: []string{yFails, yPasses}, skip: onlyX, ok: true},
		"listed, fails twice":    {listed: true, runs: []string{yFails, "fail:TestA/y fail:TestA"}, skip: onlyX},
		"listed, then no result": {listed: true, runs: []string{yFails, "pass:TestA"}, skip: onlyX},
		"listed, parent fails":   {listed: true, runs: []string{parentFails, passes}, ok: true},
		"unlisted, fails":        {runs: []string{yFails}},
		"unlisted, parent fails": {runs: []string{parentFails}},
		"unlisted, skips":        {runs: []string{"pass:TestA/x skip:TestA/y pass:TestA"}},
		"leak check":             {runs: []string{"leak:TestA", passes}, ok: true},
		"leak check and failure": {runs: []string{"leak:TestA/x fail:TestA/y fail:TestA"}},
	} {
		t.Run(name, func(t *testing.T) {
			var printed strings.Builder
			out = &printed
			defer func() { out = io.Discard }()
			cases := []*testCase{{pkg: pkg, name: "TestA/x", starts: true}, {pkg: pkg, name: "TestA/y", starts: true}}
			all, _ := newSelection("")
			r := runner{at: fakeRuns(t, test.runs), only: all, report: newPrinter(cases)}
			if test.listed {
				r.retryable = map[string]string{"common/TestA": "It sleeps."}
			}
			found, err := r.runAll(cases, 1)
			if err != nil {
				t.Fatal(err)
			}
			if ok := summary(cases, found, false, r.retries); ok != test.ok {
				t.Errorf("the run succeeded: %v\n%s", ok, &printed)
			}
			retries := len(test.runs) - 1
			if !strings.HasSuffix(printed.String(), fmt.Sprintf(" failed, %d retried\n", retries)) ||
				strings.Count(printed.String(), "--- RETRY: common/TestA (") != retries {
				t.Errorf("want %d retries:\n%s", retries, &printed)
			}
			if strings.Contains(test.runs[0], "fail:") && !strings.Contains(printed.String(), "output of run 1") {
				t.Errorf("the first failure is not shown:\n%s", &printed)
			}
			args, _ := os.ReadFile(filepath.Join(r.at.dir, "args"))
			if !strings.Contains(string(args), "-test.skip="+test.skip+" ") {
				t.Errorf("want -test.skip=%s in %s", test.skip, args)
			}
		})
	}
}
