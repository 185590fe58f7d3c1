package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Lines in the form in which the robustness suite prints them.
const (
	logPrefix = "    logger.go:146: 2026-01-01T00:00:00.000Z\t"
	validated = logPrefix + "INFO\tLinearization success\t{}\n" +
		logPrefix + "INFO\tWatch validation success\t{}\n" +
		logPrefix + "INFO\tSerializable validation success\t{}\n"
	progress = "    testing.go:25: Changing working directory to: /tmp/x\n" +
		"    network.go:75: Blackholing traffic from and to member \"m\"\n" +
		"    network.go:139: clusterRevision: 9, blackholedMemberRevision: 9, minEntriesToGuarantee: 20\n" +
		logPrefix + "INFO\tserver exited\t{\"name\": \"m\", \"code\": 137}\n"
	lowRate = "    traffic.go:178: Requiring minimal 100.000000 qps before failpoint injection " +
		"for test results to be reliable, got 61.500000 qps\n"
	searching    = logPrefix + "INFO\tValidating linearizable operations\t{}\n"
	hashMismatch = "    main_test.go:183: hash mismatch\n"
)

func transcriptOf(output string, passed bool) *transcript {
	t := &transcript{passed: passed}
	for line := range strings.Lines(output) {
		t.add(line)
	}
	return t
}

func TestOutcomeOfARobustnessRun(t *testing.T) {
	for _, c := range []struct {
		name, output string
		passed       bool
		want         outcome
	}{
		{"validated", progress + validated, true, outcomePass},
		{"no output", "", true, outcomeFail},
		{"no requests in the WAL", logPrefix + "INFO\tLinearization success\n", true, outcomeFail},
		{"unreadable WAL", logPrefix + "ERROR\tFailed to read WAL\t{}\n" + validated, true, outcomeFail},
		{"repaired WAL", logPrefix + "INFO\trepaired WAL\t{}\n" + validated, true, outcomeFail},
		{"crash", logPrefix + "INFO\tserver exited\t{\"code\": 139}\n" + validated, true, outcomeFail},
		{"unexplained failure", progress + validated, false, outcomeFail},
		{"low rate", progress + lowRate + validated, false, outcomeInconclusive},
		{"low rate and an error", lowRate + hashMismatch + validated, false, outcomeFail},
		{"low rate and an assertion", lowRate + "    downgrade.go:40: \n" + validated, false, outcomeFail},
		{"low rate and a panic", lowRate + validated + "panic: timeout\n", false, outcomeFail},
		{"low rate without validation", lowRate, false, outcomeFail},
		{"deleted file", "    main_test.go:110: open member/snap/1.snap: no such file or directory\n" +
			validated, false, outcomeInconclusive},
		{"abandoned search", searching, false, outcomeInconclusive},
		{"search timeout", searching + "    main_test.go:1: linearization: Timeout\n",
			false, outcomeInconclusive},
		{"abandoned search after an error", hashMismatch + searching, false, outcomeFail},
		{"illegal history", searching + logPrefix + "ERROR\tLinearization illegal\t{}\n", false, outcomeFail},
		{"leak check", "    testing.go:25: " + leakCheckMessage + "\n", true, outcomeInconclusive},
	} {
		if got, reason := transcriptOf(c.output, c.passed).judge(); got != c.want {
			t.Errorf("%s: got outcome %d (%s), want %d", c.name, got, reason, c.want)
		}
	}
}

func TestOnlyInconclusiveRobustnessRunsAreRetried(t *testing.T) {
	pass := transcriptOf(validated, true)
	slow := transcriptOf(lowRate+validated, false)
	fail := transcriptOf(hashMismatch+validated, false)
	for _, c := range []struct {
		name    string
		runs    []*transcript
		ok      bool
		reports int
	}{
		{"pass", []*transcript{pass}, true, 0},
		{"fail", []*transcript{fail}, false, 1},
		{"slow, then pass", []*transcript{slow, slow, pass}, true, 0},
		{"slow, then fail", []*transcript{slow, fail}, false, 1},
		{"always slow", []*transcript{slow, slow, slow}, false, 0},
	} {
		attempts := 0
		r := robustnessRunner{reports: t.TempDir(), counts: map[outcome]int{}}
		r.attempt = func(*testCase, string) (*transcript, error) {
			attempts++
			return c.runs[attempts-1], nil
		}
		if err := r.run(&testCase{pkg: robustness, name: "TestA/b"}); err != nil {
			t.Fatal(err)
		}
		logs, _ := filepath.Glob(filepath.Join(r.reports, "*", "output.log"))
		if ok := r.summary(); ok != c.ok || attempts != len(c.runs) || len(logs) != c.reports {
			t.Errorf("%s: got ok=%t after %d attempts, with reports %q", c.name, ok, attempts, logs)
		}
	}
}

// A newer release of etcd may add failpoints, and its own list of them is not exported.
func TestEveryFailpointOfEtcdHasACase(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	tests, err := moduleDir("go.etcd.io/etcd/tests/v3")
	if err != nil {
		t.Fatal(err)
	}
	ours, found := read("robustness/failpoints_test.go"), 0
	declaration := regexp.MustCompile(`(\w+) +Failpoint = `)
	files, _ := filepath.Glob(filepath.Join(tests, "robustness", "failpoint", "*.go"))
	for _, file := range files {
		for _, match := range declaration.FindAllStringSubmatch(read(file), -1) {
			found++
			if !strings.Contains(ours, "failpoint."+match[1]+",") {
				t.Errorf("TestEachFailpoint does not inject %s", match[1])
			}
		}
	}
	if found == 0 {
		t.Errorf("found no failpoints in %s", tests)
	}
}
