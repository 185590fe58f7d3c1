package main

// The "distance" workloads measure requests in round trips between the members. README.md describes the method.

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	distanceKeyword = "distance"

	goalRoundTrip  = 20 * time.Millisecond // Only this distance has goals.
	busyWriteRate  = 300                   // per second, through all members together
	busyRoundTrips = 0.3                   // Those writes may add this much to a row.
)

// These rows end the names of the workloads.
const (
	writeAtLeader       = "write-leader"
	writeAtFollower     = "write-follower"
	readAtLeader        = "read-leader"
	readAtFollower      = "read-follower"
	eventAtFollower     = "event-follower"
	keepaliveAtLeader   = "keepalive-leader"
	keepaliveAtFollower = "keepalive-follower"
	createConfigMap     = "create"
	getConfigMap        = "get"
)

// distanceRows holds the requests of one measurement by row.
type distanceRows map[string]*timedRequests

// distanceLoad is one measurement, which yields several rows. `members` begins with the leader.
type distanceLoad struct {
	name string
	rows []string
	run  func(ctx context.Context, b *Bed, members Cluster, rows distanceRows) error
}

var (
	requestRows = []string{writeAtLeader, writeAtFollower, readAtLeader, readAtFollower, eventAtFollower,
		keepaliveAtLeader, keepaliveAtFollower}

	quietLoad     = distanceLoad{"quiet", requestRows, requestsBesideWrites(0)}
	busyLoad      = distanceLoad{"busy", requestRows, requestsBesideWrites(busyWriteRate)}
	configMapLoad = distanceLoad{"configmap", []string{createConfigMap, getConfigMap}, requestConfigMaps}
)

func (l distanceLoad) workload(members int, roundTrip time.Duration, row string) string {
	return fmt.Sprintf("%s-%d-%v-%s-%s", distanceKeyword, members, roundTrip, l.name, row)
}

func distanceSessions() []Session {
	var all []Session
	for _, members := range []int{3, 5} {
		for _, roundTrip := range []time.Duration{2 * time.Millisecond, goalRoundTrip, 80 * time.Millisecond} {
			for _, load := range []distanceLoad{quietLoad, busyLoad, configMapLoad} {
				all = append(all, load.session(members, roundTrip))
			}
		}
	}
	return all
}

// session has a workload for each row. The first one measures all rows.
func (l distanceLoad) session(members int, roundTrip time.Duration) Session {
	var session Session
	for i, row := range l.rows {
		run := func(ctx context.Context, b *Bed) (Sample, error) {
			if i == 0 {
				if err := l.measure(ctx, b); err != nil {
					return nil, err
				}
			}
			return b.distance[row].inRoundTrips(roundTrip), nil
		}
		session = append(session, Workload{Name: l.workload(members, roundTrip, row), Run: run,
			keyword: distanceKeyword, members: members, tls: true, prepare: delayPeers(roundTrip)})
	}
	return session
}

// measure fills b.distance. It fails if the leader has changed, because the rows name the members' roles.
func (l distanceLoad) measure(ctx context.Context, b *Bed) error {
	defer b.Cluster.Kill()
	leader, err := b.Cluster.Leader(ctx)
	if err != nil {
		return err
	}
	b.distance = distanceRows{}
	for _, row := range l.rows {
		b.distance[row] = &timedRequests{}
	}
	first := slices.Index(b.Cluster, leader)
	if err := l.run(ctx, b, slices.Concat(b.Cluster[first:], b.Cluster[:first]), b.distance); err != nil {
		return err
	}
	last, err := b.Cluster.Leader(ctx)
	if err == nil && last != leader {
		err = fmt.Errorf("the leadership moved from %s to %s during the measurement", leader.name, last.name)
	}
	return err
}

// inRoundTrips omits the p99 if there are too few requests to tell it from the slowest.
func (r *timedRequests) inRoundTrips(roundTrip time.Duration) Sample {
	sample, took := Sample{FailedRequests: float64(r.failed)}, latencies(r.took)
	for from, to := range map[Metric]Metric{P50: P50RoundTrips, P99: P99RoundTrips} {
		if ms, ok := took[from]; ok {
			sample[from], sample[to] = ms, ms/milliseconds(roundTrip)
		}
	}
	return sample
}

func distanceGoals() []Goal {
	var all []Goal
	for _, aim := range []struct {
		members  int
		row      string
		p50, p99 float64 // A p99 of 0 has no goal.
	}{
		{3, writeAtFollower, 1.1, 1.3},
		{3, readAtFollower, 1.1, 1.4},
		{3, readAtLeader, 1.05, 1.2},
		{3, eventAtFollower, 1.1, 1.3},
		{3, keepaliveAtLeader, 0.1, 0}, // The client's own request takes some time.
		{3, keepaliveAtFollower, 1.1, 0},
		{5, readAtLeader, 1.1, 0},
		{5, readAtFollower, 2.2, 0},
	} {
		quiet := quietLoad.workload(aim.members, goalRoundTrip, aim.row)
		busy := busyLoad.workload(aim.members, goalRoundTrip, aim.row)
		add := func(metric Metric, bound float64) {
			all = append(all, Goal{Workload: quiet, Metric: metric, Own: true, Bound: bound},
				Goal{Workload: busy, Metric: metric, Bound: busyRoundTrips, Floor: quiet, OfFloor: true, Excess: true})
		}
		add(P50RoundTrips, aim.p50)
		if aim.p99 > 0 {
			add(P99RoundTrips, aim.p99)
		}
		all = append(all, Goal{Workload: quiet, Metric: FailedRequests, Own: true},
			Goal{Workload: busy, Metric: FailedRequests, Own: true})
	}
	return all
}
