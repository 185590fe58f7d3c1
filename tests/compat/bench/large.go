package main

// The "large" workloads operate three members with mTLS, limited memory and tens of gigabytes of pods,
// under the traffic of a Kubernetes cluster. README.md describes the method.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/bench/confine"
	"kvorum/tests/compat/bench/k8sobjects"
)

const (
	largeKeyword = "large"

	// The history has one old revision for every four pods, and so is a fifth of the logical size.
	podsPerOldRevision = 4
	// largeTimeout bounds a start, a catch-up and a base backup.
	largeTimeout = 3 * time.Hour
	// progressWrites is the number of writes between two progress messages.
	progressWrites = 100_000
)

func (s Sizes) largePods() int {
	return max(1, int(s.LargeBytes/k8sobjects.PodBytes)*podsPerOldRevision/(podsPerOldRevision+1))
}

func largeSession(sizes Sizes) Session {
	configure := func(s *Server) {
		s.quotaBytes, s.slowStart = max(usualQuota, 4*sizes.LargeBytes), largeTimeout
		snapshotsWithin(sizes.largePods())(s)
	}
	return phasedSession(Workload{keyword: largeKeyword, configure: configure, resumable: true, prepare: prepareLarge, kvorumByDefault: true},
		Workload{Name: "fill", Run: largeFill},
		Workload{Name: "traffic", Run: largePhase(largeTraffic)},
		Workload{Name: "list", Run: largePhase(largeList)},
		Workload{Name: "restart", Run: largePhase(largeRestart((*Server).Stop))},
		Workload{Name: "crash", Run: largePhase(largeRestart(func(s *Server) error { s.Kill(); return nil }))},
		Workload{Name: "replace", Run: largePhase(largeReplace)},
		Workload{Name: "backup", Run: largeBackup, own: true},
		// The compaction is late, so that the other phases have the full logical size.
		Workload{Name: "compaction", Run: largePhase(largeCompaction)},
		Workload{Name: "recompaction", Run: largePhase(largeRecompaction)},
		Workload{Name: "restore", Run: largeRestore, own: true})
}

func largeGoals() []Goal {
	all := []Goal{
		{Workload: "large-fill", Metric: DiskShare, Own: true, Bound: 50},
		{Workload: "large-restart", Metric: Took, Own: true, Bound: 15_000},
		{Workload: "large-crash", Metric: Took, Own: true, Bound: 15_000},
		{Workload: "large-compaction", Metric: ThroughputLoss, Own: true, Bound: 10},
	}
	for _, phase := range largeSession(fullSizes) {
		all = append(all, Goal{Workload: phase.Name, Metric: LeaderChanges, Own: true})
	}
	return all
}

// prepareLarge opens the state of the directory, and gives each member its cgroup.
func prepareLarge(b *Bed) (err error) {
	if b.large, err = openLargeState(b.dir, b.Sizes, b.Server.port); err != nil {
		return err
	}
	for _, member := range b.Cluster {
		if member.cgroup, err = confine.NewCgroup(member.name, b.Sizes.MemberBytes); err != nil {
			return err
		}
	}
	return nil
}

// largePhase adds to a phase's sample the leader changes meanwhile, which are counted as Raft terms,
// and the members' memory and disk use afterwards.
func largePhase(run func(context.Context, *Bed) (Sample, error)) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		before, err := b.Server.status(ctx)
		if err != nil {
			return nil, err
		}
		sample, err := run(ctx, b)
		if err != nil {
			return nil, err
		}
		after, err := b.Server.status(ctx)
		if err != nil {
			return nil, err
		}
		anonymous, err := b.Cluster.sumMiB((*Server).anonymousMiB)
		if err != nil {
			return nil, err
		}
		disk, err := b.Cluster.largestDataDir()
		sample[LeaderChanges] = float64(after.RaftTerm - before.RaftTerm)
		sample[Anonymous], sample[Disk] = anonymous/float64(len(b.Cluster)), mebibytes(disk)
		return sample, err
	}
}

func (s *Server) status(ctx context.Context) (*clientv3.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	client, err := s.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.Status(ctx, s.Addr())
}

// largeFill stores the objects and their history. On a directory that has them, it only reads their
// revisions, and returns the sample of the run that stored them.
func largeFill(ctx context.Context, b *Bed) (Sample, error) {
	nodes := b.Sizes.LargeNodes
	b.objects = newK8sObjects(b.Sizes.largePods(), b.Sizes.part(nodes),
		max(1, nodes*podsPerNode/podUpdateSeconds), max(1, nodes/nodeLeaseSeconds))
	pods := b.objects.pods
	if b.large.Fill != nil {
		b.announce("resumed")
		return b.large.Fill, errors.Join(pods.loadRevisions(ctx, b.Server), b.objects.leases.loadRevisions(ctx, b.Server))
	}
	if err := b.objects.leases.createInBatches(ctx, b); err != nil {
		return nil, err
	}
	writes := len(pods.objects) + len(pods.objects)/podsPerOldRevision
	sample, err := largePhase(func(ctx context.Context, b *Bed) (Sample, error) {
		return b.measurePhase(ctx, func() (Sample, error) {
			return withUsage(b.Cluster, writes, func() (Sample, error) {
				begin := time.Now()
				sample, err := writeBusily(ctx, ctx, b.Cluster, len(pods.objects), b.withProgress("created",
					func(client *clientv3.Client, n int) error { return pods.create(ctx, client, n) }))
				if err == nil {
					err = writeHistory(ctx, b)
				}
				if err != nil {
					return nil, err
				}
				sample[Took] = milliseconds(time.Since(begin))
				return sample, b.Cluster.awaitBackgroundWork(ctx, 10*b.Sizes.Rest)
			})
		})
	})(ctx, b)
	if err != nil {
		return nil, err
	}
	sample[Logical] = mebibytes(uint64(pods.writtenBytes.Load()))
	sample[DiskShare] = 100 * sample[Disk] / sample[Logical]
	b.large.Fill = sample
	return sample, b.large.save()
}

// withProgress returns a function that calls write, and announces every progressWrites-th call.
func (b *Bed) withProgress(verb string, write func(*clientv3.Client, int) error) func(*clientv3.Client, int) error {
	return func(client *clientv3.Client, n int) error {
		if n > 0 && n%progressWrites == 0 {
			b.announce(fmt.Sprintf("%s %d pods", verb, n))
		}
		return write(client, n)
	}
}

// updatePods updates a number of pods from closed-loop clients, or fewer if `stop` is done first.
func updatePods(ctx, stop context.Context, b *Bed, count int) (Sample, error) {
	pods := b.objects.pods
	return writeBusily(ctx, stop, b.Cluster, count, b.withProgress("updated", func(client *clientv3.Client, _ int) error {
		_, err := pods.write(ctx, client, pods.nextToUpdate())
		return err
	}))
}

func writeHistory(ctx context.Context, b *Bed) error {
	_, err := updatePods(ctx, ctx, b, b.Sizes.largePods()/podsPerOldRevision)
	return err
}

func largeTraffic(ctx context.Context, b *Bed) (Sample, error) {
	return b.measureTraffic(ctx, b.Sizes.LargeWindow)
}

// largeList lists all objects from a follower, as an API server does when it starts.
func largeList(ctx context.Context, b *Bed) (Sample, error) {
	follower, _, err := b.Cluster.splitOffFollower(ctx)
	if err != nil {
		return nil, err
	}
	return b.measurePhase(ctx, func() (Sample, error) {
		return b.objects.duringTraffic(ctx, b.Cluster, func() error {
			for _, r := range b.objects.resources() {
				if _, err := r.listInChildProcess(ctx, follower); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// splitOffFollower returns one follower, and the other members.
func (c Cluster) splitOffFollower(ctx context.Context) (*Server, Cluster, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return nil, nil, err
	}
	i := (slices.Index(c, leader) + 1) % len(c)
	return c[i], slices.Delete(slices.Clone(c), i, i+1), nil
}

// largeRestart ends a follower and starts it again, during the traffic to the other members. The
// duration is from the start of the process to its first linearizable read.
func largeRestart(end func(*Server) error) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		follower, others, err := b.Cluster.splitOffFollower(ctx)
		if err != nil {
			return nil, err
		}
		b.announceStartOf(follower)
		var took time.Duration
		sample, err := b.measurePhase(ctx, func() (Sample, error) {
			return b.objects.duringTraffic(ctx, others, func() (err error) {
				// The follower first applies some writes, which a crash leaves only in its WAL.
				if err = errors.Join(sleep(ctx, b.Sizes.Window), end(follower)); err == nil {
					took, err = follower.Start(ctx)
				}
				return err
			})
		})
		if err != nil {
			return nil, err
		}
		delete(sample, CPUPerOp) // It lacks the follower's share.
		sample[Took] = milliseconds(took)
		return sample, b.objects.expectStored(ctx, follower)
	}
}

// expectStored returns an error unless the server has the right number of objects.
func (o *k8sObjects) expectStored(ctx context.Context, server *Server) error {
	for _, r := range o.resources() {
		if err := server.expectKeys(ctx, r.prefix, len(r.objects)); err != nil {
			return err
		}
	}
	return nil
}

// largeReplace removes a follower and deletes its data. A new member takes its place, catches up
// during the traffic to the others, and is promoted.
func largeReplace(ctx context.Context, b *Bed) (Sample, error) {
	follower, others, err := b.Cluster.splitOffFollower(ctx)
	if err != nil {
		return nil, err
	}
	old, err := follower.status(ctx)
	if err != nil {
		return nil, err
	}
	follower.Kill()
	err = changeMembers(ctx, others[0], func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberRemove(ctx, old.Header.MemberId)
		return err
	})
	if err != nil {
		return nil, err
	}
	id, err := others.addLearner(ctx, follower)
	if err != nil {
		return nil, err
	}
	remaining := *b
	remaining.Cluster = others
	b.announceStartOf(follower)
	sample, err := remaining.measurePhase(ctx, func() (Sample, error) { return b.objects.catchUp(ctx, others, follower) })
	if err != nil {
		return nil, err
	}
	err = changeMembers(ctx, others[0], func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberPromote(ctx, id)
		return err
	})
	if err != nil {
		return nil, err
	}
	return sample, errors.Join(follower.awaitRead(ctx), b.objects.expectStored(ctx, follower))
}

// expectKeys returns an error unless the server has this number of keys under the prefix.
func (s *Server) expectKeys(ctx context.Context, prefix string, keys int) error {
	client, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	response, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err == nil && response.Count != int64(keys) {
		err = fmt.Errorf("%s has %d keys under %s, expected %d", s.name, response.Count, prefix, keys)
	}
	return err
}
