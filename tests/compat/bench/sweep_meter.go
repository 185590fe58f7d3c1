package main

// This file measures a phase of the sweep, during which processes start, stop or are killed.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"kvorum/tests/compat/process"
)

// The kernel keeps no high-water mark of anonymous memory, so it is sampled.
const anonymousSampleInterval = 20 * time.Millisecond

// meter samples the processes and the disks of a cluster.
type meter struct {
	mutex     sync.Mutex
	processes []*meteredProcess
	discarded bool // The next sample starts from zero.
}

type meteredProcess struct {
	name    string
	pid     int
	cpu     time.Duration // at the previous sample
	mayExit bool
}

func (m *meter) track(p meteredProcess) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.processes = append(m.processes, &p)
}

// kill ends a member without failing the phase.
func (m *meter) kill(member *Server) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for _, p := range m.processes {
		p.mayExit = p.mayExit || p.pid == member.pid()
	}
	member.Kill()
}

// discard excludes the phase's work so far, which has only prepared it.
func (m *meter) discard() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.discarded = true
}

// addTo adds the CPU time since the previous call to the sample, and raises its peaks. It returns an
// error if a member has exited by itself.
func (m *meter) addTo(sample Sample, cluster Cluster) (failure error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.discarded {
		clear(sample)
		m.discarded = false
	}
	var running []*meteredProcess
	sample[Anonymous], sample[Disk] = 0, 0
	for _, p := range m.processes {
		cpu, err := process.CPU(p.pid)
		if err != nil {
			if !p.mayExit {
				failure = errors.Join(failure, fmt.Errorf("%s has exited", p.name))
			}
			continue
		}
		running = append(running, p)
		sample[CPUTime] += (cpu - p.cpu).Seconds()
		p.cpu = cpu
		if memory, err := process.ReadMemory(p.pid); err == nil { // It fails while the process exits.
			sample[Anonymous] = max(sample[Anonymous], mebibytes(memory.Anonymous))
		}
	}
	m.processes = running
	for _, member := range cluster {
		bytes, err := member.diskBytes()
		sample[Disk], failure = max(sample[Disk], mebibytes(bytes)), errors.Join(failure, err)
	}
	sample[PeakAnonymous] = max(sample[PeakAnonymous], sample[Anonymous])
	sample[PeakDisk] = max(sample[PeakDisk], sample[Disk])
	return failure
}

// measure calls run, and cancels it if a member exits. The CPU time is that of all processes, and the
// memory and the disk use are those of the largest. An error includes the figures up to the failure.
func (m *meter) measure(ctx context.Context, cluster Cluster, run func(context.Context) error) (Sample, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	finished := make(chan error, 1)
	go func() { finished <- run(ctx) }()
	sample := Sample{}
	var failure error
	for done := false; !done; {
		select {
		case err := <-finished:
			done, failure = true, errors.Join(failure, err)
		case <-time.After(anonymousSampleInterval):
		}
		if err := m.addTo(sample, cluster); err != nil {
			failure = errors.Join(failure, err)
			cancel()
		}
	}
	if failure == nil {
		return sample, nil
	}
	for _, member := range cluster {
		kills, err := member.cgroup.OOMKills()
		sample[OOMKills], failure = sample[OOMKills]+kills, errors.Join(failure, err)
	}
	return nil, errors.Join(fmt.Errorf("failed at %s: %w", sample.summary(), failure), cluster.logTails())
}
