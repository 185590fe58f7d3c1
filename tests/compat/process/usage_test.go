package process

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"kvorum/tests/compat/peers"
)

func TestCPUIsUserAndKernelTimeOfAllThreads(t *testing.T) {
	used := func() time.Duration {
		var usage syscall.Rusage
		peers.Must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	got, err := CPU(os.Getpid())
	if after := used() + time.Millisecond; err != nil || got < before || got > after {
		t.Errorf("got %v, %v, want %v to %v", got, err, before, after)
	}
}

func TestPeakIsTheHighWaterMark(t *testing.T) {
	const size = 64 << 20
	pages, err := unix.Mmap(-1, 0, size, unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_POPULATE)
	peers.Must(t, err)
	mapped, err := ReadMemory(os.Getpid())
	peers.Must(t, err)
	peers.Must(t, unix.Munmap(pages))
	unmapped, err := ReadMemory(os.Getpid())
	peers.Must(t, err)
	if mapped.Anonymous < size/2 || mapped.Anonymous >= mapped.Resident || unmapped.Peak < unmapped.Resident+size/2 {
		t.Errorf("got %+v with the mapping, and %+v without it", mapped, unmapped)
	}
}

func TestAZombieHasNoMemory(t *testing.T) {
	child := exec.Command("true")
	peers.Must(t, child.Start())
	peers.Must(t, unix.Waitid(unix.P_PID, child.Process.Pid, &unix.Siginfo{}, unix.WEXITED|unix.WNOWAIT, nil))
	if memory, err := ReadMemory(child.Process.Pid); err == nil {
		t.Errorf("got %+v", memory)
	}
	peers.Must(t, child.Wait())
}
