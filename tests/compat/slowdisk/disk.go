// Package slowdisk delays the fsync and fdatasync calls of child processes.
//
// A seccomp filter passes each call to this process, which lets it continue after the delay. Unlike
// LD_PRELOAD, that also works for Go programs. Calls without a delay take the same detour, so a
// healthy baseline has the same overhead. It requires Linux 5.19, but no privileges.
package slowdisk

import (
	"fmt"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Disk controls the syncs of the processes that it has started.
type Disk struct {
	work    chan func() // It runs on the thread that has the filter, which children inherit.
	delay   atomic.Int64
	resumed atomic.Pointer[chan struct{}] // It is nil unless the disk has stalled.
}

// notification and response are the kernel's seccomp_notif and seccomp_notif_resp.
type notification struct {
	id uint64
	_  [72]byte
}

type response struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// New returns a disk without a delay.
func New() (*Disk, error) {
	d := &Disk{work: make(chan func())}
	installed := make(chan error)
	go func() {
		// The thread never exits. It may have started the servers of other tests earlier, which would
		// then receive their Pdeathsig.
		runtime.LockOSThread()
		defer func() { select {} }()
		listener, err := installFilter()
		installed <- err
		if err != nil {
			return
		}
		go d.serve(listener)
		for work := range d.work {
			work()
		}
	}()
	if err := <-installed; err != nil {
		return nil, fmt.Errorf("seccomp user notifications: %w", err)
	}
	return d, nil
}

// Start is cmd.Start for a process whose syncs this disk controls.
func (d *Disk) Start(cmd *exec.Cmd) error {
	started := make(chan error)
	d.work <- func() { started <- cmd.Start() }
	return <-started
}

// SetDelay adds this time to each later sync.
func (d *Disk) SetDelay(delay time.Duration) { d.delay.Store(int64(delay)) }

// Stall blocks later syncs until Resume.
func (d *Disk) Stall() {
	resumed := make(chan struct{})
	d.resumed.CompareAndSwap(nil, &resumed)
}

// Resume ends a stall, if there is one.
func (d *Disk) Resume() {
	if resumed := d.resumed.Swap(nil); resumed != nil {
		close(*resumed)
	}
}

// Close releases the disk. The caller must stop its processes.
func (d *Disk) Close() {
	d.Resume()
	close(d.work)
}

// installFilter filters the calling thread, and returns the descriptor that receives its syncs.
func installFilter() (uintptr, error) {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // Loads the number of the system call.
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// Without the second flag, a signal would restart the sync and its delay.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return listener, nil
}

// serve handles syncs until no thread has the filter.
func (d *Disk) serve(listener uintptr) {
	var delayed sync.WaitGroup
	defer unix.Close(int(listener))
	defer delayed.Wait()
	for {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		_, _ = unix.Poll(ready, -1) // An interruption leaves no event.
		if ready[0].Revents&unix.POLLHUP != 0 {
			return
		}
		var call notification
		if ready[0].Revents&unix.POLLIN == 0 ||
			!ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) {
			continue
		}
		proceed := func() {
			reply := response{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&reply))
		}
		delay, resumed := time.Duration(d.delay.Load()), d.resumed.Load()
		if delay == 0 && resumed == nil {
			proceed()
			continue
		}
		delayed.Go(func() {
			<-time.After(delay) // This is the injected fault, not a wait for a condition.
			if resumed != nil {
				<-*resumed
			}
			proceed()
		})
	}
}

// ioctl returns false if the sync no longer waits, as when its process was killed.
func ioctl(listener, request uintptr, argument unsafe.Pointer) bool {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, request, uintptr(argument))
		if errno != unix.EINTR {
			return errno == 0
		}
	}
}
