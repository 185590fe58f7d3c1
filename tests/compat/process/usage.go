// Package process reads the CPU time and the memory of a running process from the Linux kernel.
package process

import (
	"fmt"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// CPU returns the user and kernel time that all threads of a process have used so far. It reads the
// clock that clock_getcpuclockid(3) names, because /proc counts only in steps of 10 ms.
func CPU(pid int) (time.Duration, error) {
	const scheduled = 2 // The low three bits of a clock's ID are its kind.
	var used unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|scheduled), &used)
	return time.Duration(used.Nano()), err
}

// Memory holds the memory of a process, in bytes.
type Memory struct {
	// Resident includes mapped file pages, such as those of etcd's bbolt file.
	Resident uint64
	// Peak is the highest value of Resident so far.
	Peak uint64
	// Anonymous is the resident memory that no file backs.
	Anonymous uint64
}

// ReadMemory returns the memory of a process. It fails if the process has exited.
func ReadMemory(pid int) (Memory, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return Memory{}, err
	}
	status, err := process.NewStatus()
	if err != nil {
		return Memory{}, err
	}
	if status.VmHWM == 0 {
		return Memory{}, fmt.Errorf("process %d has exited", pid)
	}
	return Memory{Resident: status.VmRSS, Peak: status.VmHWM, Anonymous: status.RssAnon}, nil
}
