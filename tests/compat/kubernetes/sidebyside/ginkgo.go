package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// ginkgoFocus returns the value of --focus that selects exactly the given tests of e2e.test.
func ginkgoFocus(tests []string) string {
	var quoted []string
	for _, test := range tests {
		quoted = append(quoted, regexp.QuoteMeta(test))
	}
	return "^Kubernetes e2e suite (?:" + strings.Join(quoted, "|") + ")$"
}

// A ginkgoSpec is the part of Ginkgo's JSON report that describes one test or one setup step.
type ginkgoSpec struct {
	ContainerHierarchyTexts    []string
	LeafNodeType, LeafNodeText string
	State                      string
	RunTime                    time.Duration
	NumAttempts                int
	Failure                    struct{ Message string }
	CapturedGinkgoWriterOutput string
	SpecEvents                 []struct{ Message string }
}

func (s ginkgoSpec) name() string {
	texts := append(slices.Clone(s.ContainerHierarchyTexts), s.LeafNodeText)
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), " ")
}

// outcome returns false if the test did not run to its end, as after a timeout of the whole batch.
func (s ginkgoSpec) outcome() (Outcome, bool) {
	switch s.State {
	case "passed":
		// The cluster has only one store, so a test that creates its namespace has written to it.
		for _, event := range s.SpecEvents {
			if strings.HasPrefix(event.Message, "Building a namespace api object") {
				return Passed, true
			}
		}
		return Unused, true
	case "failed", "panicked", "timedout":
		return Failed, true
	case "skipped":
		return Skipped, s.NumAttempts > 0
	}
	return "", false
}

// recordGinkgoReport records the results of the given tests, and writes the output of those that
// did not pass to files in dir. It returns an error if any of the tests has no result.
func recordGinkgoReport(report []byte, tests []string, dir string, record func(Result)) error {
	var suites []struct{ SpecReports []ginkgoSpec }
	if err := json.Unmarshal(report, &suites); err != nil {
		return err
	}
	missing := slices.Clone(tests)
	for _, suite := range suites {
		for i, spec := range suite.SpecReports {
			outcome, ended := spec.outcome()
			index := slices.Index(missing, spec.name())
			if spec.LeafNodeType != "It" || !ended || index < 0 {
				continue
			}
			missing = slices.Delete(missing, index, index+1)
			result := Result{Test: spec.name(), Outcome: outcome, Seconds: spec.RunTime.Seconds()}
			if outcome == Failed || outcome == Skipped {
				result.Log = filepath.Join(dir, fmt.Sprintf("test-%d.log", i))
				text := fmt.Sprintf("%s\n%s\n\n%s",
					result.Test, spec.Failure.Message, spec.CapturedGinkgoWriterOutput)
				if err := os.WriteFile(result.Log, []byte(text), 0o644); err != nil {
					return err
				}
			}
			record(result)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%d tests have no result, such as %q", len(missing), missing[0])
	}
	return nil
}
