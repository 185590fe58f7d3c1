package main

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/bench/confine"
	"kvorum/tests/compat/peers"
)

func TestSweepTakesEveryShapeThroughEveryPhase(t *testing.T) {
	peers.FullOnly(t)
	plan := smokePlan(t, 1)
	var usual []string
	for _, shape := range shapes {
		usual = append(usual, sweepName(shape.name, shape.usual, "load"))
	}
	plan.Only = regexp.MustCompile(strings.Join(usual, "|"))
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Workloads) != len(shapes)*len(sweepPhases) {
		t.Errorf("%d workloads ran", len(report.Workloads))
	}
	costs := []Metric{CPUTime, PeakAnonymous, PeakDisk}
	for _, line := range report.Workloads {
		checkRuns(t, line.Name+" on etcd", line.Etcd, costs)
		checkRuns(t, line.Name+" on kvorum", line.Kvorum, costs)
	}
}

func TestSweepReportsAKilledMemberAndGoesOn(t *testing.T) {
	peers.FullOnly(t)
	if _, err := confine.OwnCgroup(); err != nil || os.Geteuid() != 0 {
		t.Skip("the test requires root and cgroup v1")
	}
	plan := smokePlan(t, 1)
	plan.Only, plan.Servers = regexp.MustCompile("growth-shape-(values-20000|watches-1000)-"), []string{"etcd"}
	plan.Phases = []string{"load"}
	plan.Sizes.Fraction, plan.Sizes.SweepMemoryBytes, plan.Sizes.SweepVolumeBytes = 2, 48<<20, 512<<20
	report, err := plan.Execute(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	killed := regexp.MustCompile(`^growth-shape-values-20000-load on etcd: .* oom_kills=[1-3]`)
	if len(report.Findings) != 1 || !killed.MatchString(report.Findings[0]) {
		t.Errorf("got the findings %q", report.Findings)
	}
	checkRuns(t, "the next shape", report.line("growth-shape-watches-1000-load").Etcd, []Metric{PeakDisk})
	if left, err := os.ReadDir(plan.Dir); err != nil || len(left) > 0 {
		t.Errorf("left in the directory of data: %v, %v", left, err)
	}
}

func TestSweepFindsExcessCostsButIgnoresNoise(t *testing.T) {
	report := newReport(Plan{Members: 1, Sizes: tinySizes, Only: regexp.MustCompile("growth-shape-users")})
	report.add("growth-shape-users-100-load", "kvorum", Sample{CPUTime: 1, PeakAnonymous: 10, PeakDisk: 100}, nil)
	report.add("growth-shape-users-100-load", "etcd", Sample{CPUTime: 2, PeakAnonymous: 5, PeakDisk: 50}, nil)
	report.add("growth-shape-users-1000-load", "kvorum", Sample{CPUTime: 30, PeakAnonymous: 120, PeakDisk: 100}, nil)
	report.summarise()
	want := []string{
		"growth-shape-users-100-load costs more than in etcd: peak_disk_mib is 100 against 50.0",
		"growth-shape-users-1000-load grows faster than the data: cpu_s is 30.0 against 1.00",
	}
	if !slices.Equal(report.Findings, want) {
		t.Errorf("got %q", report.Findings)
	}
}
