package main

// This file measures what the clients of the surviving members notice of a fault.

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"kvorum/tests/compat/failover"
)

// The delay keeps proposals in flight, so that a broken connection loses some.
const brokenLinkRoundTrip = 100 * time.Millisecond

// A failoverFault begins while `leader` leads. `repair` is nil if the leader survives.
type failoverFault struct {
	inject func(cluster Cluster, leader *Server) error
	repair func(ctx context.Context, leader *Server) error
}

func failoverSessions() []Session {
	kill := failoverFault{
		inject: func(_ Cluster, leader *Server) error {
			leader.Kill()
			return nil
		},
		repair: func(ctx context.Context, leader *Server) error {
			_, err := leader.Start(ctx)
			return err
		},
	}
	freeze := failoverFault{
		inject: func(_ Cluster, leader *Server) error { return leader.cmd.Process.Signal(syscall.SIGSTOP) },
		repair: func(ctx context.Context, leader *Server) error {
			return errors.Join(leader.cmd.Process.Signal(syscall.SIGCONT), leader.awaitRead(ctx))
		},
	}
	breakLinks := failoverFault{inject: func(cluster Cluster, _ *Server) error {
		for _, member := range cluster {
			member.peerProxy.Cut()
		}
		return nil
	}}
	return []Session{
		{{Name: "failover-kill", Run: kill.run}},
		{{Name: "failover-freeze", Run: freeze.run}},
		{{Name: "failover-links", Run: breakLinks.run, prepare: delayPeers(brokenLinkRoundTrip)}},
	}
}

// run injects the fault repeatedly. The sample has the total of failed requests, and the median and the maximum of
// each trial's slowest request.
func (f failoverFault) run(ctx context.Context, b *Bed) (Sample, error) {
	var slowest []time.Duration
	failed := 0
	for range b.Sizes.Faults {
		trial, err := f.try(ctx, b.Cluster)
		if err != nil {
			return nil, err
		}
		slowest, failed = append(slowest, trial.Slowest), failed+len(trial.Failures)
	}
	sample := latencies(slowest)
	sample[FailedRequests] = float64(failed)
	return sample, nil
}

// try returns an error if a write was lost or applied twice.
func (f failoverFault) try(ctx context.Context, cluster Cluster) (*failover.Trial, error) {
	leader, err := cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, member := range cluster {
		all = append(all, member.Addr())
	}
	lost := func(addr string) bool { return f.repair != nil && addr == leader.Addr() }
	setup := failover.Setup{Survivors: slices.DeleteFunc(slices.Clone(all), lost)}
	injected := false
	trial, err := failover.Run(ctx, setup, func() error {
		injected = true
		return f.inject(cluster, leader)
	})
	if injected && f.repair != nil {
		err = errors.Join(err, f.repair(ctx, leader))
	}
	if err != nil {
		return nil, err
	}
	return trial, trial.Verify(ctx, all)
}
