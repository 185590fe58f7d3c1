package main

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kvorum/tests/compat/bench/k8sobjects"
	"kvorum/tests/compat/peers"
)

var tinySizes = Sizes{
	OneClient: 50, ManyClients: 400, Clients: 20, Conns: 4,
	Keys: 1000, ValueBytes: 512, Lists: 3, Superseded: 500,
	PutRate: 200, Window: 300 * time.Millisecond,
	Rest:   time.Millisecond,
	Faults: 1, Fraction: 100,
	DeployedPods: 120, DeployedRate: 40, DeployedWindow: 400 * time.Millisecond,
	ListedPods: 600, ListedEvents: 1200, ListWindow: time.Millisecond,
	LargeBytes: 5e6, LargeNodes: 300, LargeWindow: 400 * time.Millisecond,
}

// The metrics that every workload has to measure, whatever their values.
var expected = map[string][]Metric{
	"list":            {P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth},
	"compaction":      {OpsPerSecond, P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth, Took, Pause},
	"defragmentation": {OpsPerSecond, P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth, Took, Pause},
	"restart":         {CPUPerOp, PeakMemory, Took},
	"failover-kill":   {P50, Slowest, FailedRequests},
	"failover-freeze": {P50, Slowest, FailedRequests},
	"failover-links":  {P50, Slowest, FailedRequests},

	"deletion-40k":   {Took, CPUTime, CanceledWatches, WatchSlowest, Pause},
	"deletion-400k":  {Took, CPUTime, CanceledWatches, WatchSlowest, Pause},
	"snap-db-update": {Logical, Written, WriteAmplification, Rewrites},
	"snap-db-idle":   {Written, Rewrites},

	"deployed-create":   {OpsPerSecond, P99, CPUPerOp},
	"deployed-update":   {OpsPerSecond, P99, CPUPerOp, WatchP99, Anonymous},
	"deployed-catch-up": {P99, WatchP99, Took, Sent},

	"apiserver-start-load":      {Took, Logical},
	"apiserver-start-running":   {Ready, Took, CPUTime, Anonymous},
	"apiserver-start-restarted": {Ready, Took, CPUTime, Anonymous},

	"large-fill":         {OpsPerSecond, P99, CPUPerOp, Took, Logical, Disk, DiskShare, LeaderChanges},
	"large-traffic":      {OpsPerSecond, P99, CPUPerOp, WatchP99, Anonymous, LeaderChanges},
	"large-list":         expectedDuringTraffic,
	"large-restart":      expectedDuringTraffic,
	"large-crash":        expectedDuringTraffic,
	"large-replace":      append([]Metric{Sent}, expectedDuringTraffic...),
	"large-backup":       append([]Metric{Backup}, expectedDuringTraffic...),
	"large-restore":      {Took},
	"large-recompaction": {Took, P99, WatchP99, ExtraCPU, LeaderChanges},
	"large-compaction":   {OpsPerSecond, Took, LeaderChanges},

	"watch-delay": {WatchP50, WatchP99, StreamSpread},
}

var expectedOfLists = []Metric{CPUPerOp, Took, Anonymous, Database}

var expectedDuringTraffic = []Metric{P99, WatchP99, Took, LeaderChanges}

var expectedOfCalls = []Metric{OpsPerSecond, P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth}

// smokePort stays below the ports of the tests in the other packages, which may run meanwhile.
func smokePort() int { return 20000 + 8*rand.IntN(47) }

func TestMain(m *testing.M) {
	runIfChildProcess()
	m.Run()
}

func TestEveryWorkloadRunsOnBothServers(t *testing.T) { runEveryWorkload(t, smokePlan(t, 1)) }

func TestEveryWorkloadRunsOnClustersOfBoth(t *testing.T) {
	peers.FullOnly(t)
	runEveryWorkload(t, smokePlan(t, 3))
}

func TestDeployedRunsOnBothServers(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile("deployed")
	report := runEveryWorkload(t, plan)
	if len(report.Goals) != len(deployedGoals) {
		t.Errorf("got the goals %v", report.Goals)
	}
	// etcd sends its bbolt file uncompressed.
	values := mebibytes(uint64(plan.Sizes.DeployedPods * k8sobjects.PodBytes))
	if sent := report.line("deployed-catch-up").Etcd.Median[Sent]; sent < values {
		t.Errorf("etcd sent %.1f MiB for %.1f MiB of pods", sent, values)
	}
}

func TestListsRunOnBothServers(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile("lists|lists-cached")
	if report := runEveryWorkload(t, plan); len(report.Goals) != len(listGoals) || report.Members != 1 || !report.TLS {
		t.Errorf("got %d members, TLS %v and the goals %v", report.Members, report.TLS, report.Goals)
	}
}

func TestDeletionRunsOnBothServers(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile(deletionKeyword)
	if report := runEveryWorkload(t, plan); len(report.Goals) != len(deletionGoals) {
		t.Errorf("got the goals %v", report.Goals)
	}
}

func TestSnapDBRunsOnKvorum(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile(snapDBKeyword)
	if report := runEveryWorkload(t, plan); len(report.Goals) != len(snapDBGoals) {
		t.Errorf("got the goals %v", report.Goals)
	}
}

func TestARealAPIServerListsTheObjectsOnBothServers(t *testing.T) {
	peers.FullOnly(t)
	peers.KubernetesTool(t, "kube-apiserver")
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile(apiServerKeyword)
	plan.Sizes.ListedEvents = watchCachePageKeys + 1 // The list needs a second page.
	if report := runEveryWorkload(t, plan); len(report.Goals) != len(apiServerGoals) {
		t.Errorf("got the goals %v", report.Goals)
	}
}

func TestLargeResumesOnAKeptDirectory(t *testing.T) {
	peers.FullOnly(t)
	plan := smokePlan(t, 1)
	plan.Only, plan.Keep = regexp.MustCompile("large"), t.TempDir()
	plan.Phases = []string{"traffic", "list", "replace", "backup"}
	first := runEveryWorkload(t, plan).line("large-fill")
	plan.Phases = []string{"restart", "crash", "compaction"}
	second := runEveryWorkload(t, plan).line("large-fill")
	if first.Etcd.ran() || first.Kvorum.Median[Took] != second.Kvorum.Median[Took] {
		t.Errorf("the first run has the fill %v, and the second %v", first, second)
	}
	plan.Sizes.LargeBytes *= 2
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if err := report.FirstFailure(); err == nil || !strings.Contains(err.Error(), "was filled with --large-gb 0.005") {
		t.Errorf("another size resumed with %v", err)
	}
	plan.Sizes.LargeBytes /= 2
	plan.Phases = []string{"restore"}
	runEveryWorkload(t, plan)
}

func TestLargeRunsOnBothServers(t *testing.T) {
	peers.FullOnly(t)
	plan := smokePlan(t, 1)
	plan.Only, plan.Servers = regexp.MustCompile("large"), []string{"etcd", "kvorum"}
	runEveryWorkload(t, plan)
}

func smokePlan(t *testing.T, members int) Plan {
	return Plan{Sizes: tinySizes, Rounds: 1, Dir: t.TempDir(), Members: members, Port: smokePort(),
		Progress: t.Output(), Generator: peers.Tool(t, "benchmark"),
		Reference: peers.Tool(t, "etcd"), Kvorum: peers.Kvorum(t)}
}

func runEveryWorkload(t *testing.T, plan Plan) *Report {
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	for _, workload := range slices.Concat(plan.selected()...) {
		line, metrics := report.line(workload.Name), expectedOfCalls
		if special, ok := expected[line.Name]; ok {
			metrics = special
		} else if strings.HasPrefix(line.Name, listsKeyword) {
			metrics = expectedOfLists
		}
		if !workload.own && (!workload.kvorumByDefault || slices.Contains(plan.Servers, "etcd")) {
			checkRuns(t, line.Name+" on etcd", line.Etcd, metrics)
		}
		checkRuns(t, line.Name+" on kvorum", line.Kvorum, metrics)
	}
	if left, err := os.ReadDir(plan.Dir); err != nil || len(left) > 0 {
		t.Errorf("left in the directory of data: %v, %v", left, err)
	}
	return report
}

func checkRuns(t *testing.T, what string, runs Runs, metrics []Metric) {
	if len(runs.Errors) > 0 {
		t.Errorf("%s: %s", what, runs.Errors[0])
		return
	}
	for _, metric := range metrics {
		if _, ok := runs.Median[metric]; !ok {
			t.Errorf("%s: no %s in %v", what, metric, runs.Median)
		}
	}
	for _, metric := range []Metric{
		P50, Slowest, PeakMemory, PeakAnonymous, Took, WatchP99, KeepaliveP99, Anonymous, Sent,
		Logical, Disk, Database, DiskShare, Backup,
	} {
		if value, ok := runs.Median[metric]; ok && value <= 0 {
			t.Errorf("%s: %s is %v", what, metric, value)
		}
	}
}

func TestAServerThatDoesNotStartIsReported(t *testing.T) {
	impostor := filepath.Join(t.TempDir(), "kvorum")
	if err := os.WriteFile(impostor, []byte("#!/bin/sh\necho kvorum of nothing\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	plan := Plan{Sizes: tinySizes, Rounds: 1, Dir: t.TempDir(), Members: 1, Port: smokePort(),
		Progress: t.Output(), Generator: peers.Tool(t, "benchmark"),
		Reference: peers.Tool(t, "etcd"),
		Kvorum:    impostor, Only: regexp.MustCompile("^put-1$")}
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if err := report.FirstFailure(); err == nil || !strings.Contains(err.Error(), "exited during startup") {
		t.Errorf("got %v", err)
	}
	plan.Kvorum = "/bin/echo"
	if _, err := plan.Execute(context.Background()); err == nil {
		t.Error("a program that is not kvorum was measured")
	}
}

func TestFloodMeasuresLightClientsAndDelaysPeers(t *testing.T) {
	peers.FullOnly(t)
	plan := smokePlan(t, 1)
	plan.Only, plan.Servers = regexp.MustCompile("flood-(12k-follower|lone-40ms)"), []string{"kvorum"}
	plan.Sizes.FloodWindow, plan.Sizes.Fraction = time.Second, 2000 // One put is in flight.
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	checkRuns(t, "the flood", report.line("flood-12k-follower").Kvorum, []Metric{OpsPerSecond, P50, KeepaliveP99})
	rate := report.line("flood-lone-40ms").Kvorum.Median[OpsPerSecond]
	if rate == 0 || rate > 1/floodRoundTrip.Seconds() {
		t.Errorf("got %g puts/s, want at most one per round trip", rate)
	}
}

func TestSlowDiskDelaysAMajorityOfBothServers(t *testing.T) {
	peers.FullOnly(t)
	peers.SlowDisk(t) // Skips the test if the kernel cannot delay syncs.
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile("slow-disk-(majority|hang|follower-stalls)")
	plan.Sizes.SlowDiskWindow, plan.Sizes.DiskHang = 400*time.Millisecond, 400*time.Millisecond
	report, err := plan.Execute(context.Background())
	if err == nil {
		err = report.FirstFailure()
	}
	if err != nil {
		t.Fatal(err)
	}
	line := report.line("slow-disk-majority")
	for _, sample := range []Sample{line.Etcd.Median, line.Kvorum.Median} {
		if min(sample[P50], sample[WatchP50]) < milliseconds(syncDelay) {
			t.Errorf("writes did not wait for a slow majority: %v", sample)
		}
	}
}

func TestSlowDiskIsJudgedAgainstTheHealthyCluster(t *testing.T) {
	report := newReport(Plan{Members: 1, Only: regexp.MustCompile("slow-disk")})
	report.add("slow-disk-healthy-leader", "kvorum", Sample{P50: 2, P99: 10, ReadP99: 10}, nil)
	report.add("slow-disk-leader", "kvorum", Sample{P50: 4, P99: 34, ReadP99: 36}, nil)
	report.summarise()
	want := []string{
		"missed  slow-disk-leader p50_ms: 2.00x, goal <= 1.5x of slow-disk-healthy-leader",
		"met     slow-disk-leader p99_ms: 24.00, goal <= 25 above slow-disk-healthy-leader",
		"missed  slow-disk-leader read_p99_ms: 26.00, goal <= 25 above slow-disk-healthy-leader",
	}
	if len(report.Goals) != len(want) {
		t.Fatalf("got %v", report.Goals)
	}
	for i, outcome := range report.Goals {
		if outcome.String() != want[i] {
			t.Errorf("got %q, want %q", outcome, want[i])
		}
	}
}
