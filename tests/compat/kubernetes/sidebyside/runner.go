package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
)

// A runner runs the tests that have no verdict yet.
type runner struct {
	servers map[string]Server
	// selected matches the names of the tests to run.
	selected *regexp.Regexp
	// again discards the results of the selected tests that have failed.
	again    bool
	parallel int
	progress io.Writer

	// Builds and the batches of exclusive suites hold exclusive for writing, and others for reading.
	exclusive sync.RWMutex
	mutex     sync.Mutex
	abandoned map[string]error // By the name of the suite.
}

// A trackedSuite is a suite with its results.
type trackedSuite struct {
	Suite
	journal *journal
}

type batch struct {
	suite trackedSuite
	tests []string
}

// run returns when every selected test has a verdict, or when ctx is cancelled. Its error lists the
// suites that could not be built or run; failed tests are not errors.
func (r *runner) run(ctx context.Context, suites []trackedSuite) error {
	r.abandoned = map[string]error{}
	batches := make(chan batch)
	var workers sync.WaitGroup
	for range r.parallel {
		workers.Go(func() {
			for b := range batches {
				r.abandonOnError(ctx, b.suite, r.runBatch(ctx, b))
			}
		})
	}
	byPriority := map[int][]trackedSuite{}
	for _, suite := range suites {
		defer suite.journal.close()
		byPriority[suite.Info().Priority] = append(byPriority[suite.Info().Priority], suite)
	}
	for _, priority := range slices.Sorted(maps.Keys(byPriority)) {
		r.takeTurns(ctx, byPriority[priority], batches)
	}
	close(batches)
	workers.Wait()
	return errors.Join(slices.Collect(maps.Values(r.abandoned))...)
}

// takeTurns sends one batch of each suite in turn, so that a short budget reaches all of them.
func (r *runner) takeTurns(ctx context.Context, suites []trackedSuite, batches chan<- batch) {
	pending := make([][]string, len(suites))
	for round, sent := 0, true; sent; round++ {
		sent = false
		for i, suite := range suites {
			if ctx.Err() != nil {
				return
			}
			if round == 0 {
				var err error
				pending[i], err = r.prepare(ctx, suite)
				r.abandonOnError(ctx, suite, err)
			}
			if size := min(suite.Info().BatchSize, len(pending[i])); size > 0 {
				batches <- batch{suite, pending[i][:size]}
				pending[i], sent = pending[i][size:], true
			}
		}
	}
}

// prepare returns the tests to run. It builds the suite only if there may be any.
func (r *runner) prepare(ctx context.Context, suite trackedSuite) ([]string, error) {
	if err := suite.journal.lock(); err != nil {
		return nil, err
	}
	if r.again {
		if err := r.restartFailures(suite.journal); err != nil {
			return nil, err
		}
	}
	known := suite.journal.tests()
	if known != nil && r.pending(suite.journal) == nil {
		return nil, nil
	}
	fmt.Fprintf(r.progress, "building %s\n", suite.Info().Name)
	// A build uses every CPU, and some tests allow an API server only 10 s to start.
	r.exclusive.Lock()
	tests, err := suite.Prepare(ctx)
	r.exclusive.Unlock()
	if err != nil {
		return nil, err
	}
	if len(tests) == 0 {
		return nil, errors.New("the suite has no tests")
	}
	if !slices.Equal(tests, known) {
		if err := suite.journal.add(entry{Tests: tests}); err != nil {
			return nil, err
		}
	}
	return r.pending(suite.journal), nil
}

func (r *runner) restartFailures(j *journal) error {
	for _, test := range j.tests() {
		v, _ := j.history(test).judge()
		failed := v == failsOnBoth || v == failsOnlyOnKvorum || v == failsOnlyOnEtcd
		if failed && r.selected.MatchString(test) {
			if err := j.add(entry{Restart: test}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *runner) pending(j *journal) (tests []string) {
	for _, test := range j.tests() {
		if v, _ := j.history(test).judge(); v == undecided && r.selected.MatchString(test) {
			tests = append(tests, test)
		}
	}
	return tests
}

// runBatch alternates between the servers until each test of the batch has a verdict.
func (r *runner) runBatch(ctx context.Context, b batch) error {
	lock := r.exclusive.RLocker()
	if b.suite.Info().Exclusive {
		lock = &r.exclusive
	}
	lock.Lock()
	defer lock.Unlock()
	if b.suite.Info().Paired {
		if err := r.runFirstAttempts(ctx, b); err != nil {
			return err
		}
	}
	for ran := true; ran; {
		ran = false
		for _, server := range []string{kvorum, etcd} {
			tests := slices.DeleteFunc(slices.Clone(b.tests), func(test string) bool {
				_, next := b.suite.journal.history(test).judge()
				return next != server
			})
			if len(tests) == 0 || ctx.Err() != nil || r.isAbandoned(b.suite) {
				continue
			}
			if err := r.runOn(ctx, r.servers[server], batch{b.suite, tests}); err != nil {
				return err
			}
			ran = true
		}
	}
	return nil
}

// runFirstAttempts runs the tests that have no result on a server, on both servers at once.
func (r *runner) runFirstAttempts(ctx context.Context, b batch) error {
	var errs [2]error
	var runs sync.WaitGroup
	for i, server := range []string{kvorum, etcd} {
		tests := slices.DeleteFunc(slices.Clone(b.tests), func(test string) bool {
			return len(b.suite.journal.history(test)[server]) > 0
		})
		if len(tests) > 0 && ctx.Err() == nil && !r.isAbandoned(b.suite) {
			runs.Go(func() { errs[i] = r.runOn(ctx, r.servers[server], batch{b.suite, tests}) })
		}
	}
	runs.Wait()
	return errors.Join(errs[:]...)
}

func (r *runner) runOn(ctx context.Context, server Server, b batch) error {
	logs := filepath.Join(b.suite.journal.dir, "logs")
	if err := os.MkdirAll(logs, 0o755); err != nil {
		return err
	}
	missing := slices.Clone(b.tests)
	var journalErr error
	err := b.suite.Run(ctx, server, b.tests, logs, func(result Result) {
		r.mutex.Lock()
		defer r.mutex.Unlock()
		i := slices.Index(missing, result.Test)
		// A test that was stopped has not failed.
		if ctx.Err() != nil || i < 0 {
			return
		}
		missing = slices.Delete(missing, i, i+1)
		added := b.suite.journal.add(entry{Server: &server, Result: &result})
		journalErr = errors.Join(journalErr, added)
		fmt.Fprintf(r.progress, "%-7s %-6s %4.0f s  %s %s\n",
			result.Outcome, server.Name, result.Seconds, b.suite.Info().Name, result.Test)
	})
	// Without any progress, runBatch would never end.
	if err == nil && len(missing) == len(b.tests) {
		err = fmt.Errorf("the suite reported no result for %q on %s", missing[0], server.Name)
	}
	return errors.Join(err, journalErr)
}

// abandonOnError stops running the suite, unless err is nil or may result from the end of the run.
func (r *runner) abandonOnError(ctx context.Context, suite Suite, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	name := suite.Info().Name
	fmt.Fprintf(r.progress, "abandoning %s: %v\n", name, err)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.abandoned[name] = fmt.Errorf("%s: %w", name, err)
}

func (r *runner) isAbandoned(suite Suite) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.abandoned[suite.Info().Name] != nil
}
