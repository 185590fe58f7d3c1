package main

// The "snap-db" workloads measure the writes and the age of the file that --keep-snap-db maintains.

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
)

const (
	snapDBKeyword = "snap-db"

	snapDBPollInterval = 50 * time.Millisecond
)

var snapDBGoals = []Goal{
	{Workload: "snap-db-update", Metric: WriteAmplification, Own: true, Bound: 3},
	{Workload: "snap-db-update", Metric: GreatestAge, Own: true, Bound: 10_000},
	{Workload: "snap-db-idle", Metric: Written, Own: true, Bound: 0},
}

func snapDBSession() Session {
	return Session{
		{Name: "snap-db-update", Run: updateBesideSnapDB, own: true, keyword: snapDBKeyword,
			configure: func(s *Server) { s.ownFlags = append(s.ownFlags, "--keep-snap-db") }},
		{Name: "snap-db-idle", own: true, Run: func(ctx context.Context, b *Bed) (Sample, error) {
			return newSnapDBMeter(b.Server).measure(func() error { return sleep(ctx, b.Sizes.Rest) })
		}},
	}
}

// updateBesideSnapDB stores the pods, and then measures their updates. It compacts after each quarter of the pods,
// so that the figures include the rewrites that garbage causes.
func updateBesideSnapDB(ctx context.Context, b *Bed) (Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout+b.Sizes.DeployedWindow)
	defer cancel()
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	pods, meter := newDataSet(encodedPods, b.Sizes.ListedPods), newSnapDBMeter(b.Server)
	created, err := pods.writeEach(ctx, b.Cluster, pods.shuffled(1))
	if err != nil {
		return nil, err
	}
	for _, creation := range created {
		meter.acknowledge(creation.revision)
	}
	if _, err := meter.measure(func() error { return meter.awaitCurrent(ctx, b.Sizes.Rest) }); err != nil {
		return nil, err
	}
	var updates atomic.Int64
	order := pods.shuffled(2)
	update := func(int, time.Time) error {
		n := int(updates.Add(1))
		written, err := pods.write(ctx, client, order[n%len(order)])
		if err != nil {
			return err
		}
		meter.acknowledge(written.revision)
		if n%(len(order)/4) == 0 {
			_, err = client.Compact(ctx, written.revision)
		}
		return err
	}
	sample, err := meter.measure(func() error {
		if _, err := steadily(ctx, b.Sizes.DeployedRate, b.Sizes.DeployedWindow, 1, update); err != nil {
			return firstError(err)
		}
		return meter.awaitCurrent(ctx, b.Sizes.Rest)
	})
	if err != nil {
		return nil, err
	}
	sample[Logical] = mebibytes(uint64(updates.Load() * pods.liveBytes / int64(len(order))))
	sample[WriteAmplification] = sample[Written] / sample[Logical]
	return sample, nil
}

// snapDBMeter polls the file, and compares its revision with the acknowledged writes.
type snapDBMeter struct {
	path string

	mu      sync.Mutex
	missing []acknowledgement // The file lacks these writes. The oldest is first.
}

type acknowledgement struct {
	revision int64
	at       time.Time
}

func newSnapDBMeter(s *Server) *snapDBMeter {
	return &snapDBMeter{path: filepath.Join(s.dataDir(), "member", "snap", "db")}
}

func (m *snapDBMeter) acknowledge(revision int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.missing = append(m.missing, acknowledgement{revision, time.Now()})
}

// age forgets the writes up to the file's revision, and returns the time since the oldest remaining write.
func (m *snapDBMeter) age(revision int64) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.missing = slices.DeleteFunc(m.missing, func(a acknowledgement) bool { return a.revision <= revision })
	if len(m.missing) == 0 {
		return 0
	}
	return time.Since(m.missing[0].at)
}

// awaitCurrent waits until the file has all writes, for at most the timeout. It must run inside measure.
func (m *snapDBMeter) awaitCurrent(ctx context.Context, timeout time.Duration) error {
	for begin := time.Now(); m.age(0) > 0 && time.Since(begin) < timeout; {
		if err := sleep(ctx, snapDBPollInterval); err != nil {
			return err
		}
	}
	return nil
}

// measure polls the file during the operation. A refresh never reuses a data page, so it has written the pages by
// which the file has grown, and a meta page. A new file counts in full.
func (m *snapDBMeter) measure(operation func() error) (Sample, error) {
	before, err := readSnapDB(m.path)
	if err != nil {
		return nil, err
	}
	finished := make(chan error, 1)
	go func() { finished <- operation() }()
	sample := Sample{Written: 0, Rewrites: 0}
	for running := true; running; {
		select {
		case err = <-finished:
			running = false
		case <-time.After(snapDBPollInterval):
		}
		now, readErr := readSnapDB(m.path)
		if err != nil || readErr != nil {
			return nil, errors.Join(err, readErr)
		}
		if now.file == nil {
			continue
		}
		if before.file == nil || !os.SameFile(before.file, now.file) {
			sample[Written] += mebibytes(uint64(now.usedBytes))
			sample[Rewrites]++
		} else if now.txid != before.txid {
			sample[Written] += mebibytes(uint64(now.usedBytes - before.usedBytes + int64(os.Getpagesize())))
		}
		sample[GreatestAge] = max(sample[GreatestAge], milliseconds(m.age(now.revision)))
		before = now
	}
	return sample, nil
}

type snapDBState struct {
	file                fs.FileInfo // It is nil if the file is missing.
	txid                int
	usedBytes, revision int64
}

func readSnapDB(path string) (state snapDBState, err error) {
	open := func(name string, flags int, mode fs.FileMode) (*os.File, error) {
		file, err := os.OpenFile(name, flags, mode)
		if err == nil {
			state.file, err = file.Stat()
		}
		return file, err
	}
	db, err := bolt.Open(path, 0, &bolt.Options{ReadOnly: true, Timeout: time.Second, OpenFile: open})
	if errors.Is(err, fs.ErrNotExist) {
		return state, nil
	}
	if err != nil {
		return state, err
	}
	defer db.Close()
	err = db.View(func(tx *bolt.Tx) error {
		state.txid, state.usedBytes = tx.ID(), tx.Size()
		if key, _ := tx.Bucket([]byte("key")).Cursor().Last(); key != nil {
			state.revision = int64(binary.BigEndian.Uint64(key))
		}
		return nil
	})
	return state, err
}
