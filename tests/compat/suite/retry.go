package main

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
)

// retryList names the tests that may be retried, each with its reason.
//
//go:embed retries.txt
var retryList string

// etcd's test framework skips a test with this message, before the test starts a server, unless it sees
// within 10 ms that its own process has no other goroutines. That can happen to any test and says
// nothing about the server, so such a test is retried even if it is not listed.
const leakCheckMessage = "Found leaked goroutined BEFORE test"

// parseRetries returns the reasons in the list, by "<package>/<test>". It rejects a line without a reason,
// and one that names no test. Lines of packages that have no cases in this run are not checked for that.
func parseRetries(list string, cases []*testCase) (map[string]string, error) {
	known := map[string]bool{}
	for _, c := range cases {
		known[c.pkg.name], known[c.testID()] = true, true
	}
	reasons := map[string]string{}
	for line := range strings.Lines(list) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		id, reason, _ := strings.Cut(line, " ")
		pkg, test, _ := strings.Cut(id, "/")
		if reason == "" {
			return nil, fmt.Errorf("retries.txt: %s has no reason", id)
		}
		if !isPackage(pkg) || test == "" || (known[pkg] && !known[id]) {
			return nil, fmt.Errorf("retries.txt: %s is not a top-level test", id)
		}
		reasons[id] = reason
	}
	return reasons, nil
}

// testID returns "<package>/<test>" for the top-level test of the case.
func (c *testCase) testID() string { return c.pkg.name + "/" + topLevel(c.name) }

// retryReason returns why the test with these cases is retried, or "" if its first result counts.
func (r *runner) retryReason(cases []*testCase) string {
	first := cases[0]
	if r.found[first.pkg][topLevel(first.name)] == "fail" {
		return r.retryable[first.testID()]
	}
	if r.notStarted[first.testID()] {
		return "etcd's goroutine leak check skipped it before it started."
	}
	return ""
}

// retry runs a test again if it is eligible. Cases that have passed keep their result and are not
// repeated. The output of the first run has already been printed.
func (r *runner) retry(cases []*testCase) {
	reason := r.retryReason(cases)
	if reason == "" {
		return
	}
	fmt.Fprintf(out, "--- RETRY: %s (%s)\n", cases[0].testID(), reason)
	r.retries++
	found := r.found[cases[0].pkg]
	var passed []*testCase
	repeatsACase := false
	for _, c := range cases {
		if found[c.name] == "pass" {
			passed = append(passed, c)
		} else if c.reason() == "" {
			repeatsACase = true
		}
	}
	if !repeatsACase { // Only a parent failed, so any case may be the cause.
		passed = nil
	}
	for name := range found {
		kept := slices.ContainsFunc(passed, func(c *testCase) bool { return c.name == name })
		if topLevel(name) == topLevel(cases[0].name) && !kept {
			delete(found, name)
		}
	}
	r.runOrNote(cases, passed...)
}
