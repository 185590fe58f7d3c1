package delay

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// timer waits on a timerfd, because Go's timers fire up to a millisecond late. That would double
// the distance between zones. The zero value is ready for use.
type timer struct {
	fd   int
	file *os.File // It is opened by the first wait.
}

func (t *timer) waitUntil(due time.Time) error {
	left := time.Until(due)
	if left <= 0 {
		return nil
	}
	if t.file == nil {
		fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
		if err != nil {
			return err
		}
		t.fd, t.file = fd, os.NewFile(uintptr(fd), "timerfd")
	}
	if err := unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil); err != nil {
		return err
	}
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err
}

func (t *timer) close() {
	if t.file != nil {
		t.file.Close()
	}
}
