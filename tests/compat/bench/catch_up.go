package main

// This file adds a member to a running cluster, and measures how it catches up.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"kvorum/tests/compat/bench/peerbytes"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const (
	catchUpPollInterval = 50 * time.Millisecond
	// Both servers log this message after they have installed a snapshot from the leader.
	snapshotApplied = `"applied snapshot"`
)

// changeMembers calls change until the cluster accepts it. A cluster refuses a membership change in
// the first seconds after a member has connected, and the promotion of a learner that lags.
func changeMembers(ctx context.Context, server *Server, change func(context.Context, *clientv3.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	client, err := server.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		err := change(ctx, client)
		refused := errors.Is(err, rpctypes.ErrUnhealthy) || errors.Is(err, rpctypes.ErrMemberLearnerNotReady)
		if !refused || sleep(ctx, 4*catchUpPollInterval) != nil {
			return err
		}
	}
}

// addLearner adds a member to the cluster as a learner, as kubeadm does, and prepares its first start
// on an empty directory. It returns the member's ID.
func (c Cluster) addLearner(ctx context.Context, learner *Server) (id uint64, err error) {
	var urls []string
	for _, member := range append(slices.Clone(c), learner) {
		urls = append(urls, member.name+"="+member.peerURL())
	}
	learner.initialCluster, learner.joins = strings.Join(urls, ","), true
	if err := errors.Join(os.RemoveAll(learner.dir), os.MkdirAll(learner.dir, 0o755)); err != nil {
		return 0, err
	}
	err = changeMembers(ctx, c[0], func(ctx context.Context, client *clientv3.Client) error {
		response, err := client.MemberAddAsLearner(ctx, []string{learner.peerURL()})
		if err == nil {
			id = response.Member.ID
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	// The learner may fetch the member list from any member. A linearizable read applies the change.
	for _, member := range c {
		if err := member.awaitRead(ctx); err != nil {
			return 0, err
		}
	}
	return id, nil
}

// catchUp starts a learner during the traffic to the other members. The sample is that of the traffic,
// with the time until the learner has caught up, and the bytes that it has received from its peers.
func (o *k8sObjects) catchUp(ctx context.Context, members Cluster, learner *Server) (Sample, error) {
	var received *peerbytes.Counter
	sample, err := o.duringTraffic(ctx, members, func() error {
		if err := learner.launch(); err != nil {
			return err
		}
		received = peerbytes.Start(learner.pid(), learner.port)
		return errors.Join(learner.awaitCatchUp(ctx, members[0]), received.Stop())
	})
	if err != nil {
		return nil, err
	}
	if log, err := os.ReadFile(learner.logPath()); err != nil || !bytes.Contains(log, []byte(snapshotApplied)) {
		return nil, errors.Join(errors.New("the new member caught up without a snapshot"), err)
	}
	delete(sample, CPUPerOp) // Most of the CPU time is not that of the writes.
	sample[Sent] = mebibytes(received.Total())
	return sample, nil
}

// awaitCatchUp waits until the server has reached the other member's current revision, which requires
// the snapshot. It then does so again, for the writes that have accumulated meanwhile.
func (s *Server) awaitCatchUp(ctx context.Context, other *Server) error {
	ctx, cancel := context.WithTimeout(ctx, s.startTimeout())
	defer cancel()
	clients, err := connectAllEvery(Cluster{other, s}, catchUpPollInterval)
	if err != nil {
		return err
	}
	defer clients.Close()
	for range 2 {
		target, err := pb.NewMaintenanceClient(clients[0]).Status(ctx, &pb.StatusRequest{}, grpc.WaitForReady(true))
		if err == nil {
			err = s.awaitRevision(ctx, pb.NewMaintenanceClient(clients[1]), target.Header.Revision)
		}
		if err != nil {
			return fmt.Errorf("%s has not caught up: %w", s.name, err)
		}
	}
	return nil
}

func (s *Server) awaitRevision(ctx context.Context, client pb.MaintenanceClient, revision int64) error {
	for len(s.exited) == 0 {
		// Until the server serves clients, this request fails or blocks.
		poll, cancel := context.WithTimeout(ctx, 5*time.Second)
		status, err := client.Status(poll, &pb.StatusRequest{})
		cancel()
		if err == nil && status.Header.Revision >= revision {
			return nil
		}
		if err := sleep(ctx, catchUpPollInterval); err != nil {
			return err
		}
	}
	return errors.Join(errors.New("it has exited"), Cluster{s}.logTails())
}
