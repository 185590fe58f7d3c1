package main

import (
	"fmt"
	"slices"
)

// Goal is a bound on one median: kvorum's own value, or its ratio to the reference's.
type Goal struct {
	Workload string
	Metric   Metric
	Own      bool    // the bound is for kvorum's value, not for the ratio
	AtLeast  bool    // the bound is a lower one
	Bound    float64 // a ratio, or in the metric's unit
	Floor    string  // the workload that shows what the machine allows (floors.go)
	OfFloor  bool    // The bound is for the ratio to kvorum's value in Floor, not to the reference's value.
	Excess   bool    // With OfFloor, the bound is for the difference instead of the ratio.
}

// goals are those for clusters of so many members.
func goals(members int) []Goal {
	if members == 1 {
		return slices.Concat(oneMemberGoals, deletionGoals, snapDBGoals, coresGoals())
	}
	return clusterGoals
}

var oneMemberGoals = []Goal{
	{Workload: "put-1", Metric: P50, Bound: 0.8, Floor: "empty-and-sync"},
	{Workload: "put-1", Metric: P99, Bound: 1.25, Floor: "empty-and-sync", OfFloor: true},
	{Workload: "put-1", Metric: CPUPerOp, Bound: 0.6},
	{Workload: "put-1000", Metric: CPUPerOp, Bound: 0.45},
	{Workload: "put-1000", Metric: P99, Bound: 0.5},
	{Workload: "put-1000", Metric: OpsPerSecond, AtLeast: true, Bound: 1},
	{Workload: "put-1k", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "put-10k", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "put-100k", Metric: CPUPerOp, Bound: 0.5, Floor: "bare-100k"},
	{Workload: "get-1", Metric: P50, Bound: 1},
	{Workload: "get-1000", Metric: CPUPerOp, Bound: 0.6},
	{Workload: "get-500-beside-200", Metric: P99, Bound: 1.1, Floor: "empty-500-beside-200", OfFloor: true},
	{Workload: "get-2000-beside-200", Metric: P99, Bound: 1.1, Floor: "empty-2000-beside-200", OfFloor: true},
	{Workload: "get-500-beside-1000", Metric: P99, Bound: 1.1, Floor: "empty-500-beside-1000", OfFloor: true},
	{Workload: "get-2000-beside-1000", Metric: P99, Bound: 1.1, Floor: "empty-2000-beside-1000", OfFloor: true},
	{Workload: "guarded-update", Metric: CPUPerOp, Bound: 0.45},
	{Workload: "pages", Metric: CPUPerOp, Bound: 1.3, Floor: "pages-as-bytes", OfFloor: true},
	{Workload: "watch-prefixes", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "watch-one-key", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "watch-delay", Metric: WatchP99, Bound: 0.8},
	{Workload: "watch-streams", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "watch-beside-stalled", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "watch-beside-stalled", Metric: OpsPerSecond, AtLeast: true, Bound: 1, Floor: "watch-streams"},
	{Workload: "keepalive-1000", Metric: CPUPerOp, Bound: 0.9},
	{Workload: "keepalive-1000", Metric: OpsPerSecond, AtLeast: true, Bound: 1},
	{Workload: "grant-and-revoke", Metric: CPUPerOp, Bound: 0.6},
	{Workload: "grant-and-revoke", Metric: OpsPerSecond, AtLeast: true, Bound: 1.2},
	{Workload: "expiry", Metric: Took, Own: true, Bound: 5000},
	{Workload: "expiry", Metric: Pause, Own: true, Bound: 50},
	{Workload: "expiry", Metric: OpsPerSecond, Own: true, AtLeast: true, Bound: float64(fullSizes.PutRate) / 2},
	{Workload: "memory-empty", Metric: Resident, Bound: 0.8},
	{Workload: "memory-100k", Metric: Resident, Bound: 0.8},
	{Workload: "memory-1m", Metric: Resident, Bound: 0.5},
	{Workload: "memory-100k-listed", Metric: Retained, Own: true, Bound: 10},
	{Workload: "limit-256m", Metric: PeakMemory, Own: true, Bound: 1.1 * 256},
	{Workload: "limit-1g", Metric: PeakMemory, Own: true, Bound: 1.1 * 1024},
	{Workload: "list", Metric: PeakGrowth, Bound: 0.5},
	{Workload: "restart", Metric: Took, Bound: 0.4},
	{Workload: "compaction", Metric: Pause, Own: true, Bound: 50},
	{Workload: "defragmentation", Metric: Pause, Own: true, Bound: 50},
	{Workload: "snapshot-1g", Metric: Pause, Own: true, Bound: 50},
	{Workload: "snapshot-1g", Metric: Took, Bound: 0.7},
	{Workload: "reconnect", Metric: LivezP99, Bound: 1},
	{Workload: "reconnect", Metric: LivezTLSP99, Bound: 1},
	{Workload: "reconnect", Metric: KeepaliveP99, Bound: 1},

	{Workload: "k8s-5000", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "k8s-5000", Metric: PeakMemory, Bound: 0.5},
	{Workload: "k8s-5000", Metric: PeakAnonymous, Bound: 0.5},
	{Workload: "k8s-5000", Metric: P99, Bound: 1},
	{Workload: "k8s-5000", Metric: WatchP99, Bound: 1},
	{Workload: "k8s-15000", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "k8s-15000", Metric: PeakMemory, Bound: 0.5},
	{Workload: "k8s-15000", Metric: PeakAnonymous, Bound: 0.5},
	{Workload: "k8s-15000", Metric: P99, Bound: 1},
	{Workload: "k8s-15000", Metric: WatchP99, Bound: 1},

	{Workload: "big-fill", Metric: BesideIndex, Own: true, Bound: 2048},
	{Workload: "big-compaction", Metric: BesideIndex, Own: true, Bound: 2048},
	{Workload: "big-compaction", Metric: P99, Own: true, Bound: 20, Floor: "big-disk"},
	{Workload: "big-snapshot", Metric: BesideIndex, Own: true, Bound: 2048},
	{Workload: "big-snapshot", Metric: P99, Own: true, Bound: 20, Floor: "big-disk"},
	{Workload: "big-restart", Metric: Took, Own: true, Bound: 10_000},
	{Workload: "big-restart", Metric: BesideIndex, Own: true, Bound: 2048},
	{Workload: "big-restart-killed", Metric: Took, Own: true, Bound: 10_000},
	{Workload: "big-restart-killed", Metric: BesideIndex, Own: true, Bound: 2048},
}

var listGoals = []Goal{
	{Workload: "lists-pods-10000", Metric: CPUPerOp, Bound: 0.8},
	{Workload: "lists-pods-first", Metric: CPUPerOp, Bound: 1},
	{Workload: "lists-pods-500", Metric: CPUPerOp, Bound: 0.7},
	{Workload: "lists-pods-catch-up", Metric: CPUPerOp, Bound: 0.7},
	{Workload: "lists-events-10000", Metric: CPUPerOp, Bound: 0.7},
	{Workload: "lists-events-stream", Metric: CPUPerOp, Bound: 0.9},
	{Workload: "lists-events-namespace-10000", Metric: CPUPerOp, Bound: 1.2},
	{Workload: "lists-events-namespace-500", Metric: CPUPerOp, Bound: 0.7},
	{Workload: "lists-events-namespace-first", Metric: CPUPerOp, Bound: 1},

	{Workload: "lists-cached-pods-10000", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "lists-cached-pods-500", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "lists-cached-events-10000", Metric: CPUPerOp, Bound: 0.3},
	{Workload: "lists-cached-events-stream", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "lists-cached-events-namespace-10000", Metric: CPUPerOp, Bound: 0.5},
	{Workload: "lists-cached-events-namespace-500", Metric: CPUPerOp, Bound: 0.3},
}

var apiServerGoals = []Goal{
	{Workload: "apiserver-start-running", Metric: Took, Bound: 1},
	{Workload: "apiserver-start-running", Metric: CPUTime, Bound: 1},
	{Workload: "apiserver-start-restarted", Metric: Took, Bound: 1},
	{Workload: "apiserver-start-restarted", Metric: CPUTime, Bound: 1},
}

// coresGoals limit the busiest thread's share, and the CPU time that more threads add to a read.
func coresGoals() []Goal {
	var all []Goal
	for _, workload := range coresReads {
		name := workload.Name
		all = append(all,
			Goal{Workload: name, Metric: BusiestThread, Own: true, Bound: 15},
			Goal{Workload: name, Metric: CPUPerOp, Bound: 2, Floor: name + defaultCoresSuffix, OfFloor: true})
	}
	return append(all,
		Goal{Workload: "cores-watch", Metric: BusiestThread, Own: true, Bound: 25},
		Goal{Workload: "cores-burst-watch", Metric: BusiestThread, Own: true, Bound: 25},
		Goal{Workload: "cores-put", Metric: BusiestThread, Own: true, Bound: 35})
}

// withRegressionGoals replaces the goals that are ratios to etcd with those for an earlier kvorum.
func withRegressionGoals(all []Goal) []Goal {
	const tolerance = 1.15
	all = append(slices.DeleteFunc(slices.Clone(all), func(g Goal) bool { return !g.Own && !g.OfFloor }),
		Goal{Workload: "put-1000", Metric: CPUPerOp, Bound: tolerance},
		Goal{Workload: "get-1000", Metric: CPUPerOp, Bound: tolerance})
	for _, goal := range slices.Concat(deployedGoals, listGoals, apiServerGoals) {
		goal.Bound = tolerance
		all = append(all, goal)
	}
	return all
}

var clusterGoals = []Goal{
	{Workload: "put-1000", Metric: CPUPerOp, Bound: 0.45},
	{Workload: "put-1000", Metric: P99, Bound: 0.5},
	{Workload: "put-1000", Metric: OpsPerSecond, AtLeast: true, Bound: 1},
	{Workload: "failover-kill", Metric: FailedRequests, Own: true, Bound: 0},
	{Workload: "failover-kill", Metric: P50, Own: true, Bound: 150},
	{Workload: "failover-freeze", Metric: FailedRequests, Own: true, Bound: 0},
	{Workload: "failover-freeze", Metric: P50, Own: true, Bound: 1200},
	{Workload: "failover-links", Metric: FailedRequests, Own: true, Bound: 0},
	{Workload: "failover-links", Metric: P50, Own: true, Bound: 500},
	{Workload: "move-leader", Metric: Pause, Own: true, Bound: 50},
}

// Outcome is a goal with what was measured.
type Outcome struct {
	Workload string    `json:"workload"`
	Metric   Metric    `json:"metric"`
	Own      bool      `json:"own_value"` // else the ratio
	AtLeast  bool      `json:"at_least"`  // else at most
	Bound    float64   `json:"bound"`
	Measured float64   `json:"measured"`
	Met      bool      `json:"met"`
	Rounds   []float64 `json:"rounds"` // the same of each round by itself
	Floor    string    `json:"floor,omitempty"`
	ToFloor  []float64 `json:"to_floor,omitempty"` // kvorum's value by its value there, in each round
	OfFloor  bool      `json:"of_floor,omitempty"` // Measured and Rounds are ratios to the floor.
	Excess   bool      `json:"excess,omitempty"`   // They and ToFloor are differences instead.
}

// judge holds the report's medians against the goals; a goal whose workload did not run is left out.
func judge(r *Report) []Outcome {
	var outcomes []Outcome
	for _, goal := range r.goals() {
		line := r.line(goal.Workload)
		if line == nil {
			continue
		}
		sample := line.Ratio
		if goal.Own {
			sample = line.Kvorum.Median
		}
		measured, ok := sample[goal.Metric]
		rounds, toFloor := goal.byRound(line), goal.toFloor(r)
		if goal.OfFloor {
			if rounds, ok = toFloor, len(toFloor) > 0; ok {
				measured = middle(toFloor)
			}
		}
		if !ok {
			continue
		}
		met := measured <= goal.Bound
		if goal.AtLeast {
			met = measured >= goal.Bound
		}
		outcomes = append(outcomes, Outcome{goal.Workload, goal.Metric, goal.Own, goal.AtLeast, goal.Bound,
			measured, met, rounds, goal.Floor, toFloor, goal.OfFloor, goal.Excess})
	}
	return outcomes
}

// toFloor is what the floor found in its turns with the goal's work; if it takes none, the ratio of the two runs.
func (g Goal) toFloor(r *Report) []float64 {
	floor := r.line(g.Floor)
	if floor == nil {
		return nil
	}
	own := r.line(g.Workload).Kvorum.Samples
	var values []float64
	for round, sample := range floor.Kvorum.Samples {
		value, ok := sample[g.Metric.toFloor()]
		if !ok && len(own) == len(floor.Kvorum.Samples) {
			value, ok = ratio(own[round], sample)[g.Metric]
			if g.Excess {
				value = own[round][g.Metric] - sample[g.Metric]
			}
		}
		if ok {
			values = append(values, value)
		}
	}
	return values
}

func (g Goal) byRound(line *Line) []float64 {
	if !g.Own && len(line.Etcd.Samples) != len(line.Kvorum.Samples) {
		return nil // a run failed
	}
	var values []float64
	for round, sample := range line.Kvorum.Samples {
		if !g.Own {
			sample = ratio(sample, line.Etcd.Samples[round])
		}
		if value, ok := sample[g.Metric]; ok {
			values = append(values, value)
		}
	}
	return values
}

func (o Outcome) String() string {
	verdict, relation, unit := "missed", "<=", "x"
	if o.Met {
		verdict = "met"
	}
	if o.AtLeast {
		relation = ">="
	}
	if o.Own {
		unit = ""
	}
	floor := ""
	if o.Excess {
		unit, floor = "", " above "+o.Floor
	} else if o.OfFloor {
		floor = " of " + o.Floor
	} else if len(o.ToFloor) > 0 {
		floor = fmt.Sprintf("; %.2fx%s of %s", middle(o.ToFloor), spread(o.ToFloor), o.Floor)
	}
	return fmt.Sprintf("%-6s  %s %s: %.2f%s%s, goal %s %g%s%s", verdict, o.Workload, o.Metric, o.Measured, unit,
		spread(o.Rounds), relation, o.Bound, unit, floor)
}

func spread(rounds []float64) string {
	if len(rounds) < 2 {
		return ""
	}
	return fmt.Sprintf(" (%.2f to %.2f)", slices.Min(rounds), slices.Max(rounds))
}
