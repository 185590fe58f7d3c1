package main

// The sweep takes each shape of data (sweep_shapes.go) through the life of a cluster, at a usual size
// and at ten times that. Each of the three members has a memory limit and a small volume. The sweep
// reports no durations, so a busy host affects it little.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"kvorum/tests/compat/bench/confine"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	sweepFactor       = 10
	sweepPhaseTimeout = 10 * time.Minute
	sweepWorkers      = 64
	sweepPageKeys     = 10_000
	sweepPrefix       = "store/"
	// This is the default of the Helm chart.
	memoryLimitPercent = 80
)

// sweep is the state of one shape at one size on one server.
type sweep struct {
	*Bed
	shape shape
	size  int
	meter meter

	follower *Server          // It serves the shape's clients, restarts and catches up.
	client   *clientv3.Client // It is connected to the leader, which is Bed.Server.
	keys     int64            // The number of keys that the load has left.
	leases   []clientv3.LeaseID
	watches  []clientv3.WatchChan
	watcher  *clientv3.Client
}

var sweepPhases = []struct {
	name string
	run  func(*sweep, context.Context) error
}{
	{"load", (*sweep).load},
	{"serve", (*sweep).serve},
	{"idle", (*sweep).idle},
	{"restart", (*sweep).restart},
	{"catch-up", (*sweep).catchUp},
	{"snapshot", (*sweep).snapshot},
	{"compaction", (*sweep).compact},
	{"delete", (*sweep).delete},
	{"restore", (*sweep).restore},
}

func sweepName(shape string, size int, phase string) string {
	return fmt.Sprintf("growth-shape-%s-%d-%s", shape, size, phase)
}

func sweepSessions() (sessions []Session) {
	for _, shape := range shapes {
		sessions = append(sessions, sweepSession(shape, shape.usual), sweepSession(shape, sweepFactor*shape.usual))
	}
	return sessions
}

func sweepSession(shape shape, size int) (session Session) {
	for _, phase := range sweepPhases {
		session = append(session, Workload{
			Name: sweepName(shape.name, size, phase.name), phase: phase.name, keyword: "growth", members: deployedMembers,
			prepare: func(b *Bed) error { return prepareSweep(b, shape, size) },
			Run:     func(ctx context.Context, b *Bed) (Sample, error) { return b.sweep.measure(ctx, phase.run) },
		})
	}
	return session
}

func prepareSweep(b *Bed, shape shape, size int) (err error) {
	s := &sweep{Bed: b, shape: shape, size: b.Sizes.part(size)}
	b.sweep = s
	for _, member := range b.Cluster {
		member.auth = shape.auth
		member.launched = func() { s.meter.track(meteredProcess{name: member.name, pid: member.pid()}) }
		// etcd ignores this variable, whereas it would reject the flag.
		member.env = []string{fmt.Sprintf("ETCD_MEMORY_LIMIT_BYTES=%d", b.Sizes.SweepMemoryBytes*memoryLimitPercent/100)}
		snapshotsWithin(b.Sizes.part(writesForSnapshot))(member)
		if member.cgroup, err = confine.NewCgroup(member.name, b.Sizes.SweepMemoryBytes); err != nil {
			return err
		}
		if member.volume, err = confine.NewVolume(filepath.Join(member.dir, "volume"), b.Sizes.SweepVolumeBytes); err != nil {
			return err
		}
	}
	return nil
}

func (s *sweep) close() {
	if s != nil && s.watcher != nil {
		s.watcher.Close()
		s.watcher, s.watches = nil, nil
	}
}

// measure runs a phase, including the background work that it causes.
func (s *sweep) measure(ctx context.Context, phase func(*sweep, context.Context) error) (Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, sweepPhaseTimeout)
	defer cancel()
	var status *clientv3.StatusResponse
	sample, err := s.meter.measure(ctx, s.Cluster, func(ctx context.Context) (err error) {
		if err = s.assignRoles(ctx); err != nil {
			return err
		}
		if s.client, err = s.Server.Connect(ctx); err != nil {
			return err
		}
		defer s.client.Close()
		if err = phase(s, ctx); err != nil {
			return err
		}
		if status, err = s.Server.status(ctx); err != nil {
			return err
		}
		return s.running().awaitBackgroundWork(ctx, s.Sizes.Rest)
	})
	if err != nil {
		for _, member := range s.running() { // A graceful stop would fail too.
			member.Kill()
		}
		return nil, err
	}
	sample[Logical] = mebibytes(uint64(status.DbSizeInUse))
	return sample, nil
}

func (s *sweep) running() (members Cluster) {
	for _, member := range s.Cluster {
		if member.cmd != nil {
			members = append(members, member)
		}
	}
	return members
}

// assignRoles finds the leader and a follower, and enables authentication, before the first phase.
func (s *sweep) assignRoles(ctx context.Context) (err error) {
	if s.follower != nil {
		return nil
	}
	if s.Server, err = s.Cluster.Leader(ctx); err != nil {
		return err
	}
	if s.follower = s.Cluster[0]; s.follower == s.Server {
		s.follower = s.Cluster[1]
	}
	if s.shape.auth {
		return s.Cluster.enableAuth(ctx, "root")
	}
	return nil
}

func (s *sweep) load(ctx context.Context) (err error) {
	if err = s.shape.load(s, ctx); err == nil {
		s.keys, err = countSweepKeys(ctx, s.follower)
	}
	return err
}

func countSweepKeys(ctx context.Context, member *Server) (int64, error) {
	client, err := member.Connect(ctx)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	response, err := client.Get(ctx, sweepPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return response.Count, nil
}

// serve lists all keys in pages, and then uses the shape.
func (s *sweep) serve(ctx context.Context) error {
	for key := sweepPrefix; ; {
		page, err := s.client.Get(ctx, key, clientv3.WithRange(clientv3.GetPrefixRangeEnd(sweepPrefix)), clientv3.WithLimit(sweepPageKeys))
		if err != nil {
			return err
		}
		if !page.More {
			return s.shape.use(s, ctx)
		}
		key = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func (s *sweep) idle(ctx context.Context) error { return sleep(ctx, s.Sizes.Window) }

// restart kills the follower after writes that none of its watches has seen.
func (s *sweep) restart(ctx context.Context) error {
	err := putBatches(ctx, s.Bed, s.Sizes.part(2000), func(i int) clientv3.Op { return putRandom(otherKey(i), 256) })
	if err != nil {
		return err
	}
	s.meter.kill(s.follower)
	return s.start(ctx, s.follower)
}

// start returns when the member serves all keys and watches again.
func (s *sweep) start(ctx context.Context, member *Server) error {
	if err := member.launch(); err != nil {
		return err
	}
	for {
		// Requests time out while the member catches up. The meter cancels ctx if it exits.
		keys, err := countSweepKeys(ctx, member)
		if err == nil && keys != s.keys {
			return fmt.Errorf("%s has %d keys, expected %d", member.name, keys, s.keys)
		}
		if err == nil {
			return s.notifyWatches(ctx)
		}
		if sleep(ctx, catchUpPollInterval) != nil {
			return err
		}
	}
}

// catchUp keeps the follower down until it needs a snapshot, which then replaces its backend.
func (s *sweep) catchUp(ctx context.Context) error {
	s.meter.kill(s.follower)
	err := forEach(ctx, s.Bed, s.Sizes.part(writesForSnapshot), sweepWorkers, func(client *clientv3.Client, i int) error {
		_, err := client.Put(ctx, otherKey(i), "")
		return err
	})
	if err = errors.Join(err, os.Truncate(s.follower.logPath(), 0)); err != nil {
		return err
	}
	s.meter.discard()
	if err := s.start(ctx, s.follower); err != nil {
		return err
	}
	if log, err := os.ReadFile(s.follower.logPath()); err != nil || !bytes.Contains(log, []byte(snapshotApplied)) {
		return errors.Join(errors.New("the follower caught up without a snapshot"), err)
	}
	return nil
}

func (s *sweep) snapshotPath() string { return filepath.Join(s.dir, "snapshot.db") }

func (s *sweep) snapshot(ctx context.Context) error {
	response, err := s.client.SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	defer response.Snapshot.Close()
	file, err := os.Create(s.snapshotPath())
	if err != nil {
		return err
	}
	_, err = io.Copy(file, response.Snapshot)
	return errors.Join(err, file.Close())
}

// compact discards all history, and defragments every member.
func (s *sweep) compact(ctx context.Context) error {
	written, err := s.client.Put(ctx, otherKey(0), "")
	for errors.Is(err, rpctypes.ErrTimeout) { // The members are still applying a large deletion.
		written, err = s.client.Put(ctx, otherKey(0), "")
	}
	if err != nil {
		return err
	}
	if _, err := s.client.Compact(ctx, written.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		return err
	}
	// The followers may finish later than the leader.
	if err := s.Cluster.awaitBackgroundWork(ctx, s.Sizes.Rest); err != nil {
		return err
	}
	for _, member := range s.Cluster {
		if _, err := s.client.Defragment(ctx, member.Addr()); err != nil {
			return err
		}
	}
	return nil
}

// delete removes the shape, and reclaims its space.
func (s *sweep) delete(ctx context.Context) error {
	// A large deletion takes effect even if its request times out.
	if err := s.shape.remove(s, ctx); err != nil && !errors.Is(err, rpctypes.ErrTimeout) {
		return err
	}
	return s.compact(ctx)
}

// restore destroys the cluster, and restores the snapshot as a single member within the same limits.
func (s *sweep) restore(ctx context.Context) error {
	s.close()
	for _, member := range s.Cluster {
		s.meter.kill(member)
		if err := os.RemoveAll(member.dataDir()); err != nil {
			return err
		}
	}
	s.meter.discard()
	member := s.Server
	member.initialCluster = member.name + "=" + member.peerURL()
	command := member.cgroup.Command(member.binary+"utl", "snapshot", "restore", s.snapshotPath(),
		"--data-dir="+member.dataDir(), "--name="+member.name, "--initial-cluster="+member.initialCluster,
		"--initial-advertise-peer-urls="+member.peerURL())
	tool := exec.CommandContext(ctx, command[0], command[1:]...)
	tool.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var stderr bytes.Buffer
	tool.Stderr = &stderr
	if err := tool.Start(); err != nil {
		return err
	}
	s.meter.track(meteredProcess{pid: tool.Process.Pid, mayExit: true})
	if err := tool.Wait(); err != nil {
		return fmt.Errorf("restoring the file of the phase \"snapshot\": %w: %s", err, lastLine(stderr.String()))
	}
	return s.start(ctx, member)
}
