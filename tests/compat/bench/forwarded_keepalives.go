package main

import (
	"context"
	"errors"
	"slices"
)

// forwardedKeepalives sends keepalives to the followers, which forward them to the leader. Unlike in
// the other workloads, the CPU time and the memory are those of the leader alone.
func forwardedKeepalives(ctx context.Context, b *Bed) (Sample, error) {
	leader, err := b.Cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	followers := *b
	followers.Cluster = slices.DeleteFunc(slices.Clone(b.Cluster), func(s *Server) bool { return s == leader })
	total := b.Sizes.ManyClients / 2
	args := append([]string{"lease-keepalive"}, loadFlags(total, b.Sizes.Clients, b.Sizes.Conns)...)
	sample, err := withUsage(Cluster{leader}, total, func() (Sample, error) {
		return generate(ctx, &followers, args...)
	})
	if err != nil {
		return nil, err
	}
	current, err := b.Cluster.Leader(ctx)
	if err == nil && current != leader {
		err = errors.New("the leader changed during the measurement")
	}
	return sample, err
}
