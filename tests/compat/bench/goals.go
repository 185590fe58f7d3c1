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
	Floor    string  // The workload that is the baseline.
	OfFloor  bool    // The bound is for the ratio to kvorum's value in Floor, not to the reference's value.
	Excess   bool    // With OfFloor, the bound is for the difference instead of the ratio.
}

// goals returns the goals of all workloads.
func (r *Report) goals() []Goal {
	all := slices.Concat(oneMemberGoals, deletionGoals, snapDBGoals, failoverGoals, deployedGoals, listGoals, apiServerGoals,
		largeGoals(), slowDiskGoals(), distanceGoals())
	if r.AgainstKvorum {
		all = withRegressionGoals(all)
	}
	return append(all, floodGoals(r.AgainstKvorum)...)
}

var oneMemberGoals = []Goal{
	{Workload: "put-1", Metric: P50, Bound: 0.8},
	{Workload: "put-1", Metric: CPUPerOp, Bound: 0.6},
	{Workload: "put-1000", Metric: CPUPerOp, Bound: 0.45},
	{Workload: "put-1000", Metric: P99, Bound: 0.5},
	{Workload: "put-1000", Metric: OpsPerSecond, AtLeast: true, Bound: 1},
	{Workload: "get-1", Metric: P50, Bound: 1},
	{Workload: "get-1000", Metric: CPUPerOp, Bound: 0.6},
	{Workload: "watch-delay", Metric: WatchP99, Bound: 0.8},
	{Workload: "list", Metric: PeakGrowth, Bound: 0.5},
	{Workload: "restart", Metric: Took, Bound: 0.4},
	{Workload: "compaction", Metric: Pause, Own: true, Bound: 50},
	{Workload: "defragmentation", Metric: Pause, Own: true, Bound: 50},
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

var failoverGoals = []Goal{
	{Workload: "failover-kill", Metric: FailedRequests, Own: true, Bound: 0},
	{Workload: "failover-kill", Metric: P50, Own: true, Bound: 150},
	{Workload: "failover-freeze", Metric: FailedRequests, Own: true, Bound: 0},
	{Workload: "failover-freeze", Metric: P50, Own: true, Bound: 1200},
	{Workload: "failover-links", Metric: FailedRequests, Own: true, Bound: 0},
	{Workload: "failover-links", Metric: P50, Own: true, Bound: 500},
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

// toFloor returns the ratio to the baseline in each round, or the difference. It returns nil if a run has failed.
func (g Goal) toFloor(r *Report) []float64 {
	floor, own := r.line(g.Floor), r.line(g.Workload).Kvorum.Samples
	if floor == nil || len(own) != len(floor.Kvorum.Samples) {
		return nil
	}
	var values []float64
	for round, sample := range floor.Kvorum.Samples {
		value, ok := ratio(own[round], sample)[g.Metric]
		if g.Excess {
			value = own[round][g.Metric] - sample[g.Metric]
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
