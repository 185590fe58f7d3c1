// Package failover counts the requests that a fault of a cluster fails, and checks that no write is lost or applied
// twice. The tests of this folder and the benchmark share it.
//
// The load follows a fixed schedule, so a request that hangs delays no other. At each tick, a story begins on the next
// route. A story is a few consecutive requests for objects that no other story uses, and it ends at its first failure.
// No client of the load retries a request, except for the kube-apiserver's own.
package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	storyInterval = 10 * time.Millisecond
	// The load runs this long before the fault, and after every route has recovered from it.
	margin = 300 * time.Millisecond
	// This exceeds the 7 s after which a server gives up, so that a failure has the server's error.
	requestTimeout  = 10 * time.Second
	recoveryTimeout = 30 * time.Second
)

// Setup says where the load goes.
type Setup struct {
	Survivors []string   // The client addresses of the members that the fault spares.
	APIServer *APIServer // It may be nil, and otherwise uses only the survivors.
	// If authentication is enabled, the clients log in as this user, who has the role root.
	User, Password string
	// An outage stops each scheduled story at its first request. EveryStep therefore adds two bursts, just before and
	// just after the fault begins. Each has every request of every plot on every route.
	EveryStep bool
}

// Failure is a request that has failed.
type Failure struct {
	Route, Method string
	Err           error
}

// Trial is the outcome of one fault under load.
type Trial struct {
	Requests int
	Slowest  time.Duration // It includes failed requests.
	Failures []Failure

	setup   Setup
	id      int64 // It distinguishes this trial's objects from those of others.
	stories atomic.Int64

	mu        sync.Mutex
	versions  map[string][]int64   // The versions that each object may have now; 0 means absent.
	completed map[*route]time.Time // When the latest story that has succeeded on a route was due.
	wrong     []error              // Responses that contradict the story so far.
}

// Run calls `inject` under load. It returns when every route has completed a story that began after `inject` had
// returned, and all requests have ended.
func Run(ctx context.Context, setup Setup, inject func() error) (*Trial, error) {
	routes, closeRoutes, err := connect(ctx, setup)
	defer closeRoutes()
	if err != nil {
		return nil, err
	}
	t := &Trial{setup: setup, id: 1 + rand.Int64N(1<<30), versions: map[string][]int64{},
		completed: map[*route]time.Time{}}
	scheduling, stop := context.WithCancel(ctx)
	var load sync.WaitGroup
	before, after := make(chan struct{}), make(chan struct{})
	if setup.EveryStep {
		t.prepareBurst(ctx, routes, before, &load)
		t.prepareBurst(ctx, routes, after, &load)
	}
	load.Go(func() { t.schedule(ctx, scheduling, routes) })
	err = t.awaitService(ctx, routes, time.Now())
	close(before)
	if err == nil {
		err = inject()
	}
	close(after)
	if err == nil {
		err = t.awaitService(ctx, routes, time.Now())
	}
	stop()
	load.Wait()
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, t.DescribeFailures())
	}
	return t, nil
}

func (t *Trial) newStory(ctx context.Context, r *route, due time.Time) *story {
	n := t.stories.Add(1)
	return &story{ctx: ctx, trial: t, route: r, due: due, id: t.id<<32 | n, cleansUp: rand.IntN(2) == 0,
		name: fmt.Sprintf("%s%d", t.prefix(), n)}
}

// prepareBurst starts a story for each step of each plot on each route. It returns when each has reached its step,
// where it waits until `release` is closed.
func (t *Trial) prepareBurst(ctx context.Context, routes []*route, release <-chan struct{}, running *sync.WaitGroup) {
	var arriving sync.WaitGroup
	for _, r := range routes {
		for _, plot := range r.plots {
			for step := range plot.steps() {
				s := t.newStory(ctx, r, time.Now())
				arriving.Add(1)
				s.holdAt(step, func() {
					arriving.Done()
					<-release
				})
				running.Go(func() { plot(s) })
			}
		}
	}
	arriving.Wait()
}

// schedule starts stories until `scheduling` is cancelled, and waits for their ends.
func (t *Trial) schedule(ctx, scheduling context.Context, routes []*route) {
	var running sync.WaitGroup
	defer running.Wait()
	begin := time.Now()
	for n := 0; ; n++ {
		due := begin.Add(time.Duration(n) * storyInterval)
		select {
		case <-time.After(time.Until(due)):
		case <-scheduling.Done():
			return
		}
		r := routes[n%len(routes)]
		plot := r.plots[(n/len(routes)+n%len(routes))%len(r.plots)]
		s := t.newStory(ctx, r, due)
		running.Go(func() {
			plot(s)
			t.mu.Lock()
			defer t.mu.Unlock()
			if !s.failed && due.After(t.completed[r]) {
				t.completed[r] = due
			}
		})
	}
}

// prefix begins the name of every object of this trial.
func (t *Trial) prefix() string { return fmt.Sprintf("failover-%d-", t.id) }

// awaitService waits until every route has completed a story that was due `margin` after `since`.
func (t *Trial) awaitService(ctx context.Context, routes []*route, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	poll := time.NewTicker(storyInterval)
	defer poll.Stop()
	for {
		t.mu.Lock()
		i := slices.IndexFunc(routes, func(r *route) bool { return t.completed[r].Before(since.Add(margin)) })
		t.mu.Unlock()
		if i < 0 {
			return nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return fmt.Errorf("no story has succeeded through %s: %w", routes[i].name, ctx.Err())
		}
	}
}

// DescribeFailures returns a line for each combination of a method, a kind of route and an error.
func (t *Trial) DescribeFailures() string {
	counts := map[string]int{}
	for _, f := range t.Failures {
		kind, _, _ := strings.Cut(f.Route, " at ")
		counts[fmt.Sprintf("%s through %s: %v", f.Method, kind, f.Err)]++
	}
	var text strings.Builder
	for _, line := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&text, "%4d %s\n", counts[line], line)
	}
	return text.String()
}

// Verify returns an error if one of these members has lost a write or applied one twice. A write that has failed may
// have been applied once. Call it after the fault has been repaired, which can release delayed proposals.
func (t *Trial) Verify(ctx context.Context, members []string) error {
	errs := slices.Clone(t.wrong)
	for _, member := range members {
		found, err := readVersions(ctx, t.setup, member, t.prefix())
		if err != nil {
			return fmt.Errorf("reading from %s: %w", member, err)
		}
		for _, object := range slices.Sorted(maps.Keys(t.versions)) {
			if allowed := t.versions[object]; !slices.Contains(allowed, found[object]) {
				errs = append(errs, fmt.Errorf("%s has version %d at %s, want one of %v", object, found[object], member, allowed))
			}
		}
	}
	return errors.Join(errs...)
}
