package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"kvorum/tests/compat/bench/certs"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// Cluster is all members of one cluster, in the order of their ports; one of them, or more.
type Cluster []*Server

// newCluster makes members whose directories are in dir. Nothing is started. secure: nil in plain text.
func newCluster(binary, dir string, members, port int, secure *certs.Set) Cluster {
	var cluster Cluster
	for i := range members {
		name := fmt.Sprintf("bench%d", i)
		member := &Server{name: name, binary: binary, dir: filepath.Join(dir, name), port: port + 2*i, secure: secure}
		cluster = append(cluster, member)
	}
	cluster.setInitialCluster()
	return cluster
}

func (c Cluster) setInitialCluster() {
	var urls []string
	for _, member := range c {
		urls = append(urls, member.name+"="+member.advertisedPeerURL())
	}
	for _, member := range c {
		member.initialCluster = strings.Join(urls, ",")
	}
}

// Start starts all members on their directories, and returns once each answered a linearizable read.
// On an error some may run.
func (c Cluster) Start(ctx context.Context) error {
	for _, member := range c {
		if err := os.MkdirAll(member.dir, 0o755); err != nil {
			return err
		}
		if err := member.launch(); err != nil {
			return err
		}
	}
	for _, member := range c {
		if err := member.awaitRead(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Stop stops all members that run.
func (c Cluster) Stop() error {
	var failures []error
	for _, member := range c {
		failures = append(failures, member.Stop())
	}
	return errors.Join(failures...)
}

// Kill kills all members, which must run. A clean stop of the last ones can wait seconds for a leadership transfer.
func (c Cluster) Kill() {
	for _, member := range c {
		member.Kill()
	}
}

func (c Cluster) endpoints() string {
	var addrs []string
	for _, member := range c {
		addrs = append(addrs, member.Addr())
	}
	return strings.Join(addrs, ",")
}

// Leader waits until all members, which must run, name one of them as the leader, and returns it.
func (c Cluster) Leader(ctx context.Context) (*Server, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	clients, err := connectAll(c)
	if err != nil {
		return nil, err
	}
	defer clients.Close()
	for {
		leader, err := clients.leader(ctx)
		if err == nil && leader >= 0 {
			return c[leader], nil
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("no leader after %v: %w", startTimeout, errors.Join(ctx.Err(), err))
		case <-time.After(leaderPollInterval):
		}
	}
}

const leaderPollInterval = 20 * time.Millisecond

// leader returns which member all of them call the leader; -1 if they do not agree.
func (m memberClients) leader(ctx context.Context) (int, error) {
	found, leader := -1, uint64(0)
	for i, conn := range m {
		status, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return -1, err
		}
		if i > 0 && status.Leader != leader {
			return -1, nil
		}
		if leader = status.Leader; status.Header.MemberId == leader {
			found = i
		}
	}
	return found, nil
}

// CPU returns what the running members have used so far, summed.
func (c Cluster) CPU() (time.Duration, error) {
	var sum time.Duration
	for _, member := range c {
		used, err := member.CPU()
		if err != nil {
			return 0, fmt.Errorf("a server has exited: %w", err)
		}
		sum += used
	}
	return sum, nil
}

// ResetPeak makes PeakMiB forget what was before, and returns the members' resident memory of now.
func (c Cluster) ResetPeak() (mib float64, err error) {
	return c.sumMiB((*Server).ResetPeak)
}

// PeakMiB returns the sum of each member's highest resident memory since ResetPeak, or since its start.
func (c Cluster) PeakMiB() (mib float64, err error) {
	return c.sumMiB((*Server).PeakMiB)
}

func (c Cluster) sumMiB(of func(*Server) (float64, error)) (sum float64, err error) {
	for _, member := range c {
		mib, err := of(member)
		if err != nil {
			return 0, err
		}
		sum += mib
	}
	return sum, nil
}

// logTails returns the last line of each member's log.
func (c Cluster) logTails() error {
	var tails []error
	for _, member := range c {
		log, _ := os.ReadFile(member.logPath())
		if tail := lastLine(string(log)); tail != "" {
			tails = append(tails, errors.New(tail))
		}
	}
	return errors.Join(tails...)
}

// memberClients are connections to single members, in their order, without clientv3's own tries and
// waits between tries, and redialed almost at once.
type memberClients []*grpc.ClientConn

func connectAll(cluster Cluster) (memberClients, error) {
	return connectAllEvery(cluster, 2*time.Millisecond)
}

// connectAllEvery is like connectAll, with a given pause between two attempts to connect.
func connectAllEvery(cluster Cluster, redial time.Duration) (memberClients, error) {
	var clients memberClients
	for _, member := range cluster {
		transport := insecure.NewCredentials()
		if member.secure != nil {
			transport = credentials.NewTLS(member.secure.ClientConfig())
		}
		conn, err := grpc.NewClient("passthrough:///"+member.Addr(),
			grpc.WithTransportCredentials(transport),
			grpc.WithConnectParams(grpc.ConnectParams{
				Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
				MinConnectTimeout: time.Second,
			}))
		if err != nil {
			return nil, errors.Join(err, clients.Close())
		}
		clients = append(clients, conn)
	}
	return clients, nil
}

func (m memberClients) Close() error {
	var failures []error
	for _, conn := range m {
		failures = append(failures, conn.Close())
	}
	return errors.Join(failures...)
}
