package main

// The "slow-disk" workloads measure what a slow disk costs the clients of its member.
// README.md describes the method.

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	slowDiskKeyword = "slow-disk"

	syncDelay     = 100 * time.Millisecond
	stallLength   = 500 * time.Millisecond
	stallInterval = 2 * time.Second
)

// diskScenario is one workload. Its fault lasts until the context ends, and the first of the members
// is the measured one.
type diskScenario struct {
	name     string
	follower bool // The measured member is a follower instead of the leader.
	hangs    bool // The load lasts for Sizes.DiskHang, and its clients have all endpoints.
	fault    func(context.Context, Cluster)
	slow     int // This many members have syncDelay.
}

var diskScenarios = []diskScenario{
	{name: "healthy-leader"},
	{name: "leader", slow: 1},
	{name: "leader-stalls", fault: stallRepeatedly},
	{name: "healthy-follower", follower: true},
	{name: "follower", follower: true, slow: 1},
	{name: "follower-stalls", follower: true, fault: stallRepeatedly},
	{name: "majority", slow: 2},
	{name: "hang", hangs: true, fault: stallOnce},
}

// slowDiskSessions gives each scenario a new cluster, which knows nothing of earlier faults.
func slowDiskSessions() []Session {
	var all []Session
	for _, scenario := range diskScenarios {
		all = append(all, Session{{
			Name: slowDiskKeyword + "-" + scenario.name, Run: scenario.run, keyword: slowDiskKeyword,
			members: 3, configure: func(s *Server) { s.controlsSyncs = true },
		}})
	}
	return all
}

func slowDiskGoals() []Goal {
	var all []Goal
	for _, role := range []string{"leader", "follower"} {
		healthy := "slow-disk-healthy-" + role
		for _, name := range []string{"slow-disk-" + role, "slow-disk-" + role + "-stalls"} {
			for _, metric := range []Metric{P50, ReadP50, WatchP50} {
				all = append(all, Goal{Workload: name, Metric: metric, Bound: 1.5, Floor: healthy, OfFloor: true})
			}
			for _, metric := range []Metric{P99, ReadP99, WatchP99} {
				all = append(all,
					Goal{Workload: name, Metric: metric, Bound: 25, Floor: healthy, OfFloor: true, Excess: true})
			}
			for _, metric := range []Metric{Failed, ReadsFailed} {
				all = append(all, Goal{Workload: name, Metric: metric, Own: true})
			}
		}
	}
	return append(all,
		Goal{Workload: "slow-disk-majority", Metric: Fastest, Own: true, AtLeast: true, Bound: milliseconds(syncDelay)})
}

func stallOnce(ctx context.Context, members Cluster) {
	members[0].disk.Stall()
	<-ctx.Done()
	members[0].disk.Resume()
}

func stallRepeatedly(ctx context.Context, members Cluster) {
	ticker := time.NewTicker(stallInterval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		stall, cancel := context.WithTimeout(ctx, stallLength)
		stallOnce(stall, members)
		cancel()
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

func (s diskScenario) run(ctx context.Context, b *Bed) (Sample, error) {
	defer b.Cluster.Kill()
	leader, err := b.Cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	first := slices.Index(b.Cluster, leader)
	if s.follower {
		first++
	}
	members := slices.Concat(b.Cluster[first:], b.Cluster[:first])
	load, err := newScheduledLoad(ctx, members, s.hangs)
	defer load.close()
	if err != nil {
		return nil, err
	}
	window := b.Sizes.SlowDiskWindow
	if s.hangs {
		window = b.Sizes.DiskHang
	}
	for _, member := range members[:s.slow] {
		member.disk.SetDelay(syncDelay)
	}
	var fault sync.WaitGroup
	defer fault.Wait()
	during, cancel := context.WithTimeout(ctx, window)
	defer cancel()
	if s.fault != nil {
		fault.Go(func() { s.fault(during, members) })
	}
	return load.run(ctx, b.Sizes.DeployedRate, window)
}
