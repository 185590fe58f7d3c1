package healing

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

const (
	// The delay applies in each direction.
	siteDelay          = 40 * time.Millisecond
	siteTimeout        = time.Second
	siteTrials         = 20
	parallelSiteTrials = 4
	// A transfer takes a round trip each to catch up, to start the election, to vote and to commit.
	transferTime = 4 * 2 * siteDelay
	// A longer time between two acknowledgements counts as an outage.
	longestNormalGap = 150 * time.Millisecond
	observationTime  = 6 * siteTimeout
)

// outageAround writes at the survivors without waiting for responses, calls `fault`, and returns the
// total time in which no write was acknowledged.
func outageAround(t *testing.T, survivors []*member, fault func()) (outage time.Duration) {
	ctx, stop := context.WithCancel(t.Context())
	var (
		writers sync.WaitGroup
		mu      sync.Mutex
		times   []time.Time
	)
	flowing := make(chan struct{})
	markFlowing := sync.OnceFunc(func() { close(flowing) })
	writers.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			<-time.After(loadInterval)
			writers.Go(func() {
				if _, err := survivors[n%len(survivors)].Put(ctx, &pb.PutRequest{Key: []byte("key")}); err == nil {
					mu.Lock()
					defer mu.Unlock()
					times = append(times, time.Now())
					markFlowing()
				}
			})
		}
	})
	select {
	case <-flowing:
		fault()
		<-time.After(observationTime)
	case <-time.After(peers.WaitTimeout):
		t.Error("no write was acknowledged before the fault")
	}
	end := time.Now()
	stop()
	writers.Wait()
	times = append(times, end)
	for i := 1; i < len(times); i++ {
		if gap := times[i].Sub(times[i-1]); gap > longestNormalGap {
			outage += gap
		}
	}
	return outage
}

// runSiteTrial loses each site in turn, the preferred one last. It returns the outages by site, and
// then the time from the catch-up of the preferred member to its leadership.
func runSiteTrial(t *testing.T) []time.Duration {
	h := newHosts(t, 3, 3, fmt.Sprintf("--election-timeout=%d", siteTimeout.Milliseconds()),
		"--heartbeat-interval=100")
	line := h.network.NewDelayLine(siteDelay)
	sites := slices.Collect(slices.Chunk(h.network.Hosts, 1))
	line.Connect(sites...)
	preferred := h.withPriorities(2, 1, 0).start().members[0]
	preferred.awaitLeading()
	began := time.Now()
	preferred.put("key", "")
	if took := time.Since(began); took < 2*siteDelay {
		t.Fatalf("a write took only %v, so the links have no delay", took)
	}

	results := make([]time.Duration, len(sites))
	for i, lost := range slices.Backward(h.members) {
		survivors := slices.Delete(slices.Clone(h.members), i, i+1)
		term := h.members[1].header().RaftTerm
		results[i] = outageAround(t, survivors, func() { h.cutPower(lost) })
		if lost == preferred {
			h.members[1].awaitLeading()
			// A term beyond the first is a transfer or follows a split vote.
			t.Logf("outage %v, terms %d, transfers by the third site %v", results[i].Round(time.Millisecond),
				h.members[1].header().RaftTerm-term, h.members[2].metric("kvorum_leader_priority_transfers_total"))
		}
		line.Connect(sites...)
		lost.Launch()
		// A linearizable read succeeds as soon as the member has caught up.
		retry(t, lost.Range, &pb.RangeRequest{Key: []byte("key")})
	}
	began = time.Now()
	preferred.awaitLeading()
	return append(results, time.Since(began))
}

// The times are checked only with KVORUM_ALL_STEPS=1, because a loaded host does not keep them.
func TestLossOfASite(t *testing.T) {
	var (
		mu      sync.Mutex
		results [4][]time.Duration
	)
	slots := make(chan struct{}, parallelSiteTrials)
	t.Run("trials", func(t *testing.T) {
		for trial := range peers.Rounds(siteTrials) {
			t.Run(fmt.Sprint(trial), func(t *testing.T) {
				t.Parallel()
				slots <- struct{}{}
				t.Cleanup(func() { <-slots })
				times := runSiteTrial(t)
				mu.Lock()
				defer mu.Unlock()
				for i, took := range times {
					results[i] = append(results[i], took.Round(time.Millisecond))
				}
			})
		}
	})
	if len(results[0]) == 0 {
		t.Skip("no trial has ended")
	}
	for i, name := range []string{
		"outage without the preferred site", "outage without the second site",
		"outage without the third site", "from the catch-up to the leadership",
	} {
		slices.Sort(results[i])
		median, worst := results[i][len(results[i])/2], slices.Max(results[i])
		t.Logf("%s, in %d trials: median %v, worst %v", name, len(results[i]), median, worst)
		checked, limit := median, 2*siteTimeout+transferTime
		if i == len(results)-1 {
			checked, limit = worst, 5*time.Second
		}
		if peers.AllSteps() && checked >= limit {
			t.Errorf("%s: %v is not below %v", name, checked, limit)
		}
	}
}
