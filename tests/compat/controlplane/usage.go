package controlplane

import (
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/process"
)

// storeUsage is the sum over the three members.
type storeUsage struct {
	cpuSeconds float64
	// etcd's resident memory includes mapped pages of its bbolt file. Anonymous memory excludes file
	// pages for both programs.
	residentBytes, anonymousBytes uint64
}

func (p *plane) storeUsage() storeUsage {
	var total storeUsage
	for _, member := range p.cluster.Members {
		cpu, err := process.CPU(member.Pid())
		peers.Must(p.t, err)
		memory, err := process.ReadMemory(member.Pid())
		peers.Must(p.t, err)
		total.cpuSeconds += cpu.Seconds()
		total.residentBytes += memory.Resident
		total.anonymousBytes += memory.Anonymous
	}
	return total
}

// hostLoad shows whether the host was otherwise idle during a part of the test.
type hostLoad struct {
	Duration time.Duration
	// These are averages, in cores. Other use includes kernel threads and stolen time.
	OwnCPU, OtherCPU float64
	// These are the load averages over one minute.
	LoadBefore, LoadAfter float64
}

// measureHost calls `part` in a subtest. Its processes have all been reaped when the subtest returns,
// so their CPU time is known.
func measureHost(t *testing.T, name string, part func(t *testing.T)) hostLoad {
	start := time.Now()
	ownBefore, busyBefore, loadBefore := sampleHost(t)
	if !t.Run(name, part) {
		t.FailNow()
	}
	own, busy, load := sampleHost(t)
	own, busy = own-ownBefore, busy-busyBefore
	elapsed := time.Since(start)
	return hostLoad{elapsed, own / elapsed.Seconds(), max(0, busy-own) / elapsed.Seconds(), loadBefore, load}
}

// sampleHost returns the CPU seconds of the test and of the host, and the load average.
func sampleHost(t *testing.T) (own, busy, load float64) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		peers.Must(t, syscall.Getrusage(who, &usage))
		own += time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
	}
	proc, err := procfs.NewDefaultFS()
	peers.Must(t, err)
	stat, err := proc.Stat()
	peers.Must(t, err)
	average, err := proc.LoadAvg()
	peers.Must(t, err)
	cpu := stat.CPUTotal
	return own, cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ + cpu.Steal, average.Load1
}
