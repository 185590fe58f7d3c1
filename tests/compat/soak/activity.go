package soak

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// operationTimeout allows for an election on an overloaded host.
	operationTimeout = 30 * time.Second
	retryInterval    = 250 * time.Millisecond
	// After a stall, a schedule runs at most this many times faster, which bounds the WAL's size.
	catchUpFactor = 2
)

// operation is one step of an activity, which it sends to the given member.
type operation func(ctx context.Context, m *member) error

// activities runs operations in the background and counts their results. It is thread-safe.
type activities struct {
	ctx     context.Context // All activities stop when it is cancelled.
	members []*member
	running sync.WaitGroup

	mu      sync.Mutex
	tallies map[string]tally
}

// declare makes the run fail unless the activity succeeds at least once.
func (a *activities) declare(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tallies[name] = a.tallies[name]
}

// count records the result of an operation, unless the end of the run has cancelled it.
func (a *activities) count(name string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.tallies[name]
	if err == nil {
		t.Succeeded++
	} else if a.ctx.Err() == nil {
		t.Failed++
		t.LastError = err.Error()
	}
	a.tallies[name] = t
}

func (a *activities) snapshot() map[string]tally {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.tallies)
}

// attempt runs the operation on a random serving member, and returns true if it succeeded.
func (a *activities) attempt(name string, op operation) bool {
	m := a.members[rand.IntN(len(a.members))]
	if !m.serving.Load() {
		m = a.members[rand.IntN(len(agedMembers))]
	}
	ctx, cancel := context.WithTimeout(a.ctx, operationTimeout)
	defer cancel()
	err := op(ctx, m)
	a.count(name, err)
	return err == nil
}

// repeat runs the operation in the background, with pauses whose mean is the interval. The pauses
// vary, so that activities do not stay in phase with each other or with the sampler.
func (a *activities) repeat(name string, interval time.Duration, op operation) {
	a.declare(name)
	a.running.Go(func() {
		for pause(a.ctx, interval*3/4+rand.N(interval/2)) {
			if !a.attempt(name, op) {
				pause(a.ctx, retryInterval)
			}
		}
	})
}

// schedule completes one operation per interval on average. It retries a failed operation, and
// catches up after a stall.
func (a *activities) schedule(name string, interval time.Duration, workers int, op operation) {
	a.declare(name)
	var mu sync.Mutex
	due, earliest := time.Now(), time.Now()
	nextDelay := func() time.Duration {
		mu.Lock()
		defer mu.Unlock()
		due = due.Add(interval)
		delay := max(time.Until(due), time.Until(earliest), 0)
		earliest = time.Now().Add(delay + interval/catchUpFactor)
		return delay
	}
	for range workers {
		a.running.Go(func() {
			for pause(a.ctx, nextDelay()) {
				for !a.attempt(name, op) && pause(a.ctx, retryInterval) {
				}
			}
		})
	}
}
