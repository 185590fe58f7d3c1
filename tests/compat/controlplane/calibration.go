package controlplane

import (
	"fmt"
	"time"
)

const (
	calibrationStep = 30 * time.Second
	// These limits follow Kubernetes' SLOs for mutating API calls and for pod startup.
	mutatingP99Limit = time.Second
	rolloutLimit     = 5 * time.Second
)

// calibration is the result of growing a cluster on etcd until the host no longer sustains it.
type calibration struct {
	Steps []step
	Host  hostLoad
}

// step is the measurement of one size.
type step struct {
	Nodes                        int
	GrowthError                  string // set if the cluster did not reach this size
	Mutating                     latency
	SlowestRollout               time.Duration
	FailedNodes, LostLeaderships int
}

// overload returns the reason why the host does not sustain this size, or "".
func (s step) overload() string {
	switch {
	case s.GrowthError != "":
		return s.GrowthError
	case s.FailedNodes > 0:
		return "nodes became NotReady"
	case s.LostLeaderships > 0:
		return "a controller lost its leadership"
	case s.Mutating.Requests == 0:
		return "no mutating request was served"
	case s.Mutating.P99 >= mutatingP99Limit:
		return fmt.Sprint("the p99 latency reached ", mutatingP99Limit)
	case s.SlowestRollout >= rolloutLimit:
		return fmt.Sprint("a rollout lasted ", rolloutLimit)
	}
	return ""
}

// sustainedNodes returns the last size before the first overload, or 0.
func (c calibration) sustainedNodes() int {
	nodes := 0
	for _, s := range c.Steps {
		if s.overload() != "" {
			break
		}
		nodes = s.Nodes
	}
	return nodes
}

// calibrate grows the cluster by a quarter at a time, until the first overload.
func (p *plane) calibrate(firstNodes int) []step {
	p.startProbe()
	var steps []step
	for nodes := firstNodes; ; nodes += (nodes + 3) / 4 {
		measured := p.measureSize(nodes)
		p.t.Logf("%+v", measured)
		if steps = append(steps, measured); measured.overload() != "" {
			return steps
		}
	}
}

func (p *plane) measureSize(nodes int) step {
	result := step{Nodes: nodes}
	if result.GrowthError = describe(p.grow(nodes)); result.GrowthError != "" {
		return result
	}
	before := p.metrics()
	defer p.startChurn()()
	polls := time.NewTicker(100 * time.Millisecond)
	defer polls.Stop()
	for start := time.Now(); time.Since(start) < calibrationStep; <-polls.C {
		result.SlowestRollout = max(result.SlowestRollout, p.status().OldestRollout)
	}
	result.Mutating = p.metrics().mutating.since(before.mutating)
	result.FailedNodes, result.LostLeaderships = p.status().FailedNodes, p.lostLeaderships()
	return result
}
