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
	OneClient: 50, ManyClients: 400, Clients: 20, Conns: 4, PutBytes: 4 << 20,
	Keys: 1000, ValueBytes: 512, Lists: 3, Superseded: 500,
	PutRate: 200, Window: 300 * time.Millisecond,
	SnapshotKeys: 500, LargeValues: 4096,
	BigBytes: 4 << 20, BigSuperseded: 400,
	Leases: 100, LeaseSeconds: 2, ManyLeases: 100,
	FewKeys: 1000, ManyKeys: 2000, Rest: time.Millisecond,
	Faults: 1, Fraction: 100, K8sWindow: 400 * time.Millisecond,
	DeployedPods: 120, DeployedRate: 40, DeployedWindow: 400 * time.Millisecond,
	ListedPods: 600, ListedEvents: 1200, ListWindow: time.Millisecond,
	LargeBytes: 5e6, LargeNodes: 300, LargeWindow: 400 * time.Millisecond,
}

// The metrics that every workload has to measure, whatever their values.
var expected = map[string][]Metric{
	"list":            {P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth},
	"compaction":      {OpsPerSecond, P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth, Took, Pause},
	"defragmentation": {OpsPerSecond, P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth, Took, Pause},
	"snapshot-1g":     {OpsPerSecond, P50, Slowest, CPUPerOp, PeakMemory, PeakGrowth, Took, Pause},
	"restart":         {CPUPerOp, PeakMemory, Took},
	"failover-kill":   {P50, Slowest, FailedRequests},
	"failover-freeze": {P50, Slowest, FailedRequests},
	"failover-links":  {P50, Slowest, FailedRequests},
	"reconnect":       {CPUPerOp, Took, LivezP99, LivezTLSP99, KeepaliveP99},
	"k8s-5000":        {OpsPerSecond, P50, Slowest, CPUPerOp, SteadyCPU, PeakMemory, PeakAnonymous, Took, WatchP99},

	"deletion-40k":   {Took, CPUTime, CanceledWatches, WatchSlowest, Pause},
	"deletion-400k":  {Took, CPUTime, CanceledWatches, WatchSlowest, Pause},
	"snap-db-update": {Logical, Written, WriteAmplification, Rewrites},
	"snap-db-idle":   {Written, Rewrites},

	"deployed-create":    {OpsPerSecond, P99, CPUPerOp},
	"deployed-update":    {OpsPerSecond, P99, CPUPerOp, WatchP99, Anonymous},
	"deployed-plaintext": {CPUPerOp},
	"deployed-unbatched": {WakeupsPerOp},
	"deployed-catch-up":  {P99, WatchP99, Took, Sent},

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

	"get-500-beside-200":   {P50, Slowest},
	"get-2000-beside-200":  {P50, Slowest},
	"get-500-beside-1000":  {P50, Slowest},
	"get-2000-beside-1000": {P50, Slowest},

	"empty-500-beside-200":   {P50, Slowest},
	"empty-2000-beside-200":  {P50, Slowest},
	"empty-500-beside-1000":  {P50, Slowest},
	"empty-2000-beside-1000": {P50, Slowest},

	"guarded-update":       expectedOfWork,
	"pages":                {P50, Slowest, CPUPerOp},
	"pages-as-bytes":       {P50, Slowest, CPUPerOp},
	"empty-and-sync":       {P50, Slowest},
	"bare-100k":            {CPUPerOp},
	"watch-prefixes":       expectedOfWork,
	"watch-one-key":        expectedOfWork,
	"watch-delay":          {WatchP50, WatchP99, StreamSpread},
	"watch-streams":        expectedOfWork,
	"watch-beside-stalled": expectedOfWork,
	"grant-and-revoke":     expectedOfWork,
	"expiry":               {P50, Slowest, Took, Pause},
	"memory-empty":         {Resident},
	"memory-100k":          {Resident},
	"memory-100k-listed":   {Resident, Retained},
	"limit-256m":           {PeakMemory, Refused},
	"limit-1g":             {PeakMemory, Refused},
	"move-leader":          {P50, Slowest, Took, Pause},
	"memory-1m":            {Resident},

	"big-fill":           {OpsPerSecond, CPUPerOp, PeakMemory, BesideIndex, Took},
	"big-disk":           {P50, Slowest},
	"big-pages":          expectedOfPages,
	"big-compaction":     expectedOfPages,
	"big-snapshot":       expectedOfPages,
	"big-restart":        {PeakMemory, BesideIndex, Took},
	"big-restart-killed": {PeakMemory, BesideIndex, Took},
}

var expectedOfPages = []Metric{OpsPerSecond, P50, Slowest, CPUPerOp, PeakMemory, BesideIndex, Took}

var expectedOfLists = []Metric{CPUPerOp, Took, Anonymous, Database}

var expectedDuringTraffic = []Metric{P99, WatchP99, Took, LeaderChanges}

var expectedOfWork = []Metric{OpsPerSecond, CPUPerOp}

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

func TestTheBigOnesRunOnKvorumIfAskedFor(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile("^big")
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Workloads) != len(bigSession()) {
		t.Errorf("%d workloads ran", len(report.Workloads))
	}
	for _, line := range report.Workloads {
		checkRuns(t, line.Name, line.Kvorum, expected[line.Name])
		if len(line.Kvorum.Samples) != 1 || len(line.Etcd.Samples)+len(line.Etcd.Errors) > 0 {
			t.Errorf("%s ran %d times on kvorum, on etcd %v", line.Name, len(line.Kvorum.Samples), line.Etcd)
		}
	}
}

func TestGrowthRunsOnBothIfAskedFor(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile("^growth-put-(keys|bytes)")
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range report.Workloads {
		checkRuns(t, line.Name+" on etcd", line.Etcd, expectedOfWork)
		checkRuns(t, line.Name+" on kvorum", line.Kvorum, expectedOfWork)
	}
	if panels := report.panels(); len(panels) != 2 {
		t.Errorf("the plot has %v", panels)
	}
}

func TestKubernetesScaleRunsOnBothServers(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile("^k8s-5000$")
	runEveryWorkload(t, plan)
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

// The baselines run the same code with the default settings, so the test runs only one of them.
func TestCoresWorkloadsMeasureTheBusiestThread(t *testing.T) {
	plan := smokePlan(t, 1)
	plan.Only = regexp.MustCompile("^cores-(.*(get|pages|keepalive|handshake|watch|put)|get-default)$")
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if err := report.FirstFailure(); err != nil {
		t.Fatal(err)
	}
	for _, goal := range coresGoals() {
		measured := slices.ContainsFunc(report.Goals, func(o Outcome) bool {
			return o.Workload == goal.Workload && o.Metric == goal.Metric && o.Measured > 0
		})
		if !measured && (goal.Metric == BusiestThread || goal.Workload == "cores-get") {
			t.Errorf("%s: no %s in %v", goal.Workload, goal.Metric, report.Goals)
		}
	}
}

func smokePlan(t *testing.T, members int) Plan {
	return Plan{Sizes: tinySizes, Rounds: 1, Dir: t.TempDir(), Members: members, Port: smokePort(),
		Progress: t.Output(), Generator: peers.Tool(t, "benchmark"), Drain: peers.Tool(t, "drain"),
		BareStore: bareStorePath(), Reference: peers.Tool(t, "etcd"), Kvorum: peers.Kvorum(t)}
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
		P50, Slowest, PeakMemory, PeakAnonymous, Took, WatchP99, LivezP99, LivezTLSP99, KeepaliveP99, Anonymous, Sent,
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
		Progress: t.Output(), Generator: peers.Tool(t, "benchmark"), Drain: peers.Tool(t, "drain"),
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
