package main

import (
	"context"
	"regexp"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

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
