package main

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const grantWorkers = 200

// grantAndRevoke counts both as one operation.
func grantAndRevoke(ctx context.Context, b *Bed) (Sample, error) {
	total := b.Sizes.ManyClients / 10
	return withUsage(b.Cluster, total, func() (Sample, error) {
		begin := time.Now()
		err := forEach(ctx, b, total, grantWorkers, func(client *clientv3.Client, _ int) error {
			lease, err := client.Grant(ctx, 60)
			if err == nil {
				_, err = client.Revoke(ctx, lease.ID)
			}
			return err
		})
		return Sample{OpsPerSecond: float64(total) / time.Since(begin).Seconds()}, err
	})
}

// expiry has many leases end together. It took as long as the last one was there beyond its time; the
// latencies are those of puts meanwhile.
func expiry(ctx context.Context, b *Bed) (Sample, error) {
	if err := grant(ctx, b, b.Sizes.Leases, b.Sizes.LeaseSeconds); err != nil {
		return nil, err
	}
	lastDue := time.Now().Add(time.Duration(b.Sizes.LeaseSeconds) * time.Second)
	var late time.Duration
	sample, err := besidePuts(ctx, b, func(client *clientv3.Client) error {
		<-time.After(time.Until(lastDue))
		for {
			leases, err := client.Leases(ctx)
			if err != nil || len(leases.Leases) == 0 {
				late = time.Since(lastDue)
				return err
			}
			<-time.After(50 * time.Millisecond)
		}
	})
	if err == nil {
		sample[Took] = milliseconds(late)
	}
	return sample, err
}

// moveLeaderOfLeases hands the leadership of a cluster with many leases to a follower, which has to take
// all of them over. The latencies are those of puts at that follower.
func moveLeaderOfLeases(ctx context.Context, b *Bed) (Sample, error) {
	if err := grant(ctx, b, b.Sizes.ManyLeases, 3600); err != nil {
		return nil, err
	}
	leader, err := b.Cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	old, err := leader.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer old.Close()
	bed := *b
	if bed.Server == leader {
		bed.Server = b.Cluster[1]
	}
	return besidePuts(ctx, &bed, func(client *clientv3.Client) error {
		<-time.After(b.Sizes.Window / 10) // so that puts are under way
		status, err := client.Status(ctx, bed.Server.Addr())
		if err == nil {
			_, err = old.MoveLeader(ctx, status.Header.MemberId)
		}
		return err
	})
}

func grant(ctx context.Context, b *Bed, leases, seconds int) error {
	return forEach(ctx, b, leases, grantWorkers, func(client *clientv3.Client, _ int) error {
		_, err := client.Grant(ctx, int64(seconds))
		return err
	})
}
