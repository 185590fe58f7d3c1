package main

// This file sends the requests of the "distance" workloads.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	distanceRate = 25 // requests per second of each kind on each member

	// This separates any two keepalives of the cluster. More frequent ones would share the leader's
	// confirmation, unlike those of clients that renew every few seconds.
	keepaliveSpacing = time.Second

	followerPrefix = scheduledPrefix + "follower/"
	otherPrefix    = scheduledPrefix + "other/"
	configMapsPath = "/api/v1/namespaces/default/configmaps"
)

// schedule is a fixed list of requests, which is the same in every run.
type schedule struct {
	source   *rand.ChaCha8
	random   *rand.Rand
	window   time.Duration
	requests []plannedRequest
}

type plannedRequest struct {
	offset time.Duration
	row    *timedRequests
	send   func(context.Context) error
}

func newSchedule(window time.Duration) *schedule {
	source := rand.NewChaCha8([32]byte{})
	return &schedule{source: source, random: rand.New(source), window: window}
}

// add plans `rate` requests per second. Each has a random place in its interval, so that it keeps no
// phase with other requests or with the members' ticks.
func (s *schedule) add(row *timedRequests, rate int, plan func(i int, offset time.Duration) func(context.Context) error) {
	interval := time.Second / time.Duration(rate)
	for i := range int(s.window / interval) {
		offset := time.Duration(i)*interval + s.below(interval)
		s.requests = append(s.requests, plannedRequest{offset, row, plan(i, offset)})
	}
}

func (s *schedule) below(limit time.Duration) time.Duration {
	return time.Duration(s.random.Int64N(int64(limit)))
}

func (s *schedule) key(prefix string) string { return fmt.Sprint(prefix, s.random.IntN(scheduledKeys)) }

func (s *schedule) addPuts(row *timedRequests, rate int, client *clientv3.Client, prefix string) {
	s.add(row, rate, func(i int, offset time.Duration) func(context.Context) error {
		return sending(client, clientv3.OpPut(s.key(prefix), scheduledValue(s.source, i, offset)))
	})
}

// addKeepalives renews a lease at the leader and one at a follower in turn.
func (s *schedule) addKeepalives(ctx context.Context, rows distanceRows, leader, follower *clientv3.Client) error {
	spacing := min(keepaliveSpacing, s.window/2)
	for turn, row := range []string{keepaliveAtLeader, keepaliveAtFollower} {
		client := []*clientv3.Client{leader, follower}[turn]
		lease, err := client.Grant(ctx, 3600)
		if err != nil {
			return err
		}
		renew := func(ctx context.Context) error {
			_, err := client.KeepAliveOnce(ctx, lease.ID)
			return err
		}
		if err := renew(ctx); err != nil {
			return err
		}
		for end := time.Duration(turn+1) * spacing; end <= s.window; end += 2 * spacing {
			s.requests = append(s.requests, plannedRequest{end - s.below(spacing/5), rows[row], renew})
		}
	}
	return nil
}

// run sends each request at its time, without waiting for earlier ones, and returns when all have ended.
func (s *schedule) run(ctx context.Context, begin time.Time) {
	slices.SortFunc(s.requests, func(a, b plannedRequest) int { return cmp.Compare(a.offset, b.offset) })
	var running sync.WaitGroup
	defer running.Wait()
	for _, request := range s.requests {
		if ctx.Err() != nil {
			return
		}
		due := begin.Add(request.offset)
		sleepPrecisely(due)
		running.Go(func() { request.row.do(ctx, request.send, due) })
	}
}

// requestsBesideWrites returns the load of requestRows, with so many further writes per second.
func requestsBesideWrites(rate int) func(context.Context, *Bed, Cluster, distanceRows) error {
	return func(ctx context.Context, b *Bed, members Cluster, rows distanceRows) error {
		ctx, cancel := context.WithTimeout(ctx, b.Sizes.DistanceWindow+time.Minute)
		defer cancel()
		var clients []*clientv3.Client
		for _, member := range members {
			client, err := member.Connect(ctx)
			if err != nil {
				return err
			}
			defer client.Close()
			if _, err := client.Put(ctx, "connected", ""); err != nil {
				return err
			}
			clients = append(clients, client)
		}
		s := newSchedule(b.Sizes.DistanceWindow)
		further := &timedRequests{}
		for i, client := range clients {
			writes, reads, prefix := rows[writeAtFollower], rows[readAtFollower], followerPrefix
			if i == 0 {
				writes, reads, prefix = rows[writeAtLeader], rows[readAtLeader], otherPrefix
			}
			s.addPuts(writes, distanceRate, client, prefix)
			s.add(reads, distanceRate, func(int, time.Duration) func(context.Context) error {
				return sending(client, clientv3.OpGet(s.key(followerPrefix)))
			})
			if rate > 0 {
				s.addPuts(further, rate/len(clients), client, otherPrefix)
			}
		}
		if err := s.addKeepalives(ctx, rows, clients[0], clients[1]); err != nil {
			return err
		}
		err := s.runWatched(ctx, clients[1:], rows[eventAtFollower])
		rows[writeAtLeader].failed += further.failed
		return err
	}
}

// runWatched is run with a watch at each follower. It adds the events of the followers' writes to `events`.
func (s *schedule) runWatched(ctx context.Context, followers []*clientv3.Client, events *timedRequests) error {
	before, err := followers[0].Get(ctx, scheduledEndKey)
	if err != nil {
		return err
	}
	var watches []clientv3.WatchChan
	for _, client := range followers {
		watches = append(watches,
			client.Watch(ctx, scheduledPrefix, clientv3.WithPrefix(), clientv3.WithRev(before.Header.Revision+1)))
	}
	took, failures := make([][]time.Duration, len(watches)), make([]error, len(watches))
	var watchers sync.WaitGroup
	begin := time.Now()
	for i, watch := range watches {
		watchers.Go(func() {
			took[i], failures[i] = watchScheduled(ctx, watch, before.Header.Revision, followerPrefix, begin)
		})
	}
	s.run(ctx, begin)
	_, err = followers[0].Put(ctx, scheduledEndKey, "")
	watchers.Wait()
	events.took = slices.Concat(took...)
	return errors.Join(append(failures, err)...)
}

// requestConfigMaps creates and gets ConfigMaps through a kube-apiserver whose only endpoint is a follower.
func requestConfigMaps(ctx context.Context, b *Bed, members Cluster, rows distanceRows) error {
	ctx, cancel := context.WithTimeout(ctx, b.Sizes.DistanceWindow+apiServerTimeout)
	defer cancel()
	server, err := newKubeAPIServer(b, members[1:2])
	if err != nil {
		return err
	}
	s := newSchedule(b.Sizes.DistanceWindow)
	creating := func(name string) func(context.Context) error {
		body := fmt.Sprintf(`{"metadata":{"name":%q},"data":{"value":"%0512d"}}`, name, 0)
		return func(ctx context.Context) error {
			_, err := server.request(ctx, http.MethodPost, configMapsPath, "*/*", body)
			return err
		}
	}
	s.add(rows[createConfigMap], distanceRate, func(int, time.Duration) func(context.Context) error {
		return creating(fmt.Sprintf("%016x", s.random.Uint64()))
	})
	s.add(rows[getConfigMap], distanceRate, func(int, time.Duration) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := server.get(ctx, configMapsPath+"/first", "*/*") // Without a resourceVersion, it is linearizable.
			return err
		}
	})
	return server.whileReady(ctx, func() error {
		// The API server may create the namespace only after it has become ready.
		for err := creating("first")(ctx); err != nil; err = creating("first")(ctx) {
			if sleep(ctx, apiServerPollInterval) != nil {
				return err
			}
		}
		s.run(ctx, time.Now())
		return nil
	})
}
