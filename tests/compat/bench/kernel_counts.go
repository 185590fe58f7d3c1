package main

// This file counts the wake-ups and system calls of a write. Unlike CPU time, they hardly depend on the host's load.

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
)

const (
	syscallTracepoint = "/sys/kernel/tracing/events/raw_syscalls/sys_enter/id"
	unbatchedWrites   = 1200
)

// deployedUnbatched sends one write at a time, to each member in turn, and waits until a watch on every member has
// received it. One write in four is a pod. The phase reports no times, because counting slows each system call.
func deployedUnbatched(ctx context.Context, b *Bed) (Sample, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var clients []*clientv3.Client
	var watches []clientv3.WatchChan
	for _, member := range b.Cluster {
		client, err := member.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		watch := client.Watch(ctx, "/registry/", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
		if response := <-watch; !response.Created {
			return nil, fmt.Errorf("watch on %s: %w", member.name, response.Err())
		}
		clients, watches = append(clients, client), append(watches, watch)
	}
	writes := b.Sizes.part(unbatchedWrites)
	return b.Cluster.countKernelWork(writes, func() error {
		for i := range writes {
			objects := b.objects.leases
			if i%4 == 0 {
				objects = b.objects.pods
			}
			if err := objects.updateNext(ctx, clients[i%len(clients)], time.Now()); err != nil {
				return err
			}
			for _, watch := range watches {
				if response := <-watch; len(response.Events) == 0 {
					return fmt.Errorf("a watch has ended: %w", response.Err())
				}
			}
		}
		return nil
	})
}

// countKernelWork calls run, and returns the members' wake-ups and system calls per operation. The latter are absent
// if the kernel does not allow counting them, which usually requires root.
func (c Cluster) countKernelWork(operations int, run func() error) (Sample, error) {
	counters, err := openSyscallCounters(c.threads())
	for _, counter := range counters {
		defer counter.Close()
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "system calls are not counted: %v\n", err)
		counters = nil
	}
	before := readWakeups(c.threads())
	if err := run(); err != nil {
		return nil, err
	}
	sample := Sample{}
	for thread, count := range readWakeups(c.threads()) {
		sample[WakeupsPerOp] += float64(count-before[thread]) / float64(operations)
	}
	for _, counter := range counters {
		var count uint64
		if err := binary.Read(counter, binary.NativeEndian, &count); err != nil {
			return nil, err
		}
		sample[SyscallsPerOp] += float64(count) / float64(operations)
	}
	return sample, nil
}

// threads returns the IDs of the threads of all members.
func (c Cluster) threads() []int {
	var ids []int
	for _, member := range c {
		dirs, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", member.pid())) // The pattern is valid.
		for _, dir := range dirs {
			if id, err := strconv.Atoi(filepath.Base(dir)); err == nil {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// readWakeups returns how often each thread has gone to sleep. It omits the threads that have exited.
func readWakeups(threads []int) map[int]int64 {
	counts := map[int]int64{}
	for _, id := range threads {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", id))
		_, field, _ := strings.Cut(string(status), "\nvoluntary_ctxt_switches:")
		var count int64
		if _, err := fmt.Sscan(field, &count); err == nil {
			counts[id] = count
		}
	}
	return counts
}

// openSyscallCounters starts a counter for each thread and those that it creates. The caller closes the counters, also
// after an error.
func openSyscallCounters(threads []int) ([]*os.File, error) {
	text, err := os.ReadFile(syscallTracepoint)
	if err != nil {
		return nil, err
	}
	event := unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT, Bits: unix.PerfBitInherit}
	if _, err := fmt.Sscan(string(text), &event.Config); err != nil {
		return nil, err
	}
	var counters []*os.File
	for _, id := range threads {
		fd, err := unix.PerfEventOpen(&event, id, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
		if errors.Is(err, unix.ESRCH) {
			continue
		}
		if err != nil {
			return counters, fmt.Errorf("perf_event_open: %w", err)
		}
		counters = append(counters, os.NewFile(uintptr(fd), "system call counter"))
	}
	return counters, nil
}
