package accidents

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kvorum/tests/compat/accidents/volumes"
)

var volumeProcedures = []procedure{
	{name: "freeze-follower", size: 3, run: freezeFollower},
	{name: "freeze-quiet-cluster", size: 3, flags: rareSnapshots, run: freezeQuietCluster},
	{name: "leave-idle", size: 1, run: leaveIdle},
	{name: "revert-group-snapshot", size: 3, separateWAL: true, run: revertGroupSnapshot},
}

// newClient returns etcd's Go client, with all members as its endpoints.
func (pt *procedureTrial) newClient() *clientv3.Client {
	config := clientv3.Config{Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithNoProxy()}}
	for _, m := range pt.members {
		config.Endpoints = append(config.Endpoints, m.clientURL())
	}
	client, err := clientv3.New(config)
	pt.must(err)
	return client
}

// freezeFollower takes a slow snapshot of one volume under load. The frozen member may serve current
// data from memory, which kvorum does for 16 MiB of writes. After that it must end reads that have no
// deadline, with the code on which clients retry elsewhere.
func freezeFollower(pt *procedureTrial) {
	const maxWrites = 20
	request := &pb.PutRequest{Key: []byte("/large"), Value: make([]byte, 1<<20)}
	m := pt.follower()
	defer m.data.volume.Freeze()()
	ctx, cancel := context.WithCancel(pt.Context())
	defer cancel()
	defer time.AfterFunc(*settleTimeout, cancel).Stop() // Unlike a deadline, this is not sent to the server.
	for range maxWrites {
		var put *pb.PutResponse
		pt.await("a large write", func() (err error) {
			put, err = call(pt.others(m)[0].kv().Put, request)
			return err
		})
		read, err := m.kv().Range(ctx, &pb.RangeRequest{Key: request.Key, KeysOnly: true})
		if status.Code(err) == codes.Unavailable {
			return
		}
		if err != nil || len(read.Kvs) != 1 || read.Kvs[0].ModRevision < put.Header.Revision {
			pt.Fatalf("after revision %d, a linearizable read from the frozen %s returned %v, %v",
				put.Header.Revision, m, read, err)
		}
	}
	pt.Fatalf("the frozen %s still serves after %d MiB of writes", m, maxWrites)
}

// freezeQuietCluster takes a slow snapshot of all volumes while no client writes.
func freezeQuietCluster(pt *procedureTrial) {
	// A loaded host can cause an election, which needs the disks.
	if err := pt.holdLockThroughFreeze(); err != nil {
		pt.note("repeating the freeze: %v", err)
		pt.awaitServing(pt.members...)
		pt.must(pt.holdLockThroughFreeze())
	}
}

// holdLockThroughFreeze returns an error if the freeze fails a read, or costs the lock or the leader.
func (pt *procedureTrial) holdLockThroughFreeze() error {
	const lockTTLSeconds, freezeTime = 5, 12 * time.Second
	ctx, cancel := context.WithTimeout(pt.Context(), *settleTimeout+freezeTime)
	defer cancel()
	client := pt.newClient()
	defer client.Close()
	session, err := concurrency.NewSession(client, concurrency.WithTTL(lockTTLSeconds), concurrency.WithContext(ctx))
	pt.must(err)
	defer session.Close()
	lock := concurrency.NewMutex(session, "/lock")
	pt.must(lock.Lock(ctx))
	pt.quiesce()
	pt.letPass(2 * time.Second) // The members finish their own writes.
	term := pt.term(pt.members[0])

	if err := pt.readWhileFrozen(freezeTime); err != nil {
		return err
	}
	pt.awaitServing(pt.members...)
	if now := pt.term(pt.members[0]); now != term {
		return fmt.Errorf("the term has risen from %d to %d", term, now)
	}
	if owner, err := client.Txn(ctx).If(lock.IsOwner()).Commit(); err != nil || !owner.Succeeded {
		return errors.Join(errors.New("the lock is lost"), err)
	}
	return nil
}

// readWhileFrozen freezes all volumes for the period, and returns the first error of a linearizable read.
func (pt *procedureTrial) readWhileFrozen(period time.Duration) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	for _, m := range pt.members {
		defer m.data.volume.Freeze()()
	}
	for began := time.Now(); time.Since(began) < period; pt.letPass(time.Second) {
		for _, m := range pt.members {
			probes.Go(func() { get(m, "/readyz", requestTimeout) }) // It may fail, but must do no harm.
			if _, err := readAll(m, false); err != nil {
				return fmt.Errorf("a read from %s after %v: %w", m, time.Since(began).Round(time.Second), err)
			}
		}
	}
	return nil
}

// leaveIdle checks that a member which receives no request does not write to its disk.
func leaveIdle(pt *procedureTrial) {
	const period = 15 * time.Second
	pt.quiesce()
	volume := pt.members[0].data.volume
	count, since := "", time.Now()
	pt.await(fmt.Sprint(period, " without a disk write"), func() error {
		if now := pt.sectorsWritten(volume); now != count {
			count, since = now, time.Now()
		}
		if time.Since(since) < period {
			return fmt.Errorf("the last one was %v ago", time.Since(since))
		}
		return nil
	})
}

// sectorsWritten flushes the volume, and returns the number of sectors that its device has written.
func (pt *procedureTrial) sectorsWritten(volume *volumes.Volume) string {
	root, err := os.Open(volume.Root)
	pt.must(err)
	defer root.Close()
	var stat unix.Stat_t
	pt.must(errors.Join(unix.Syncfs(int(root.Fd())), unix.Fstat(int(root.Fd()), &stat)))
	counters, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(stat.Dev), unix.Minor(stat.Dev)))
	pt.must(err)
	return strings.Fields(string(counters))[6]
}

// revertGroupSnapshot snapshots all volumes of the running members at once, and later returns to them.
func revertGroupSnapshot(pt *procedureTrial) {
	var originals []*volumes.Volume
	for _, m := range pt.members {
		originals = append(originals, m.volumes()...)
	}
	writes, copies := pt.quiesce(), volumes.Snapshot(originals...)
	pt.write(pt.members, snapshotCount+5)
	pt.stop(pt.members...)
	for i, m := range pt.members {
		pt.revert(m, copies[i*len(m.volumes()):])
	}
	pt.returnTo(writes)
	pt.bringUp(pt.members...)
}
