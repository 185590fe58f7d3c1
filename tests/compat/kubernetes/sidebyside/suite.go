package main

import "context"

// A Suite is a group of upstream tests. It has one row in the report.
type Suite interface {
	Info() SuiteInfo

	// Prepare builds or fetches what the tests need, and returns their names. The runner calls it
	// once in a process, before Run, and not at all if every test already has a verdict.
	Prepare(ctx context.Context) ([]string, error)

	// Run runs the tests on the server, and calls record as each test ends. It may leave any files
	// in the existing directory logs. When ctx is cancelled, Run stops its processes and returns;
	// results that arrive from then on are ignored.
	//
	// Run returns an error if the harness has failed, or if it finds that a server other than the
	// given one was used. The runner then abandons the suite, and exits with status 2 at the end.
	Run(ctx context.Context, server Server, tests []string, logs string, record func(Result)) error
}

// SuiteInfo tells the runner how to schedule a suite.
type SuiteInfo struct {
	// Name is a relative path, such as "apiserver/apply".
	Name string
	// Suites with a lower Priority run first. Suites with the same Priority take turns.
	Priority int
	// BatchSize is the largest number of tests in one call of Run. A batch runs on kvorum, then on
	// etcd, and then the tests whose results differ are repeated.
	BatchSize int
	// Paired runs the first attempts of a batch on both servers at the same time.
	Paired bool
	// Exclusive prevents any other batch from running at the same time as one of this suite.
	Exclusive bool
}

// An Outcome is how one attempt of a test ended on one server.
type Outcome string

const (
	// Passed means that the test passed, and that the suite saw it use the intended server.
	Passed Outcome = "passed"
	// Unused means that the test passed without a write to the server, which proves nothing.
	Unused  Outcome = "unused"
	Skipped Outcome = "skipped"
	Failed  Outcome = "failed"
	// Crashed means that the server exited during the test. No repeat excuses that for kvorum.
	Crashed Outcome = "crashed"
)

// A Result describes one attempt of a test on one server.
type Result struct {
	Test    string  `json:"test"`
	Outcome Outcome `json:"outcome"`
	Seconds float64 `json:"seconds"`
	// FailedSubtests lets the runner notice that a test fails differently on the two servers.
	FailedSubtests []string `json:"failedSubtests,omitempty"`
	// Writes is the number of revisions that the server committed during the test, if it is known.
	Writes int64 `json:"writes,omitempty"`
	// Log is the path of the test's output. A test that passed needs none.
	Log string `json:"log,omitempty"`
}
