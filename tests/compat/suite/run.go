package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// Kept of the output of a case that runs: its end is what is read when it fails.
const maxOutputLines = 400

// A test with all its subtests may take this long. Some take minutes; what waits in one has a timeout
// of its own, of ten to sixty seconds.
const testTimeout = 20 * time.Minute

// event is one line of what test2json prints.
type event struct {
	Action  string
	Test    string
	Output  string
	Elapsed float64 // seconds
}

func (e event) final() bool { return e.Action == "pass" || e.Action == "fail" || e.Action == "skip" }

// results are the last actions of tests and subtests by package and name.
type results map[*testPackage]map[string]string

// selection is the argument of -run, as `go test -run` takes it.
type selection struct {
	test *regexp.Regexp
	rest string // for the subtests, with its slash
}

func newSelection(pattern string) (selection, error) {
	first, rest, deeper := strings.Cut(pattern, "/")
	if deeper {
		rest = "/" + rest
	}
	test, err := regexp.Compile(first)
	return selection{test: test, rest: rest}, err
}

// runner runs tests and gathers what they report.
type runner struct {
	at     *place
	bin    map[programs]string // their directories
	only   selection
	report func(*testPackage, event, string) // called at the end of each test with its last output

	retryable map[string]string // the reasons in retries.txt, by test ID
	retries   int               // the number of tests that were retried

	mu         sync.Mutex
	found      results
	notStarted map[string]bool // the IDs of tests that etcd's leak check skipped, in whole or in part
	err        error
}

// runAll runs the cases that are not excluded, so many tests at a time, and then the retries.
func (r *runner) runAll(cases []*testCase, jobs int) (results, error) {
	r.found, r.notStarted = results{}, map[string]bool{}
	var beside, after [][]*testCase
	for start, end := 0, 0; start < len(cases); start = end {
		for end < len(cases) && sameTest(cases[start], cases[end]) {
			end++
		}
		of := cases[start:end]
		switch {
		case !r.wanted(of):
		case slices.Contains(of[0].needs, quiet):
			after = append(after, of)
		default:
			beside = append(beside, of)
		}
	}
	runTest := func(cases []*testCase) { r.runOrNote(cases) }
	each(jobs, beside, runTest)
	each(1, beside, r.retry)
	each(1, after, runTest)
	return r.found, r.err
}

func (r *runner) runOrNote(cases []*testCase, passed ...*testCase) {
	if err := r.run(cases, passed); err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.err = fmt.Errorf("%s/%s: %w", cases[0].pkg.name, topLevel(cases[0].name), err)
	}
}

func topLevel(name string) string {
	test, _, _ := strings.Cut(name, "/")
	return test
}

func sameTest(a, b *testCase) bool { return a.pkg == b.pkg && topLevel(a.name) == topLevel(b.name) }

// wanted returns whether there is something to run in the cases of one test.
func (r *runner) wanted(cases []*testCase) bool {
	for _, c := range cases {
		if c.reason() == "" && r.only.test.MatchString(topLevel(c.name)) {
			return true
		}
	}
	return false
}

// run runs those cases of one test that are not excluded and have not already passed.
func (r *runner) run(cases, passed []*testCase) error {
	pkg, test := cases[0].pkg, topLevel(cases[0].name)
	// Go's own timeout shows where the test hangs; the other is for one that does not heed it.
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout+time.Minute)
	defer cancel()
	cmd, done, err := r.at.command(ctx, pkg, r.bin[programsOf(cases)], "-test.timeout="+testTimeout.String(),
		"-test.skip="+skipPattern(cases, passed...), "-test.run="+exactly(test)+r.only.rest)
	if err != nil {
		return err
	}
	defer done()
	output := map[string][]string{}
	return run(cmd, func(e event) {
		if e.Action == "output" {
			lines := append(output[e.Test], e.Output)
			output[e.Test] = lines[max(0, len(lines)-maxOutputLines):]
		} else if e.final() {
			r.add(pkg, e, strings.Join(output[e.Test], ""))
			delete(output, e.Test)
		}
	})
}

// programsOf returns what the cases of one test run with.
func programsOf(cases []*testCase) programs {
	switch {
	case cases[0].pkg.utl:
		return withKvorumutl
	case slices.Contains(cases[0].needs, firstLags):
		return firstLeads
	case slices.Contains(cases[0].needs, lastLags):
		return lastLeads
	case slices.ContainsFunc(cases, (*testCase).passesFailpoints):
		return withFailpoints
	}
	return ordinary
}

func (r *runner) add(pkg *testPackage, e event, output string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.found[pkg] == nil {
		r.found[pkg] = map[string]string{}
	}
	// The whole process is of no interest: etcd's look for goroutines left over at its end is made for all
	// tests of a package at once, whose helpers have ended by then.
	if e.Test != "" {
		r.found[pkg][e.Test] = e.Action
	}
	if e.Action == "skip" && strings.Contains(output, leakCheckMessage) {
		r.notStarted[pkg.name+"/"+topLevel(e.Test)] = true
	}
	r.report(pkg, e, output)
}
