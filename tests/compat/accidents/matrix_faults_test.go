package accidents

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/peers"
)

// fault is something that happens to one member of three.
type fault struct {
	name string
	// planned is true for an operator's action, which should cost the other members' clients nothing.
	planned     bool
	delaysSyncs bool // The victim must be started with a slowdisk.Disk.
	inflict     func(*matrixTrial) activeFault
}

// activeFault is a fault that has begun.
type activeFault struct {
	// verify returns a sentence with the evidence that the fault has taken effect, or an error.
	verify func() (string, error)
	repair func() // It is nil if there is nothing to undo.
}

var matrixFaults = []fault{
	{name: "full-disk", inflict: fillVictimsDisk},
	{name: "low-disk", inflict: crowdVictimsDisk},
	{name: "stalled-disk", inflict: stallVictimsDisk},
	{name: "removal", planned: true, inflict: removeVictim},
	{name: "restart", planned: true, inflict: restartVictim},
	{name: "one-way-link", inflict: muteVictim},
	{name: "lost-disk", inflict: unmountVictimsDisk},
	{name: "read-only-disk", inflict: abortVictimsFileSystem},
	{name: "slow-disk", delaysSyncs: true, inflict: slowVictimsDisk},
	{name: "starved-cpu", inflict: starveVictim},
}

// writeBurst writes 30 MiB through a healthy member, which is more than a member can apply without
// its disk. It calls beforeWrite for each MiB, and returns the last revision.
func (mt *matrixTrial) writeBurst(beforeWrite func()) (revision int64) {
	value := make([]byte, 1<<20)
	for i := range 30 {
		beforeWrite()
		rand.Read(value) // It never fails.
		mt.await("a large write", func() error {
			put, err := call(mt.witness.kv().Put, &pb.PutRequest{Key: fmt.Append(nil, "/burst/", i), Value: value})
			revision = put.GetHeader().GetRevision()
			return err
		})
	}
	return revision
}

// victimLacks returns a check that the victim does not serve a committed revision.
func (mt *matrixTrial) victimLacks(revision int64) func() (string, error) {
	return func() (string, error) {
		if !mt.victim.running() {
			return "The member is down.", nil
		}
		status, err := mt.victim.status()
		if err != nil {
			return "The member does not report its status.", nil
		}
		if status.Header.Revision >= revision {
			return "", fmt.Errorf("%s has applied revision %d", mt.victim, revision)
		}
		return fmt.Sprintf("The member is stuck at revision %d, before %d.", status.Header.Revision, revision), nil
	}
}

// fillVictimsDisk fills the volume before each write. kvorum deletes its spare WAL segment when the
// disk is full, and a member that lags does so after the last write. A hard link keeps that space in use.
func fillVictimsDisk(mt *matrixTrial) activeFault {
	spares, err := filepath.Glob(filepath.Join(mt.victim.walDir(), "*.tmp"))
	mt.must(err)
	var releases []func()
	for _, spare := range spares {
		link := filepath.Join(mt.victim.data.mountPoint, "spare-"+filepath.Base(spare))
		mt.must(os.Link(spare, link))
		releases = append(releases, func() { mt.must(os.Remove(link)) })
	}
	fill := func() { releases = append(releases, mt.victim.data.volume.FillBlocks()) }
	return activeFault{mt.victimLacks(mt.writeBurst(fill)), func() {
		for _, release := range releases {
			release()
		}
	}}
}

// crowdVictimsDisk leaves 8 MiB free, which suffices for the light load but is less than kvorum reserves.
func crowdVictimsDisk(mt *matrixTrial) activeFault {
	volume := mt.victim.data.volume
	freeMiB := func() uint64 {
		var usage syscall.Statfs_t
		mt.must(syscall.Statfs(volume.Root, &usage))
		return usage.Bavail * uint64(usage.Bsize) >> 20
	}
	ballast := filepath.Join(volume.Root, "ballast")
	mt.must(os.WriteFile(ballast, make([]byte, 8<<20), 0o600))
	if mt.subject == onEtcd { // It would exit if it wrote while the volume is completely full.
		mt.must(mt.victim.process.Signal(syscall.SIGSTOP))
		defer mt.victim.process.Signal(syscall.SIGCONT)
	}
	releases := []func(){volume.FillBlocks()}
	if mt.subject == onKvorum {
		mt.await("the release of the spare WAL segment", func() error {
			if freeMiB() < 32 {
				return errors.New("the volume is still full")
			}
			return nil
		})
		releases = append(releases, volume.FillBlocks())
	}
	mt.must(os.Remove(ballast))
	return activeFault{func() (string, error) {
		if free := freeMiB(); free >= 16 {
			return "", fmt.Errorf("the volume has %d MiB left", free)
		}
		return "The volume has less than 16 MiB left.", nil
	}, func() {
		for _, release := range releases {
			release()
		}
	}}
}

func stallVictimsDisk(mt *matrixTrial) activeFault {
	thaw := mt.victim.data.volume.Freeze()
	return activeFault{mt.victimLacks(mt.writeBurst(func() {})), thaw}
}

// abortVictimsFileSystem makes ext4 read-only, as an error does under errors=remount-ro.
func abortVictimsFileSystem(mt *matrixTrial) activeFault {
	root := mt.victim.data.volume.Root
	mt.command("mount", "-n", "-o", "remount,abort", root)
	return activeFault{verify: func() (string, error) {
		// Some kernels report an aborted file system with EIO.
		err := os.WriteFile(filepath.Join(root, "probe"), nil, 0o600)
		if !errors.Is(err, syscall.EROFS) && !errors.Is(err, syscall.EIO) {
			return "", fmt.Errorf("a write to the volume returned %v", err)
		}
		return fmt.Sprintf("Writes to the volume fail with %q.", errors.Unwrap(err)), nil
	}}
}

// unmountVictimsDisk detaches the volume. The member's open files stay usable.
func unmountVictimsDisk(mt *matrixTrial) activeFault {
	d := mt.victim.data
	volumes.Unmount(mt, d.mountPoint)
	return activeFault{func() (string, error) {
		if _, err := os.Stat(mt.victim.walDir()); !errors.Is(err, fs.ErrNotExist) {
			return "", errors.Join(errors.New("the WAL directory still exists"), err)
		}
		return "The WAL directory is gone.", nil
	}, func() { d.volume.Mount(d.mountPoint) }}
}

func slowVictimsDisk(mt *matrixTrial) activeFault {
	const delay = 400 * time.Millisecond
	secondsBefore, countBefore := mt.walSyncs()
	mt.victim.syncs.SetDelay(delay)
	return activeFault{func() (string, error) {
		seconds, count := mt.walSyncs()
		mean := (seconds - secondsBefore) / max(1, count-countBefore)
		if mean < delay.Seconds()/2 {
			return "", fmt.Errorf("%v WAL syncs took %.3f s on average", count-countBefore, mean)
		}
		return fmt.Sprintf("WAL syncs took %.0f ms on average.", mean*1000), nil
	}, func() { mt.victim.syncs.SetDelay(0) }}
}

// walSyncs returns the total duration and the number of the victim's WAL syncs.
func (mt *matrixTrial) walSyncs() (seconds, count float64) {
	_, text := get(mt.victim, "/metrics", scrapeTimeout)
	metrics, err := peers.ParseMetrics(text)
	mt.must(err)
	const name = "etcd_disk_wal_fsync_duration_seconds"
	count, found := metrics[name+"_count"]
	if !found {
		mt.must(fmt.Errorf("the victim does not export %s", name))
	}
	return metrics[name+"_sum"], count
}

// starveVictim throttles the process as an exhausted CPU quota does. Signals need no cgroup, and
// throttle both servers alike, however much CPU time each needs.
func starveVictim(mt *matrixTrial) activeFault {
	const stopTime, runTime = 300 * time.Millisecond, 75 * time.Millisecond
	ctx, cancel := context.WithCancel(mt.ctx)
	process := mt.victim.process
	var throttle sync.WaitGroup
	var stoppedTime atomic.Int64
	throttle.Go(func() {
		for ctx.Err() == nil && process.Signal(syscall.SIGSTOP) == nil {
			pause(ctx, stopTime)
			if stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", process.Pid)); strings.Contains(string(stat), ") T ") {
				stoppedTime.Add(int64(stopTime))
			}
			process.Signal(syscall.SIGCONT) // It fails only if the process has exited.
			pause(ctx, runTime)
		}
	})
	return activeFault{func() (string, error) {
		stopped := time.Duration(stoppedTime.Load())
		if stopped < faultTime/2 {
			return "", fmt.Errorf("the process was stopped for only %v", stopped)
		}
		return fmt.Sprintf("The process was stopped for %.0f s in all.", stopped.Seconds()), nil
	}, func() {
		cancel()
		throttle.Wait()
	}}
}

// muteVictim drops the packets from the victim to its peers. Clients still reach it.
func muteVictim(mt *matrixTrial) activeFault {
	mt.network.Cut(hosts(mt.victim), hosts(mt.others(mt.victim)...))
	return activeFault{func() (string, error) {
		// The victim receives entries until TCP misses the acknowledgements, so this takes a late revision.
		revision := mt.feed.acknowledged.Load()
		mt.letPass(time.Second)
		return mt.victimLacks(revision)()
	}, mt.network.Heal}
}

// removeVictim sends the removal to a follower, and leaves the process to exit by itself.
func removeVictim(mt *matrixTrial) activeFault {
	mt.removeMemberVia(mt.witness, mt.victim)
	return activeFault{verify: func() (string, error) {
		list, err := call(mt.witness.cluster().MemberList, &pb.MemberListRequest{Linearizable: true})
		if err != nil || len(list.Members) != 2 {
			return "", fmt.Errorf("the member list is %v, %v", list, err)
		}
		mt.stop(mt.victim) // If it has missed its removal, the audits must not wait for it.
		return "Two members are left.", nil
	}}
}

func restartVictim(mt *matrixTrial) activeFault {
	began := time.Now()
	mt.stop(mt.victim)
	stopTime := time.Since(began)
	mt.start(mt.victim)
	return activeFault{verify: func() (string, error) {
		mt.awaitServing(mt.victim)
		return fmt.Sprintf("The member stopped within %.1f s, and serves again.", stopTime.Seconds()), nil
	}}
}
