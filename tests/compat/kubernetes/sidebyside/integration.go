package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// testTimeout is Kubernetes' own limit for a whole package.
const testTimeout = 10 * time.Minute

// An integrationSuite is one package of Kubernetes' integration tests. Each test gets its own process
// and its own server, so that no test can affect another.
type integrationSuite struct {
	workspace Workspace
	list      packageList
	pkg       chosenPackage
	// Prepare sets these paths.
	program string
	source  sourceDirs
}

func integrationSuites(workspace Workspace) []Suite {
	list := mustParsePackageList(packageListText)
	var all []Suite
	for _, pkg := range list.chosen {
		all = append(all, &integrationSuite{workspace: workspace, list: list, pkg: pkg})
	}
	return all
}

func (s *integrationSuite) Info() SuiteInfo {
	return SuiteInfo{Name: s.pkg.name, Priority: s.pkg.priority, BatchSize: 1}
}

var testName = regexp.MustCompile(`(?m)^func (Test\w*)\(\w+ \*testing\.T\)`)

func (s *integrationSuite) Prepare(ctx context.Context) ([]string, error) {
	const format = `{{.Module.Dir}}{{"\n"}}{{.Dir}}` +
		`{{range .TestGoFiles}}{{"\n"}}{{.}}{{end}}{{range .XTestGoFiles}}{{"\n"}}{{.}}{{end}}`
	output, err := s.workspace.Go(ctx, "list", "-find", "-f", format, s.pkg.importPath())
	if err != nil {
		return nil, err
	}
	lines := strings.Split(output, "\n")
	api, err := s.workspace.Go(ctx, "list", "-find", "-f", "{{.Module.Dir}}", "k8s.io/api/core/v1")
	if err != nil {
		return nil, err
	}
	s.source = sourceDirs{module: lines[0], pkg: lines[1], api: api}
	tree := filepath.Join(s.source.module, "test/integration")
	if err := s.list.checkCovers(s.pkg.tree(), tree); err != nil {
		return nil, err
	}
	// -test.list would start an etcd, because the packages do that in TestMain.
	var tests []string
	for _, file := range lines[2:] {
		source, err := os.ReadFile(filepath.Join(s.source.pkg, file))
		if err != nil {
			return nil, err
		}
		for _, match := range testName.FindAllSubmatch(source, -1) {
			tests = append(tests, string(match[1]))
		}
	}
	s.list.sortTests(tests)
	s.program, err = s.workspace.BuildTest(ctx, s.pkg.importPath())
	return tests, err
}

func (s *integrationSuite) Run(ctx context.Context, server Server, tests []string, logs string,
	record func(Result)) error {
	for _, test := range tests {
		result, err := s.runTest(ctx, server, test, logs)
		if err != nil {
			return err
		}
		record(result)
	}
	return nil
}

func (s *integrationSuite) runTest(ctx context.Context, server Server,
	test, logs string) (Result, error) {
	temporary, err := os.MkdirTemp("", "k8s")
	if err != nil {
		return Result{}, err
	}
	defer os.RemoveAll(temporary)
	box := sandbox{server: server, scratch: filepath.Join(temporary, "s"),
		evidence: filepath.Join(temporary, "evidence"), source: s.source}
	if err := os.Mkdir(box.scratch, 0o755); err != nil {
		return Result{}, err
	}
	log, err := os.CreateTemp(logs, test+"."+server.Name+".*.log")
	if err != nil {
		return Result{}, err
	}
	defer log.Close()

	// The test program's own timeout does not cover its check for leaked goroutines.
	limited, cancel := context.WithTimeout(ctx, testTimeout+3*time.Minute)
	defer cancel()
	command := box.command(limited, s.program, "-test.run=^"+test+"$", "-test.v", "-test.short",
		"-test.timeout="+testTimeout.String())
	command.Stdout, command.Stderr = log, log
	start := time.Now()
	runErr := command.Run()
	seconds := time.Since(start).Round(time.Millisecond).Seconds()
	if ctx.Err() != nil {
		return Result{}, errors.Join(ctx.Err(), os.Remove(log.Name()))
	}
	if command.ProcessState == nil || command.ProcessState.ExitCode() == 2 {
		return Result{}, fmt.Errorf("the sandbox has failed (%w); see %s", runErr, log.Name())
	}

	output, err := os.ReadFile(log.Name())
	if err != nil {
		return Result{}, err
	}
	result := parseTestOutput(test, string(output), runErr == nil)
	result.Seconds = seconds
	found, err := readJSONFiles[evidence](box.evidence)
	if err != nil {
		return Result{}, err
	}
	if err := applyEvidence(&result, server.Name, found); err != nil {
		return Result{}, fmt.Errorf("%w; see %s", err, log.Name())
	}
	if result.Outcome == Passed {
		return result, os.Remove(log.Name())
	}
	result.Log = log.Name()
	return result, nil
}

var testEnd = regexp.MustCompile(`(?m)--- (PASS|FAIL|SKIP): (\S+) \(`)

// parseTestOutput reads the output of -test.v. A test passes only if its program has succeeded too.
func parseTestOutput(test, output string, succeeded bool) Result {
	result := Result{Test: test, Outcome: Failed}
	for _, match := range testEnd.FindAllStringSubmatch(output, -1) {
		switch status, name := match[1], match[2]; {
		case name == test && succeeded && status == "PASS":
			result.Outcome = Passed
		case name == test && succeeded && status == "SKIP":
			result.Outcome = Skipped
		case strings.HasPrefix(name, test+"/") && status == "FAIL":
			result.FailedSubtests = append(result.FailedSubtests, name)
		}
	}
	return result
}

// applyEvidence lets a test count as passed only if it has written to the intended server. It returns
// an error if another server has responded.
func applyEvidence(result *Result, server string, found []evidence) error {
	inspected := len(found) > 0
	for _, e := range found {
		switch {
		case e.Crashed:
			result.Outcome = Crashed
		case e.Server == "":
			inspected = false
		case e.Server != server:
			return fmt.Errorf("%s ran on %s instead of %s", result.Test, e.Server, server)
		}
		result.Writes += e.Writes
	}
	if result.Outcome == Passed && !inspected {
		result.Outcome = Failed
	} else if result.Outcome == Passed && result.Writes == 0 {
		result.Outcome = Unused
	}
	return nil
}
