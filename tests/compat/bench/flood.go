package main

// The "flood" workloads measure what one connection with many writes in flight costs other clients,
// and what fairness costs that connection. README.md describes the method.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/cluster/delay"
)

const (
	floodKeyword = "flood"

	floodRoundTrip = 40 * time.Millisecond
	lightInterval  = 20 * time.Millisecond
	putsBeforeLoad = 6
)

type floodScenario struct {
	name             string
	puts, valueBytes int  // The connection keeps this many puts in flight.
	follower         bool // The flood enters through a follower.
	lone             bool // There are no light clients.
	slowDisks        bool // All members have syncDelay.
	distant          bool // The members are floodRoundTrip apart.
}

var floodScenarios = []floodScenario{
	{name: "flood-12k-leader", puts: 2000, valueBytes: 12_000},
	{name: "flood-12k-follower", puts: 2000, valueBytes: 12_000, follower: true},
	{name: "flood-1m-leader", puts: 64, valueBytes: 1_000_000},
	{name: "flood-1m-follower", puts: 64, valueBytes: 1_000_000, follower: true},
	{name: "flood-lone-12k", puts: 2000, valueBytes: 12_000, lone: true},
	{name: "flood-lone-1m", puts: 64, valueBytes: 1_000_000, lone: true},
	{name: "flood-lone-slow-disks", puts: 2000, valueBytes: 12_000, lone: true, slowDisks: true},
	{name: "flood-lone-40ms", puts: 2000, valueBytes: 12_000, lone: true, distant: true},
}

func floodSessions() []Session {
	var all []Session
	for _, scenario := range floodScenarios {
		workload := Workload{Name: scenario.name, Run: scenario.run, keyword: floodKeyword, members: 3, tls: true,
			configure: func(s *Server) { s.controlsSyncs = scenario.slowDisks }}
		if scenario.distant {
			workload.prepare = delayPeers(floodRoundTrip)
		}
		all = append(all, Session{workload})
	}
	return all
}

func floodGoals(againstKvorum bool) []Goal {
	var all []Goal
	for _, s := range floodScenarios {
		all = append(all, Goal{Workload: s.name, Metric: Failed, Own: true})
		if s.lone {
			all = append(all, Goal{Workload: s.name, Metric: OpsPerSecond, AtLeast: true, Bound: 0.9})
		} else if !againstKvorum {
			all = append(all, Goal{Workload: s.name, Metric: P50, Bound: 0.05})
		}
	}
	return all
}

// delayPeers returns a function that makes each member advertise a proxy for its peer port.
func delayPeers(roundTrip time.Duration) func(*Bed) error {
	return func(b *Bed) (err error) {
		for _, member := range b.Cluster {
			if member.peerProxy, err = delay.Listen(fmt.Sprintf("127.0.0.1:%d", member.port+1), roundTrip/2, 0); err != nil {
				return err
			}
		}
		b.Cluster.setInitialCluster()
		return nil
	}
}

func (s floodScenario) run(ctx context.Context, b *Bed) (Sample, error) {
	defer b.Cluster.Kill()
	entry, err := b.Cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	if s.follower {
		entry = b.Cluster[(slices.Index(b.Cluster, entry)+1)%len(b.Cluster)]
	}
	if s.slowDisks {
		for _, member := range b.Cluster {
			member.disk.SetDelay(syncDelay)
		}
	}
	client, err := entry.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for range putsBeforeLoad {
		if _, err := client.Put(ctx, "light", "v"); err != nil {
			return nil, err
		}
	}
	var light []func() error
	if !s.lone {
		conns, err := connectAll(b.Cluster)
		if err != nil {
			return nil, err
		}
		defer conns.Close()
		if light, err = lightRequests(ctx, client, conns); err != nil {
			return nil, err
		}
	}
	return s.measure(ctx, b, pb.NewKVClient(client.ActiveConnection()), light)
}

// lightRequests returns a keepalive on the flooding connection, followed by a put for each of conns.
func lightRequests(ctx context.Context, flooding *clientv3.Client, conns memberClients) ([]func() error, error) {
	lease, err := flooding.Grant(ctx, 3600)
	if err != nil {
		return nil, err
	}
	requests := []func() error{func() error {
		_, err := flooding.KeepAliveOnce(ctx, lease.ID)
		return err
	}}
	for _, conn := range conns {
		requests = append(requests, func() error {
			_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("light"), Value: make([]byte, 256)})
			return err
		})
	}
	return requests, nil
}

// measure counts the flood's puts until the last one has returned. The light requests begin after a
// quarter of the time, when the queues have filled.
func (s floodScenario) measure(ctx context.Context, b *Bed, kv pb.KVClient, light []func() error) (Sample, error) {
	value := make([]byte, s.valueBytes)
	rand.NewChaCha8([32]byte{}).Read(value)
	var succeeded, failed atomic.Int64
	durations := make([][]time.Duration, len(light))
	sample, err := withUsage(b.Cluster, 1, func() (Sample, error) {
		begin := time.Now()
		during, cancel := context.WithTimeout(ctx, b.Sizes.FloodWindow)
		defer cancel()
		var running sync.WaitGroup
		for i := range b.Sizes.part(s.puts) {
			running.Go(func() {
				for during.Err() == nil {
					if _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte(storeKey(i)), Value: value}); err != nil {
						failed.Add(1)
					} else {
						succeeded.Add(1)
					}
				}
			})
		}
		<-time.After(b.Sizes.FloodWindow / 4)
		for i, request := range light {
			running.Go(func() { durations[i] = repeatLightly(during, request, &failed) })
		}
		running.Wait()
		if succeeded.Load() == 0 {
			return nil, errors.New("no put of the flood succeeded")
		}
		return Sample{OpsPerSecond: float64(succeeded.Load()) / time.Since(begin).Seconds()}, nil
	})
	if err != nil {
		return nil, err
	}
	sample[CPUPerOp] /= float64(succeeded.Load())
	sample[Failed] = 100 * float64(failed.Load()) / float64(failed.Load()+succeeded.Load())
	if len(light) > 0 {
		sample[KeepaliveP99] = p99(durations[0])
		for _, puts := range durations[1:] {
			sample[P50], sample[P99] = max(sample[P50], latencies(puts)[P50]), max(sample[P99], p99(puts))
		}
	}
	return sample, nil
}

// repeatLightly starts a request every lightInterval until ctx ends, and returns their durations.
// It does not wait for responses, because slow periods would then have fewer samples.
func repeatLightly(ctx context.Context, request func() error, failed *atomic.Int64) (durations []time.Duration) {
	var running sync.WaitGroup
	var mu sync.Mutex
	ticker := time.NewTicker(lightInterval)
	defer ticker.Stop()
	for more := true; more; more = ctx.Err() == nil {
		running.Go(func() {
			begin := time.Now()
			if request() != nil {
				failed.Add(1)
			}
			mu.Lock()
			defer mu.Unlock()
			durations = append(durations, time.Since(begin))
		})
		<-ticker.C
	}
	running.Wait()
	return durations
}
