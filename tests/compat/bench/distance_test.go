package main

import (
	"context"
	"regexp"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

func TestDistanceCountsRoundTrips(t *testing.T) {
	for _, load := range []distanceLoad{busyLoad, configMapLoad} {
		t.Run(load.name, func(t *testing.T) {
			if load.name == configMapLoad.name {
				peers.FullOnly(t)
				peers.KubernetesTool(t, "kube-apiserver")
			}
			plan := smokePlan(t, 1)
			plan.Only, plan.Servers = regexp.MustCompile("distance-3-20ms-"+load.name), []string{"kvorum"}
			plan.Sizes.DistanceWindow = 400 * time.Millisecond
			report := peers.MustValue(plan.Execute(context.Background()))(t)
			peers.Must(t, report.FirstFailure())
			for _, row := range load.rows {
				sample := report.line(load.workload(3, goalRoundTrip, row)).Kvorum.Median
				least := 1.0
				if row == keepaliveAtLeader {
					least = 0
				}
				if sample[P50RoundTrips] <= least || sample[FailedRequests] != 0 {
					t.Errorf("%s: got %v, want more than %g round trips and no failure", row, sample, least)
				}
			}
		})
	}
}

func TestDistanceGoalsNameWorkloads(t *testing.T) {
	report := newReport(Plan{Members: 1, Only: regexp.MustCompile(distanceKeyword)})
	for _, goal := range distanceGoals() {
		if report.line(goal.Workload) == nil || goal.Floor != "" && report.line(goal.Floor) == nil {
			t.Errorf("%+v names no workload", goal)
		}
	}
}

func TestScheduleKeepsNoPhaseWithTheTicks(t *testing.T) {
	const tick, parts = 100 * time.Millisecond, 20
	s := newSchedule(10 * time.Second)
	s.add(nil, distanceRate, func(int, time.Duration) func(context.Context) error { return nil })
	phases := map[time.Duration]bool{}
	for _, request := range s.requests {
		phases[request.offset%tick/(tick/parts)] = true
	}
	if len(s.requests) != 10*distanceRate || len(phases) != parts {
		t.Errorf("%d requests fall into %d of %d parts of a tick", len(s.requests), len(phases), parts)
	}
}
