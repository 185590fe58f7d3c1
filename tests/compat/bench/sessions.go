package main

import (
	"context"
	"slices"
)

// Workload is one line of the report.
type Workload struct {
	Name string
	Run  func(context.Context, *Bed) (Sample, error)
	own  bool // of kvorum alone: it needs a flag or a store that etcd does not have

	phase string // the name for --phases, in a session that has phases

	// These fields apply to the whole session, and are read from its first workload.
	keyword           string           // The session runs only if the --run pattern contains this word.
	members           int              // If it is not 0, it replaces --members.
	tls               bool             // The session uses mTLS for clients and peers.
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

// sessions returns the sessions from which --run chooses.
func (p Plan) sessions() []Session {
	first := failoverSessions()
	if p.Members == 1 {
		first = oneMemberSessions()
	}
	return slices.Concat(first, []Session{deployedSession(p.Sizes), largeSession(p.Sizes)}, listSessions(p.Sizes),
		[]Session{apiServerSession()}, slowDiskSessions(), floodSessions(), distanceSessions())
}

func oneMemberSessions() []Session {
	return slices.Concat([]Session{
		{{Name: "put-1", Run: oneClient("put", puts...)}},
		{{Name: "put-1000", Run: manyClients("put", puts...)}},
		{{Name: "watch-delay", Run: watchDelay(200)}},
		{
			{Name: "get-1", Run: withTarget(oneClient("range", gets...))},
			{Name: "get-1000", Run: withTarget(manyClients("range", gets...))},
		},
		{
			{Name: "list", Run: list},
			{Name: "compaction", Run: compaction},
			{Name: "defragmentation", Run: defragmentation},
			{Name: "restart", Run: restart},
		},
		snapDBSession(),
	}, deletionSessions(), sweepSessions())
}

// The keys are sequential, so that both servers get the same. The gets are linearizable.
var (
	puts = []string{"--key-size=8", "--val-size=256", "--key-space-size=100000", "--sequential-keys"}
	gets = []string{readTarget, "--consistency=l"}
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
