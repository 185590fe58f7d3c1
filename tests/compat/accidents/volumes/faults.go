package volumes

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"kvorum/tests/compat/peers"
)

// freezeScript keeps the file system of descriptor 3 frozen until its standard input is closed.
const freezeScript = `trap '' HUP INT QUIT TERM PIPE
fsfreeze --freeze /proc/self/fd/3 || exit
echo frozen
read -r _
fsfreeze --unfreeze /proc/self/fd/3`

// Freeze blocks all writes to the volume until thaw is called, the test ends or the process dies.
func (v *Volume) Freeze() (thaw func()) {
	v.t.Helper()
	root, err := os.Open(v.Root)
	peers.Must(v.t, err)
	defer root.Close()
	guard := exec.Command("sh", "-c", freezeScript)
	guard.ExtraFiles = []*os.File{root}
	// In its own session, the guard survives a signal to the test's process group.
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	var stderr bytes.Buffer
	guard.Stderr = &stderr
	stdin, err := guard.StdinPipe()
	peers.Must(v.t, err)
	stdout, err := guard.StdoutPipe()
	peers.Must(v.t, err)
	peers.Must(v.t, guard.Start())
	thaw = sync.OnceFunc(func() {
		stdin.Close()
		if err := guard.Wait(); err != nil {
			v.t.Errorf("fsfreeze of %s: %v: %s", v.Root, err, &stderr)
		}
	})
	v.t.Cleanup(thaw)
	_, err = bufio.NewReader(stdout).ReadString('\n')
	peers.Must(v.t, err)
	return thaw
}

// EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH, which golang.org/x/sys lacks.
const (
	ext4Shutdown   = 0x8004587d
	ext4NoLogFlush = 2
)

// Fail makes all further I/O on the volume fail with EIO, and drops the writes that were not
// synced. The function that it returns provides the volume as a reboot would find it.
func (v *Volume) Fail() (afterReboot func() *Volume) {
	v.t.Helper()
	root, err := os.Open(v.Root)
	peers.Must(v.t, err)
	defer root.Close()
	peers.Must(v.t, unix.IoctlSetPointerInt(int(root.Fd()), ext4Shutdown, ext4NoLogFlush))
	return func() *Volume { return fromImage(v.t, v.image) }
}

// FillBlocks allocates all free space, until release is called.
func (v *Volume) FillBlocks() (release func()) {
	v.t.Helper()
	filler, err := os.CreateTemp(v.Root, "filler-")
	peers.Must(v.t, err)
	defer filler.Close()
	for offset, step := int64(0), int64(imageBytes); step >= 4096; {
		if err := unix.Fallocate(int(filler.Fd()), 0, offset, step); err == nil {
			offset += step
		} else if errors.Is(err, unix.ENOSPC) {
			step /= 2
		} else if !errors.Is(err, unix.EINTR) {
			v.t.Fatal(err)
		}
	}
	return func() { peers.Must(v.t, os.Remove(filler.Name())) }
}

// FillInodes allocates all free inodes, until release is called.
func (v *Volume) FillInodes() (release func()) {
	v.t.Helper()
	dir, err := os.MkdirTemp(v.Root, "filler-")
	peers.Must(v.t, err)
	for i := 0; err == nil; i++ {
		err = unix.Mknod(filepath.Join(dir, strconv.Itoa(i)), unix.S_IFREG|0o600, 0)
	}
	if !errors.Is(err, unix.ENOSPC) {
		v.t.Fatal(err)
	}
	return func() { peers.Must(v.t, os.RemoveAll(dir)) }
}
