package main

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func TestConformanceTestsAreGroupedAndOmitted(t *testing.T) {
	listed := []byte(`
- {testname: A, codename: "[sig-apps] Job runs"}
- {testname: B, codename: "[sig-apps] Job needs two nodes"}
- {testname: C, codename: "[sig-cli] Kubectl runs"}`)
	got, err := selectConformanceTests(listed, []byte("[{reason: One node., tests: [two nodes]}]"))
	want := map[string][]string{"apps": {"[sig-apps] Job runs"}, "other": {"[sig-cli] Kubectl runs"}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, omitted := range []string{
		"[{reason: Stale., tests: [three nodes]}]",
		"[{tests: [two nodes]}]",
		"[{reason: Misspelled., test: [two nodes]}]",
	} {
		if _, err := selectConformanceTests(listed, []byte(omitted)); err == nil {
			t.Errorf("%s was accepted", omitted)
		}
	}
}

func TestGinkgoFocusMatchesWholeNames(t *testing.T) {
	focus := regexp.MustCompile(ginkgoFocus([]string{"[sig-a] runs (>1)", "stops"}))
	for name, want := range map[string]bool{
		"[sig-a] runs (>1)": true, "stops": true, "stops twice": false, "never stops": false,
	} {
		if focus.MatchString("Kubernetes e2e suite "+name) != want {
			t.Errorf("the match of %q is %t", name, !want)
		}
	}
}

const ginkgoReport = `[{"SpecReports": [
{"LeafNodeType": "SynchronizedBeforeSuite", "State": "passed"},
{"LeafNodeType": "It", "ContainerHierarchyTexts": ["Job", ""], "LeafNodeText": "passes",
 "State": "passed", "SpecEvents": [{"Message": "Building a namespace api object, basename job"}]},
{"LeafNodeType": "It", "LeafNodeText": "only reads", "State": "passed"},
{"LeafNodeType": "It", "LeafNodeText": "fails", "State": "failed",
 "Failure": {"Message": "no pod"}},
{"LeafNodeType": "It", "LeafNodeText": "skips itself", "State": "skipped", "NumAttempts": 1},
{"LeafNodeType": "It", "LeafNodeText": "never starts", "State": "skipped"},
{"LeafNodeType": "It", "LeafNodeText": "is interrupted", "State": "interrupted", "NumAttempts": 1}
]}]`

func TestGinkgoReportGivesEachOutcome(t *testing.T) {
	want := map[string]Outcome{
		"Job passes": Passed, "only reads": Unused, "fails": Failed, "skips itself": Skipped,
	}
	var tests []string
	for test := range want {
		tests = append(tests, test)
	}
	got, logs := map[string]Outcome{}, map[string]string{}
	err := recordGinkgoReport([]byte(ginkgoReport), tests, t.TempDir(), func(result Result) {
		got[result.Test], logs[result.Test] = result.Outcome, result.Log
	})
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	if log, err := os.ReadFile(logs["fails"]); !strings.Contains(string(log), "no pod") {
		t.Errorf("the log is %q, %v", log, err)
	}
}

func TestGinkgoReportWithoutAResultIsAnError(t *testing.T) {
	for _, test := range []string{"never starts", "is interrupted", "is unknown"} {
		err := recordGinkgoReport([]byte(ginkgoReport), []string{test}, t.TempDir(),
			func(result Result) { t.Errorf("recorded %+v", result) })
		if err == nil {
			t.Errorf("no error for a test that %s", test)
		}
	}
}

// runWithFakeCluster runs one test with a shell command in place of with-cluster.
func runWithFakeCluster(t *testing.T, command string) (results []Result, err error) {
	root := t.TempDir()
	scripts := filepath.Join(root, conformanceScripts)
	if err := os.MkdirAll(scripts, 0o755); err != nil {
		t.Fatal(err)
	}
	script := []byte("#!/bin/sh\ncd \"$5\"\n" + command)
	if err := os.WriteFile(filepath.Join(scripts, "with-cluster"), script, 0o755); err != nil {
		t.Fatal(err)
	}
	suite := conformanceSuites(Workspace{Root: root, Dir: root})[0]
	err = suite.Run(t.Context(), Server{Name: kvorum}, []string{"Job passes"}, root,
		func(result Result) { results = append(results, result) })
	return results, err
}

func TestConformanceBatchDistinguishesItsFailures(t *testing.T) {
	writeReport := "echo '" + ginkgoReport + "' >report.json; "
	for command, want := range map[string]Outcome{
		writeReport + "exit 1":             Passed,
		writeReport + "touch store-exited": Crashed,
	} {
		results, err := runWithFakeCluster(t, command)
		if err != nil || len(results) != 1 || results[0].Outcome != want {
			t.Errorf("got %+v, %v; want %s", results, err, want)
		}
	}
	if results, err := runWithFakeCluster(t, "exit 1"); err == nil || results != nil {
		t.Errorf("a cluster that did not start gave %+v, %v", results, err)
	}
}
