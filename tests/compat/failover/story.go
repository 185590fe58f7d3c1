package failover

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"
)

// A story sends consecutive requests on one route. After a failure, its further steps do nothing.
type story struct {
	ctx   context.Context
	trial *Trial
	route *route
	name  string // It is unique, and names the story's objects.
	id    int64  // It is unique, and is the ID of the story's lease.
	// A deletion hides an earlier write that was applied twice, so only half of the stories delete their objects.
	cleansUp bool

	beforeStep func() // It may be nil. It is also called after a failure.

	due    time.Time // The next request's latency counts from this time.
	failed bool
}

// holdAt makes the story call `hold` before one of its steps, which count from 0.
func (s *story) holdAt(step int, hold func()) {
	s.cleansUp = true // The deletions are steps too.
	s.beforeStep = func() {
		if step--; step == -1 {
			hold()
			s.due, s.cleansUp = time.Now(), false
		}
	}
}

// An effect is the version that a write gives an object: a key's version, 1 for any other object, or 0 for a deletion.
type effect struct {
	object  string
	version int64
}

func keyObject(key string) string   { return "key " + key }
func leaseObject(id int64) string   { return fmt.Sprintf("lease %x", id) }
func roleObject(name string) string { return "role " + name }
func userObject(name string) string { return "user " + name }

// step sends one request with `send`, and records its latency, its outcome and its effects.
func (s *story) step(method string, send func(context.Context) error, effects ...effect) {
	if s.beforeStep != nil {
		s.beforeStep()
	}
	if s.failed {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
	defer cancel()
	err := send(ctx)
	took := time.Since(s.due)
	s.due, s.failed = time.Now(), err != nil

	t := s.trial
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Requests++
	t.Slowest = max(t.Slowest, took)
	if s.failed {
		t.Failures = append(t.Failures, Failure{s.route.name, method, err})
	}
	for _, e := range effects {
		allowed := []int64{e.version}
		if before, known := t.versions[e.object]; s.failed && known {
			allowed = append(allowed, before...)
		} else if s.failed {
			allowed = append(allowed, 0)
		}
		t.versions[e.object] = allowed
	}
}

// call is step for an RPC of etcd's API. `response` may be nil.
func (s *story) call(m method, request, response proto.Message, effects ...effect) {
	s.step(m.name(), func(ctx context.Context) error { return s.route.invoke(ctx, m, request, response) }, effects...)
}

// expect records a wrong response, unless the story has failed before.
func (s *story) expect(what string, got, want int64) {
	if s.failed || got == want {
		return
	}
	s.trial.mu.Lock()
	defer s.trial.mu.Unlock()
	s.trial.wrong = append(s.trial.wrong, fmt.Errorf("%s of %s through %s: got %d, want %d", what, s.name, s.route.name, got, want))
}
