package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"kvorum/tests/compat/peers"
)

// robustness is etcd's robustness suite. Each case sends traffic to a cluster, injects one fault, and
// validates the history against a model and the members' WALs. It runs only if it is named.
var robustness = &testPackage{name: "robustness", folder: "robustness"}

const (
	// The suite allows two minutes for a fault and five for the linearizability check.
	robustnessTimeout = 10 * time.Minute
	// The search for a linearization takes a few seconds, unless dozens of writes have
	// timed out together. It then needs gigabytes of memory, and is unlikely to finish.
	searchTimeout = time.Minute
	// How often an inconclusive case is started before it counts as skipped.
	robustnessAttempts = 3
)

// buildRobustness compiles etcd's main_test.go, unmodified, and the test in robustness/ as one package.
func buildRobustness(dir, binary string) error {
	tests, err := moduleDir("go.etcd.io/etcd/tests/v3")
	if err != nil {
		return err
	}
	source := filepath.Join(peers.SourceRoot(), "tests", "compat", "suite", "robustness")
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {
		filepath.Join(source, "main_test.go"): filepath.Join(tests, "robustness", "main_test.go"),
	}})
	if err != nil {
		return err
	}
	overlayPath := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(overlayPath, overlay, 0o600); err != nil {
		return err
	}
	// vet cannot read a file that exists only in the overlay.
	return compat("go", "test", "-c", "-vet=off", "-tags=e2e,robustness", "-overlay", overlayPath,
		"-o", binary, source).Run()
}

// probeAgain probes each case that started no server again, in its own process. Every robustness case
// starts one, unless the leak check skipped it or the previous case left its peer proxy listening.
func (p *place) probeAgain(bin string, cases []*testCase, attempts int) ([]*testCase, error) {
	var all []*testCase
	for _, c := range cases {
		if c.starts {
			all = append(all, c)
			continue
		}
		if attempts == 0 {
			return nil, fmt.Errorf("cannot list the scenarios: %s starts no server", c.id())
		}
		found, err := p.probe(bin, c.pkg, c.name)
		if err == nil {
			found, err = p.probeAgain(bin, found, attempts-1)
		}
		if err != nil {
			return nil, err
		}
		// If the leak check skipped this probe, the next one listed the whole top-level test.
		all = append(all, slices.DeleteFunc(found, func(other *testCase) bool {
			return !strings.HasPrefix(other.name+"/", c.name+"/")
		})...)
	}
	return all, nil
}

// robustnessBinaries returns a directory with the programs that the suite starts.
func robustnessBinaries(dir string) (string, error) {
	server, older := os.Getenv(failpointEnv), peers.ToolPath("etcd-3.6")
	var err error
	if server == "" {
		server, err = peers.KvorumPath()
	} else {
		older += "-gofail"
		err = compat("go", "-C", "peers/etcd36", "build", "-tags=gofail", "-o", older, ".").Run()
	}
	if err != nil {
		return "", err
	}
	bin := filepath.Join(dir, "bin")
	return bin, errors.Join(os.Mkdir(bin, 0o700), os.Symlink(server, filepath.Join(bin, "etcd")),
		os.Symlink(older, filepath.Join(bin, "etcd-last-release")), linkTools(bin))
}

// robustnessRunner runs cases one at a time, because the suite requires a minimum request rate.
type robustnessRunner struct {
	// attempt runs a case once.
	attempt func(c *testCase, reportDir string) (*transcript, error)
	reports string // The directory that keeps the reports of failed cases.

	counts  map[outcome]int
	retries int
}

// runRobustness runs the cases that are not excluded, and returns whether at least one passed and none
// failed.
func runRobustness(at *place, cases []*testCase, o options) (bool, error) {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return false, err
	}
	bin, err := robustnessBinaries(at.dir)
	if err != nil {
		return false, err
	}
	r := robustnessRunner{
		attempt: func(c *testCase, reportDir string) (*transcript, error) {
			return attemptScenario(at, bin, c, reportDir)
		},
		reports: filepath.Join(peers.SourceRoot(), "build", "robustness"),
		counts:  map[outcome]int{},
	}
	selected := slices.DeleteFunc(slices.Clone(cases), func(c *testCase) bool {
		return c.reason() != "" || !only.MatchString(c.name)
	})
	each(1, slices.Repeat(selected, max(o.count, 0)), func(c *testCase) {
		if err == nil {
			err = r.run(c)
		}
	})
	if err != nil {
		return false, err
	}
	printExcluded(cases)
	return r.summary(), nil
}

// attemptScenario runs one case in its own process, so that a panic affects no other case.
func attemptScenario(at *place, bin string, c *testCase, reportDir string) (*transcript, error) {
	ctx, cancel := context.WithTimeout(context.Background(), robustnessTimeout+time.Minute)
	defer cancel()
	cmd, done, err := at.command(ctx, c.pkg, bin, "-test.timeout="+robustnessTimeout.String(),
		"-test.run="+exactly(c.name))
	if err != nil {
		return nil, err
	}
	defer done()
	// EXPECT_DEBUG adds the server logs to the output.
	cmd.Env = append(cmd.Env, "RESULTS_DIR="+reportDir, "EXPECT_DEBUG=true")
	// Without a PID namespace, killing the test would leave its servers running.
	abandon := func() {
		if at.apart != nil {
			cancel()
		}
	}
	search := time.AfterFunc(searchTimeout, abandon)
	search.Stop()
	defer search.Stop()
	var t transcript
	err = run(cmd, func(e event) {
		t.add(e.Output)
		t.passed = t.passed || (e.Test == topLevel(c.name) && e.Action == "pass")
		switch {
		case strings.Contains(e.Output, searchBegins):
			search.Reset(searchTimeout)
		case !t.searching:
			search.Stop()
		}
	})
	if ctx.Err() == context.Canceled { // The last event may be incomplete.
		return &t, nil
	}
	return &t, err
}

// run runs a case, repeats it while it is inconclusive, and prints and counts its result.
func (r *robustnessRunner) run(c *testCase) error {
	if err := os.MkdirAll(r.reports, 0o755); err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		dir, err := os.MkdirTemp(r.reports, strings.ReplaceAll(c.name, "/", "_")+"-")
		if err != nil {
			return err
		}
		start := time.Now()
		t, err := r.attempt(c, dir)
		if err != nil {
			return fmt.Errorf("%s: %w", c.id(), err)
		}
		result, detail := t.judge()
		if result == outcomeFail || t.searching { // An undecided history may still be wrong.
			fmt.Fprintf(out, "suite: the full output and etcd's report are in %s\n", dir)
			err = os.WriteFile(filepath.Join(dir, "output.log"), t.output.Bytes(), 0o644)
		} else {
			err = os.RemoveAll(dir)
		}
		if err != nil {
			return err
		}
		switch {
		case result == outcomeFail:
			fmt.Fprintf(out, "%s\n--- FAIL: %s (%s)\n", detail, c.id(), t.fault())
		case result == outcomePass:
			fmt.Fprintf(out, "--- PASS: %s (%s, %.2fs)\n", c.id(), t.fault(), time.Since(start).Seconds())
		case attempt < robustnessAttempts:
			fmt.Fprintf(out, "--- RETRY: %s (%s)\n", c.id(), detail)
			r.retries++
			continue
		default:
			fmt.Fprintf(out, "--- SKIP: %s (%s)\n", c.id(), detail)
		}
		r.counts[result]++
		return nil
	}
}

// summary prints the totals, and returns whether at least one case passed and none failed.
func (r *robustnessRunner) summary() bool {
	passed, skipped, failed := r.counts[outcomePass], r.counts[outcomeInconclusive], r.counts[outcomeFail]
	ran := passed + skipped + failed
	if passed == 0 && failed == 0 {
		fmt.Fprintln(out, "--- FAIL: no case gave a result")
		failed++
	}
	fmt.Fprintf(out, "suite: %d run: %d passed, %d inconclusive, %d failed, %d retried\n",
		ran, passed, skipped, failed, r.retries)
	return failed == 0
}
