package controlplane

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

var (
	full       = flag.Bool("full", false, "Run the tests that start a control plane.")
	nodesFlag  = flag.Int("nodes", 0, "Nodes of the fault runs (default: half of the calibrated size).")
	firstNodes = flag.Int("first-nodes", 80, "Nodes of the calibration's first step.")
)

func TestMain(m *testing.M) {
	if flag.Parse(); *full {
		peers.RunTests(func() int { return netns.Run(m) })
	}
	m.Run()
}

func requireFull(t *testing.T) {
	t.Helper()
	if !*full {
		t.Skip("./dev compat control-plane runs this test")
	}
}

func logDir(part string) string     { return buildPath("logs", part) }
func resultPath(part string) string { return buildPath(part + ".json") }

// discard removes an earlier result, so that it cannot stand in for a part that fails.
func discard(t *testing.T, part string) {
	peers.Must(t, os.RemoveAll(resultPath(part)))
}

func save(t *testing.T, part string, result any) {
	text, err := json.MarshalIndent(result, "", "  ")
	peers.Must(t, err)
	peers.Must(t, os.WriteFile(resultPath(part), text, 0o644))
}

func load[T any](t *testing.T, part string) T {
	var result T
	text, err := os.ReadFile(resultPath(part))
	if err != nil {
		t.Fatalf("the part %q has no result: %v", part, err)
	}
	peers.Must(t, json.Unmarshal(text, &result))
	return result
}

func TestCalibration(t *testing.T) {
	requireFull(t)
	if *nodesFlag != 0 {
		t.Skip("-nodes gives the size")
	}
	if *firstNodes < 2 {
		t.Fatal("-first-nodes must be at least 2")
	}
	discard(t, "calibration")
	var result calibration
	result.Host = measureHost(t, "etcd", func(t *testing.T) {
		result.Steps = startPlane(t, logDir("calibration")).calibrate(*firstNodes)
	})
	save(t, "calibration", result)
	if result.sustainedNodes() == 0 {
		t.Errorf("the host does not sustain the first step; lower -first-nodes\n%s", result.report())
	}
}

func TestFaultsOnEtcd(t *testing.T) {
	requireFull(t)
	testFaults(t, "etcd", peers.EtcdProgram, peers.Tool(t, "etcd"))
}

func TestFaultsOnKvorum(t *testing.T) {
	requireFull(t)
	testFaults(t, "kvorum", peers.KvorumProgram, peers.Kvorum(t))
}

func testFaults(t *testing.T, part string, store peers.Program, binary string) {
	discard(t, part)
	nodes := *nodesFlag
	if nodes == 0 {
		nodes = load[calibration](t, "calibration").sustainedNodes() / 2
	}
	if nodes < 1 {
		t.Fatalf("cannot run with %d nodes", nodes)
	}
	version, err := exec.Command(binary, "--version").Output()
	peers.Must(t, err)

	var result outcome
	host := measureHost(t, "schedule", func(t *testing.T) {
		result = startPlane(t, logDir(part)).runFaults(store, nodes)
	})
	result.Host, result.Version = host, strings.Join(strings.Fields(string(version)), " ")
	save(t, part, result)
}

func TestComparison(t *testing.T) {
	requireFull(t)
	etcd, kvorum := load[outcome](t, "etcd"), load[outcome](t, "kvorum")
	report := compare(etcd, kvorum)
	if *nodesFlag == 0 {
		report = load[calibration](t, "calibration").report() + "\n" + report
	}
	for _, failure := range judge(etcd, kvorum) {
		t.Error(failure)
		report += "\nFAILED: " + failure + "\n"
	}
	peers.Must(t, os.WriteFile(buildPath("report.md"), []byte(report), 0o644))
}
