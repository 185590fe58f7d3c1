package main

import (
	"context"
	"slices"
)

// Workload is one line of the report.
type Workload struct {
	Name string
	Run  func(context.Context, *Bed) (Sample, error)
	big  bool // of bigSession
	own  bool // of kvorum alone: it needs a flag or a store that etcd does not have

	point *Point // of growthSessions
	phase string // the name for --phases, in a session that has phases

	// These fields apply to the whole session, and are read from its first workload.
	keyword           string           // The session runs only if the --run pattern contains this word.
	members           int              // If it is not 0, it replaces --members.
	tls               bool             // The session uses mTLS even without --tls.
	configure         func(*Server)    // It is called for each member before the member starts.
	kvorumByDefault   bool             // The session runs on etcd only if --servers names it.
	prepare           func(*Bed) error // It is called before the members start.
	independentPhases bool             // Each phase needs only the first, so --run also selects single phases.
	resumable         bool             // The session can resume in the directory of --keep.
}

// Session is a sequence of workloads on one server that starts empty. The later ones count on what the
// first one put there, so a session is run as a whole.
type Session []Workload

// Bed is what a workload runs on: servers that answer, and how much to do.
type Bed struct {
	Cluster   Cluster
	Server    *Server // the first of them
	Generator string  // path of etcd's load generator
	Drain     string  // path of the program that takes a snapshot
	BareStore string  // path of tests/bench/bare_store.cc, built
	Sizes     Sizes

	announce  func(event string) // It prints an event of the current phase.
	objects   *k8sObjects        // The first phase sets it for the later phases.
	dir       string             // It holds the directories of the members.
	listed    *dataSet
	apiServer *apiServerBed
	large     *largeState
	sweep     *sweep
	distance  distanceRows
}

// sessions are those for clusters of so many members.
func sessions(members int) []Session {
	if members == 1 {
		return oneMemberSessions()
	}
	return clusterSessions()
}

func oneMemberSessions() []Session {
	return slices.Concat([]Session{
		{
			{Name: "put-1", Run: oneClient("put", puts...)},
			{Name: "empty-and-sync", Run: emptyCallAndSync},
		},
		{{Name: "put-1000", Run: manyClients("put", puts...)}},
		{{Name: "txn-put-1000", Run: manyClients("txn-put", txnPuts...)}},
		{{Name: "put-1k", Run: sizedPuts(1 << 10)}},
		{{Name: "put-10k", Run: sizedPuts(10 << 10)}},
		{{Name: "put-100k", Run: sizedPuts(100 << 10)}},
		{{Name: "bare-100k", Run: emptyCallsAndBareStore, own: true}},
		{
			{Name: "get-500-beside-200", Run: getsBesidePuts(500, 200)},
			{Name: "get-2000-beside-200", Run: getsBesidePuts(2000, 200)},
			{Name: "get-500-beside-1000", Run: getsBesidePuts(500, 1000)},
			{Name: "get-2000-beside-1000", Run: getsBesidePuts(2000, 1000)},
			{Name: "empty-500-beside-200", Run: emptyCallsBesidePuts(500, 200)},
			{Name: "empty-2000-beside-200", Run: emptyCallsBesidePuts(2000, 200)},
			{Name: "empty-500-beside-1000", Run: emptyCallsBesidePuts(500, 1000)},
			{Name: "empty-2000-beside-1000", Run: emptyCallsBesidePuts(2000, 1000)},
		},
		{
			{Name: "guarded-update", Run: guardedUpdates},
			{Name: "pages", Run: pages},
			{Name: "pages-as-bytes", Run: pageBytes},
		},
		{{Name: "watch-prefixes", Run: watchers(20, 10, 50, false)}},
		{{Name: "watch-one-key", Run: watchers(10, 1000, 1, false)}},
		{{Name: "watch-delay", Run: watchDelay(200)}},
		{
			{Name: "watch-streams", Run: watchers(1000, 10, 100, false)},
			{Name: "watch-beside-stalled", Run: watchers(1000, 10, 100, true)},
		},
		{
			{Name: "get-1", Run: oneClientGet("l")},
			{Name: "get-1000", Run: manyClientsGet("l")},
			{Name: "get-serializable-1", Run: oneClientGet("s")},
			{Name: "get-serializable-1000", Run: manyClientsGet("s")},
		},
		{
			{Name: "keepalive-1", Run: oneClient("lease-keepalive")},
			{Name: "keepalive-1000", Run: manyClients("lease-keepalive")},
			{Name: "grant-and-revoke", Run: grantAndRevoke},
		},
		{{Name: "expiry", Run: expiry}},
		{
			{Name: "memory-empty", Run: residentOf(nothing)},
			{Name: "memory-100k", Run: residentOf(fillFew)},
			{Name: "memory-100k-listed", Run: residentAfterLists},
			{Name: "memory-1m", Run: residentOf(fillMany)},
		},
		{{Name: "limit-256m", Run: withinLimit(256), own: true}},
		{{Name: "limit-1g", Run: withinLimit(1024), own: true}},
		{
			{Name: "list", Run: list},
			{Name: "compaction", Run: compaction},
			{Name: "defragmentation", Run: defragmentation},
			{Name: "restart", Run: restart},
		},
		{{Name: "snapshot-1g", Run: snapshot}},
		reconnectSession(),
		bigSession(),
		snapDBSession(),
	}, deletionSessions(), growthSessions(), sweepSessions(), coresSessions(), k8sSessions())
}

// The load generator's connections go to all members in turn, so most calls are made at followers.
func clusterSessions() []Session {
	return append([]Session{
		{{Name: "put-1", Run: oneClient("put", puts...)}},
		{{Name: "put-1000", Run: manyClients("put", puts...)}},
		{{Name: "get-1000", Run: manyClientsGet("l")}},
		{{Name: "keepalive-forwarded", Run: forwardedKeepalives}},
		{{Name: "move-leader", Run: moveLeaderOfLeases}},
	}, failoverSessions()...)
}

// Sequential keys, so that both servers get the same.
var (
	puts    = []string{"--key-size=8", "--val-size=256", "--key-space-size=100000", "--sequential-keys"}
	txnPuts = []string{"--key-size=8", "--val-size=256", "--key-space-size=100000", "--txn-ops=1"}
)

func oneClient(verb string, args ...string) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		return calls(ctx, b, b.Sizes.OneClient, 1, 1, append([]string{verb}, args...))
	}
}

func manyClients(verb string, args ...string) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		s := b.Sizes
		return calls(ctx, b, s.ManyClients, s.Clients, s.Conns, append([]string{verb}, args...))
	}
}

func oneClientGet(consistency string) func(context.Context, *Bed) (Sample, error) {
	return withTarget(oneClient("range", readTarget, "--consistency="+consistency))
}

func manyClientsGet(consistency string) func(context.Context, *Bed) (Sample, error) {
	return withTarget(manyClients("range", readTarget, "--consistency="+consistency))
}

const readTarget = "target"

func withTarget(run func(context.Context, *Bed) (Sample, error)) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		client, err := b.Server.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		if _, err := client.Put(ctx, readTarget, string(make([]byte, 256))); err != nil {
			return nil, err
		}
		return run(ctx, b)
	}
}

// calls has the load generator make total calls, and adds what they cost the server.
func calls(ctx context.Context, b *Bed, total, clients, conns int, args []string) (Sample, error) {
	args = append(args, loadFlags(total, clients, conns)...)
	return withUsage(b.Cluster, total, func() (Sample, error) { return generate(ctx, b, args...) })
}

// withUsage adds to run's sample the members' CPU time for each of its operations, and their memory, both
// summed over the members.
func withUsage(c Cluster, operations int, run func() (Sample, error)) (Sample, error) {
	if c[0].maxProcs > 0 {
		run = c[0].withThreadShares(run)
	}
	residentMiB, err := c.ResetPeak()
	if err != nil {
		return nil, err
	}
	before, err := c.CPU()
	if err != nil {
		return nil, err
	}
	sample, err := run()
	if err != nil {
		return nil, err
	}
	after, err := c.CPU()
	if err != nil {
		return nil, err
	}
	peakMiB, err := c.PeakMiB()
	if err != nil {
		return nil, err
	}
	sample[CPUPerOp] = (after - before).Seconds() * 1e6 / float64(operations)
	sample[PeakMemory], sample[PeakGrowth] = peakMiB, peakMiB-residentMiB
	return sample, nil
}
