package accidents

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"kvorum/tests/compat/peers"
)

// This file runs the matrix of faults and clients. README.md describes it.

var (
	runMatrix = flag.Bool("matrix", false, "run the matrix of faults and clients")
	attempts  = flag.Int("attempts", 2, "number of runs in which a cell must be worse than etcd's to fail the matrix")
	reuse     = flag.String("reuse", "", "servers whose saved figures replace their first run: etcd, or etcd,kvorum")
)

// matrixDir holds the report, and the figures and server logs of each scenario's latest run.
var matrixDir = filepath.Join(peers.SourceRoot(), "build", "faults")

// scenario is a fault on a member in one role.
type scenario struct {
	fault
	role string
}

const asLeader, asFollower = "leader", "follower"

func (s scenario) String() string { return s.name + "_" + s.role }

func allScenarios() (scenarios []scenario) {
	for _, f := range matrixFaults {
		scenarios = append(scenarios, scenario{f, asLeader}, scenario{f, asFollower})
	}
	return scenarios
}

func TestFaults(t *testing.T) {
	if !*runMatrix {
		t.Skip("./dev compat faults runs the matrix")
	}
	if err := os.MkdirAll(matrixDir, 0o755); err != nil {
		t.Fatal(err)
	}
	scenarios := allScenarios()
	results := make([]*comparison, len(scenarios))
	var reporting sync.Mutex
	runTrials(t, len(scenarios), func(number int) {
		if number >= len(scenarios) {
			return
		}
		t.Run(scenarios[number].String(), func(t *testing.T) {
			result := runScenario(t, scenarios[number])
			for _, failure := range result.failures() {
				t.Error(failure)
			}
			// An interrupted run leaves a report of the scenarios that it has completed.
			reporting.Lock()
			defer reporting.Unlock()
			results[number] = result
			report := matrixReport(slices.DeleteFunc(slices.Clone(results), func(c *comparison) bool { return c == nil }))
			if err := os.WriteFile(filepath.Join(matrixDir, "report.md"), []byte(report), 0o644); err != nil {
				t.Error(err)
			}
		})
	})
}

// runScenario compares the servers. It repeats the comparison while a cell is worse without a reason,
// because an election or a busy host can delay either side once. It never repeats a safety violation.
func runScenario(t *testing.T, s scenario) *comparison {
	result := measureBoth(t, s, strings.Split(*reuse, ","))
	for attempt := 1; attempt < *attempts && result.count(worse) > 0 && len(result.violations) == 0; attempt++ {
		t.Logf("repeating the scenario: %s", strings.Join(result.failures(), "; "))
		earlier := result
		result = measureBoth(t, s, nil)
		result.confirmBy(earlier)
	}
	return result
}

// measureBoth runs both servers at the same time, so that the load of the host affects them alike.
func measureBoth(t *testing.T, s scenario, reused []string) *comparison {
	var etcd, kvorum *measurement
	var running sync.WaitGroup
	running.Go(func() { etcd = measureOrLoad(t, s, onEtcd, reused) })
	running.Go(func() { kvorum = measureOrLoad(t, s, onKvorum, reused) })
	running.Wait()
	return compare(s, kvorum, etcd)
}

// measureOrLoad returns nil if the run has failed, for example because its fault had no effect.
func measureOrLoad(t *testing.T, s scenario, server subject, reused []string) (result *measurement) {
	t.Run(string(server), func(t *testing.T) {
		path := filepath.Join(matrixDir, fmt.Sprint(s, "_", server, ".json"))
		if saved, err := os.ReadFile(path); err == nil && slices.Contains(reused, string(server)) {
			if err := json.Unmarshal(saved, &result); err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			return
		}
		mt := newMatrixTrial(t, s, server)
		result = mt.measure()
		saved, err := json.MarshalIndent(result, "", " ")
		mt.must(err)
		mt.must(os.WriteFile(path, saved, 0o644))
	})
	return result
}
