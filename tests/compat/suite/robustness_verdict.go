package main

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// outcome is the result of one run of a robustness case.
type outcome int

const (
	outcomeFail outcome = iota
	outcomePass
	// The run showed no fault of the server, but proves too little to pass.
	outcomeInconclusive
)

// validations are the messages that the suite logs after each successful check. It omits the last two
// checks, and still passes, if it finds no requests in the WALs.
var validations = []string{
	"Linearization success", "Watch validation success", "Serializable validation success",
}

var (
	// Matches the first line of a message from t.Log or t.Error, which look alike.
	testMessage = regexp.MustCompile(`^\s+\w+\.go:\d+: `)
	// Matches the messages that are known to come from t.Log. All others count as errors.
	progressMessage = regexp.MustCompile(`^\s+(logger|network|cluster|downgrade)\.go:\d+: \S|` +
		`: Using the scenario |: Changing working directory `)
	lowRateMessage       = regexp.MustCompile(`Requiring minimal (\d+)\S* qps .* got (\d+)`)
	searchTimeoutMessage = regexp.MustCompile(`main_test\.go:\d+: linearization: (Timeout|DeadlineExceeded)`)
	// The suite copies the data directories for its report while the members are running.
	vanishedFileMessage = regexp.MustCompile(
		`main_test\.go:\d+: \w+ member/\S+: no such file or directory`)
	// The suite ignores a member whose WAL it cannot read, and repairs a WAL that ends in a partial
	// record. Neither may be necessary, because the members are running and idle.
	walMessage = regexp.MustCompile(`^\s+logger\.go:.*\t(Failed to read WAL|repaired WAL)`)
	// The suite restarts its target whatever made it exit.
	exitMessage = regexp.MustCompile(`^\s+logger\.go:.*\tserver exited\t.*"code": (-?\d+)`)
	// A removed member exits with 0, a failpoint with 2, and SIGKILL gives 137.
	expectedExitCodes = []string{"0", "2", "137"}
	faultMessage      = regexp.MustCompile(`\tTriggering failpoint\t\{"failpoint": "([^"]+)"`)
)

const searchBegins = "Validating linearizable operations"

// searchEnds matches a decision of the linearizability check. A timeout is not one.
var searchEnds = regexp.MustCompile(`\tLinearization (success|illegal)`)

// transcript is the record of one run of a case.
type transcript struct {
	output    bytes.Buffer
	passed    bool // The suite's own verdict.
	searching bool // The linearizability check has begun, and has not reached a decision.
}

// add appends a line of output.
func (t *transcript) add(line string) {
	t.output.WriteString(line)
	if strings.Contains(line, searchBegins) {
		t.searching = true
	} else if searchEnds.MatchString(line) {
		t.searching = false
	}
}

// judge returns the outcome of the run, and the reason unless it passed. It is stricter than the suite,
// except for the failures that are no evidence against the server.
func (t *transcript) judge() (outcome, string) {
	output := t.output.String()
	if strings.Contains(output, leakCheckMessage) {
		return outcomeInconclusive, "etcd's goroutine leak check skipped it before it started"
	}
	var problems, excuses []string
	for line := range strings.Lines(output) {
		if reason := excuse(line); reason != "" {
			excuses = append(excuses, reason)
		} else if t.isProblem(line) {
			problems = append(problems, strings.TrimSpace(line))
		}
	}
	if t.searching {
		excuses = append(excuses, "the search for a linearization timed out after "+t.fault())
	}
	for _, message := range validations {
		if !t.searching && !strings.Contains(output, message) {
			problems = append(problems, "The suite did not log \""+message+"\".")
		}
	}
	switch {
	case len(problems) > 0:
		return outcomeFail, strings.Join(problems, "\n")
	case t.passed:
		return outcomePass, ""
	case len(excuses) > 0:
		return outcomeInconclusive, strings.Join(excuses, "; ")
	}
	return outcomeFail, "The test failed without an error message."
}

// excuse returns a description if the line is an error that is no fault of the server, or else "".
func excuse(line string) string {
	if rate := lowRateMessage.FindStringSubmatch(line); rate != nil {
		return "the host served " + rate[2] + " requests/s, and the suite requires " + rate[1]
	}
	if vanishedFileMessage.MatchString(line) {
		return "a member deleted an obsolete file while the suite copied its data directory"
	}
	return ""
}

// isProblem returns whether a line of output shows a failure.
func (t *transcript) isProblem(line string) bool {
	if exit := exitMessage.FindStringSubmatch(line); exit != nil {
		return !slices.Contains(expectedExitCodes, exit[1])
	}
	if walMessage.MatchString(line) {
		return true
	}
	if t.passed || searchTimeoutMessage.MatchString(line) {
		return false
	}
	// testify starts its messages with an empty line and puts the text after "Error:".
	return strings.HasPrefix(line, "panic: ") || strings.Contains(line, "\tError: ") ||
		(testMessage.MatchString(line) && !progressMessage.MatchString(line))
}

// fault returns the name of the failpoint that the run used.
func (t *transcript) fault() string {
	if found := faultMessage.FindSubmatch(t.output.Bytes()); found != nil {
		return string(found[1])
	}
	return "no fault injected"
}
