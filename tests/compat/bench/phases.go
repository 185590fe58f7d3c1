package main

// The workloads of the "deployed", "large", "lists" and "apiserver-start" sessions are phases. They can be
// selected with --phases, and they announce their measured part with the members' PIDs, so that a
// profiler can attach.
// The phases of the sweep can be selected in the same way.

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// withPhases returns the session without the phases that are not named. The first phase always
// remains, because it stores the objects. An empty list selects all phases.
func (s Session) withPhases(names []string) Session {
	if len(names) == 0 || s[0].phase == "" {
		return s
	}
	return slices.DeleteFunc(slices.Clone(s), func(w Workload) bool {
		return w.Name != s[0].Name && !slices.Contains(names, w.phase)
	})
}

// withMatchingPhases returns the session without the independent phases whose workloads do not match.
// The first phase always remains.
func (s Session) withMatchingPhases(only *regexp.Regexp) Session {
	return slices.DeleteFunc(slices.Clone(s), func(w Workload) bool {
		return w.independentPhases && w.Name != s[0].Name && !only.MatchString(w.Name)
	})
}

// loadsInVain reports whether the session would only store objects for phases that --phases omits.
func (s Session) loadsInVain(names []string) bool {
	return s[0].independentPhases && len(s) == 1 && len(names) > 0 && !slices.Contains(names, s[0].phase)
}

// checkPhases returns an error if --phases names a phase that no selected session has.
func (p Plan) checkPhases() error {
	names := p.Phases
	p.Phases = nil
	var known []string
	for _, workload := range slices.Concat(p.selected()...) {
		if workload.phase != "" && !slices.Contains(known, workload.phase) {
			known = append(known, workload.phase)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("invalid --phases: %q is not among the phases that --run selects, %q", name, known)
		}
	}
	return nil
}

// measurePhase announces the start and the end of `measure`.
func (b *Bed) measurePhase(ctx context.Context, measure func() (Sample, error)) (Sample, error) {
	leader, err := b.Cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	// The live heap is small, so the garbage collector would otherwise run after every few hundred pods.
	defer runtime.KeepAlive(make([]byte, 64<<20))
	var pids []string
	for _, member := range b.Cluster {
		pids = append(pids, strconv.Itoa(member.pid()))
	}
	b.announce(fmt.Sprintf("begin pids=%s leader=%d", strings.Join(pids, ","), leader.pid()))
	defer b.announce("end")
	return measure()
}

// measureTraffic is a phase in which the cluster only serves the API servers' traffic.
func (b *Bed) measureTraffic(ctx context.Context, duration time.Duration) (Sample, error) {
	sample, err := b.measurePhase(ctx, func() (Sample, error) {
		return b.objects.duringTraffic(ctx, b.Cluster, func() error { return sleep(ctx, duration) })
	})
	delete(sample, Took)
	return sample, err
}

// announceStartOf announces the PID of a member that starts during the phase.
func (b *Bed) announceStartOf(member *Server) {
	member.launched = func() {
		b.announce(fmt.Sprintf("started pid=%d", member.pid()))
		member.launched = nil
	}
}

// summary lists the sample's values in the order of the report's columns.
func (s Sample) summary() string {
	var parts []string
	for _, metric := range metrics {
		if value, ok := s[metric]; ok {
			parts = append(parts, fmt.Sprintf("%s=%s", metric, threeDigits(value)))
		}
	}
	return strings.Join(parts, " ")
}
