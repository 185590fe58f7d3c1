package main

// The "deployed" workloads measure the configuration that Kubernetes clusters run: three members with
// mTLS for peers and clients, and pods of about 12 KB. README.md describes the method.

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	deployedKeyword = "deployed"
	deployedMembers = 3

	// With the default settings, this many writes make a leader drop the start of its Raft log.
	writesForSnapshot = 12_000
)

func deployedSession(sizes Sizes) Session {
	return phasedSession(Workload{keyword: deployedKeyword, configure: snapshotsWithin(sizes.DeployedPods)},
		Workload{Name: "create", Run: deployedCreate},
		Workload{Name: "update", Run: deployedUpdate},
		Workload{Name: "catch-up", Run: deployedCatchUp})
}

var deployedGoals = []Goal{
	{Workload: "deployed-create", Metric: CPUPerOp, Bound: 0.45},
	{Workload: "deployed-create", Metric: P99, Bound: 0.6},
	{Workload: "deployed-update", Metric: CPUPerOp, Bound: 0.6},
	{Workload: "deployed-update", Metric: P99, Bound: 0.5},
	{Workload: "deployed-update", Metric: Anonymous, Bound: 0.65},
	{Workload: "deployed-catch-up", Metric: Took, Bound: 0.5},
	{Workload: "deployed-catch-up", Metric: Sent, Bound: 0.35},
}

// phasedSession returns a session on three members with mTLS. Each phase is named after the keyword of
// `common`, and has its settings.
func phasedSession(common Workload, phases ...Workload) Session {
	var session Session
	for _, phase := range phases {
		workload := common
		workload.members, workload.tls = deployedMembers, true
		workload.Name, workload.phase = common.keyword+"-"+phase.Name, phase.Name
		workload.Run, workload.own = phase.Run, phase.own
		session = append(session, workload)
	}
	return session
}

// snapshotsWithin returns a function that configures a member so that a new member needs a snapshot
// after this number of writes. It keeps the default settings if they suffice.
func snapshotsWithin(writes int) func(*Server) {
	return func(s *Server) {
		if writes < writesForSnapshot {
			s.ownFlags = append(s.ownFlags, fmt.Sprintf("--snapshot-count=%d", max(1, writes/3)),
				fmt.Sprintf("--snapshot-catchup-entries=%d", max(1, writes/6)))
		}
	}
}

// deployedCreate creates the pods. The CPU time includes the flushes and RocksDB compactions that
// continue after the last response.
func deployedCreate(ctx context.Context, b *Bed) (Sample, error) {
	podRate := b.Sizes.DeployedRate / 4
	leaseRate := b.Sizes.DeployedRate - podRate
	b.objects = newK8sObjects(b.Sizes.DeployedPods, leaseRate*nodeLeaseSeconds, podRate, leaseRate)
	if err := b.objects.leases.createInBatches(ctx, b); err != nil {
		return nil, err
	}
	return b.measurePhase(ctx, func() (Sample, error) {
		return withUsage(b.Cluster, b.Sizes.DeployedPods, func() (Sample, error) {
			sample, err := b.objects.createPods(ctx, b.Cluster)
			return sample, errors.Join(err, b.Cluster.awaitBackgroundWork(ctx, b.Sizes.Rest))
		})
	})
}

func (o *k8sObjects) createPods(ctx context.Context, members Cluster) (Sample, error) {
	return writeBusily(ctx, ctx, members, len(o.pods.objects), func(client *clientv3.Client, n int) error {
		return o.pods.create(ctx, client, n)
	})
}

// deployedUpdate sends the traffic for a fixed time, and then reads the members' anonymous memory.
func deployedUpdate(ctx context.Context, b *Bed) (Sample, error) {
	sample, err := b.measureTraffic(ctx, b.Sizes.DeployedWindow)
	if err != nil {
		return nil, err
	}
	mib, err := b.Cluster.sumMiB((*Server).anonymousMiB)
	sample[Anonymous] = mib / float64(len(b.Cluster))
	return sample, err
}

// deployedCatchUp adds a fourth member during the same traffic.
func deployedCatchUp(ctx context.Context, b *Bed) (Sample, error) {
	learner := b.Cluster.spareMember()
	learner.slowStart = 10 * time.Minute
	if _, err := b.Cluster.addLearner(ctx, learner); err != nil {
		return nil, err
	}
	b.announceStartOf(learner)
	sample, err := b.measurePhase(ctx, func() (Sample, error) { return b.objects.catchUp(ctx, b.Cluster, learner) })
	return sample, errors.Join(err, learner.Stop())
}

// spareMember returns a server with the members' settings, and with the next name and ports.
func (c Cluster) spareMember() *Server {
	spare := *c[0]
	spare.name, spare.port = fmt.Sprintf("bench%d", len(c)), c[0].port+2*len(c)
	spare.dir, spare.ownFlags = filepath.Join(filepath.Dir(c[0].dir), spare.name), slices.Clone(c[0].ownFlags)
	spare.cmd, spare.exited = nil, nil
	return &spare
}
