package main

import (
	"context"
	"regexp"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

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
