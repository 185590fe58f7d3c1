package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// columns lists the verdicts in the order of the table, with their headers.
var columns = []struct {
	verdict verdict
	header  string
}{
	{passesOnBoth, "pass on both"},
	{failsOnBoth, "fail on both"},
	{failsOnlyOnKvorum, "fail only on kvorum"},
	{failsOnlyOnEtcd, "fail only on etcd"},
	{usesNoStore, "pass without the store"},
	{skippedOnBoth, "skipped"},
	{undecided, "not run"},
}

// A tally counts the tests of one or more suites.
type tally struct {
	verdicts [usesNoStore + 1]int
	repeats  int
}

func (t *tally) add(v verdict, repeats int) {
	t.verdicts[v]++
	t.repeats += repeats
}

func (t tally) row(name string) string {
	cells := []string{name}
	for _, column := range columns {
		cells = append(cells, fmt.Sprint(t.verdicts[column.verdict]))
	}
	return tableRow(append(cells, fmt.Sprint(t.repeats)))
}

func tableRow(cells []string) string { return "| " + strings.Join(cells, " | ") + " |" }

// A report summarizes the journals.
type report struct {
	total tally
	rows  []string
	// notes describes every test that has failed, has been repeated or has been restarted.
	notes   []string
	unbuilt []string
	// suspects counts the tests that have failed on kvorum and have no verdict yet.
	suspects int
	// attempts counts the results by the server's name and version.
	attempts map[string]int
	// writes counts the revisions that the tests have committed, by the server's name.
	writes map[string]int64
}

func newReport(suites []trackedSuite) *report {
	r := &report{attempts: map[string]int{}, writes: map[string]int64{}}
	for _, suite := range suites {
		if suite.journal.tests() == nil {
			r.unbuilt = append(r.unbuilt, suite.Info().Name)
		} else {
			r.addSuite(suite.Info().Name, suite.journal)
		}
	}
	return r
}

func (r *report) addSuite(name string, j *journal) {
	var suite tally
	for _, test := range j.tests() {
		h := j.history(test)
		v, _ := h.judge()
		suite.add(v, h.repeats())
		r.total.add(v, h.repeats())
		if v == undecided && h.endsInFailure(kvorum) {
			r.suspects++
		}
		counted, restarts := j.counted(test)
		for _, e := range counted {
			r.attempts[e.Server.Name+" "+e.Server.Version]++
			r.writes[e.Server.Name] += e.Result.Writes
		}
		if note := describe(h, restarts); note != "" {
			r.notes = append(r.notes, fmt.Sprintf("%s %s: %s", name, test, note))
		}
	}
	r.rows = append(r.rows, suite.row(name))
}

// describe returns the outcomes and logs of a test, or "" if no attempt has failed or was repeated.
func describe(h history, restarts int) string {
	var parts, logs []string
	for _, server := range []string{kvorum, etcd} {
		var outcomes []string
		for _, result := range h[server] {
			outcomes = append(outcomes, string(result.Outcome))
			if result.Outcome == Failed || result.Outcome == Crashed {
				logs = append(logs, "\n    "+result.Log)
			}
		}
		if outcomes == nil {
			outcomes = []string{"not run"}
		}
		parts = append(parts, server+" "+strings.Join(outcomes, ", "))
	}
	if restarts > 0 {
		parts = append(parts, fmt.Sprint("failures discarded by -again: ", restarts))
	} else if logs == nil && h.repeats() == 0 {
		return ""
	}
	return strings.Join(parts, "; ") + strings.Join(logs, "")
}

func (r *report) print(w io.Writer, used machineTime) {
	headers := []string{"suite"}
	for _, column := range columns {
		headers = append(headers, column.header)
	}
	headers = append(headers, "repeats")
	fmt.Fprintln(w, tableRow(headers))
	fmt.Fprintln(w, "|---"+strings.Repeat("|--:", len(headers)-1)+"|")
	for _, row := range r.rows {
		fmt.Fprintln(w, row)
	}
	fmt.Fprintf(w, "%s\n\n", r.total.row("total"))
	for _, note := range r.notes {
		fmt.Fprintln(w, note)
	}
	if r.suspects > 0 {
		fmt.Fprintf(w, "Failed on kvorum and without a verdict: %d. Run this again.\n", r.suspects)
	}
	if r.unbuilt != nil {
		fmt.Fprintf(w, "Not built, and not counted above: %s.\n", strings.Join(r.unbuilt, ", "))
	}
	for _, server := range slices.Sorted(maps.Keys(r.attempts)) {
		fmt.Fprintf(w, "Attempts on %s: %d.\n", server, r.attempts[server])
	}
	fmt.Fprintf(w, "Revisions committed: %d on kvorum, %d on etcd.\n", r.writes[kvorum], r.writes[etcd])
	fmt.Fprintf(w, "Sum of all runs, with builds: %.0f minutes, %.0f CPU-minutes.\n",
		used.Seconds/60, used.CPUSeconds/60)
	// ./dev release-check reads this line.
	fmt.Fprintf(w, "%d passed, %d failed, %d retried\n",
		r.total.verdicts[passesOnBoth], r.total.verdicts[failsOnlyOnKvorum], r.total.repeats)
}

// succeeded reports whether etcd shares every failure. At least one test must have passed, because a
// broken harness fails all tests on both servers.
func (r *report) succeeded() bool {
	return r.total.verdicts[failsOnlyOnKvorum]+r.suspects == 0 && r.total.verdicts[passesOnBoth] > 0
}
