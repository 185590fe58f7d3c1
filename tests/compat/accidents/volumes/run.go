// Package volumes provides ext4 volumes on loop devices that a test can mount, snapshot, fill,
// freeze and fail. It requires root.
//
// Nothing outlives the test process, even if that is killed. The mounts are in a private mount
// namespace, the images are on a tmpfs in that namespace, and the kernel detaches each loop device
// with its last mount. A frozen file system would keep all of these alive, so each freeze is held
// by a separate process that thaws it when the test process exits.
package volumes

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// stageEnv tells a re-executed test process how far the setup has progressed.
	stageEnv      = "KVORUM_TEST_VOLUMES"
	stageUnshared = "unshared"
	stageReady    = "ready"
	// stageNotRoot tells a process in a user namespace that its user ID of 0 is not the host's root.
	stageNotRoot = "not-root"
)

// ErrNotRoot is the result of Available if the tests were started by an ordinary user.
var ErrNotRoot = errors.New("loop devices require root")

var (
	workspace   string // The mount point of the private tmpfs.
	unavailable = errors.New("TestMain did not call volumes.Run")
)

// Run calls tests in a private mount namespace with a tmpfs at mountPoint, and returns the exit
// code for TestMain. If the host does not allow that, the tests run anyway, and Available returns
// the reason.
func Run(mountPoint string, tests func() int) int {
	workspace = mountPoint
	switch os.Getenv(stageEnv) {
	case stageReady:
		unavailable = nil
	case stageUnshared:
		if unavailable = mountWorkspace(); unavailable != nil {
			fmt.Fprintln(os.Stderr, unavailable)
			return 1
		}
		os.Setenv(stageEnv, stageReady)
	case stageNotRoot:
		unavailable = ErrNotRoot
	default:
		if unavailable = checkHost(); unavailable == nil {
			return runUnshared()
		}
		if errors.Is(unavailable, ErrNotRoot) {
			os.Setenv(stageEnv, stageNotRoot)
		}
	}
	return tests()
}

// Available returns nil if volumes can be created, and otherwise the reason.
func Available() error { return unavailable }

func checkHost() error {
	if os.Geteuid() != 0 {
		return ErrNotRoot
	}
	for _, tool := range []string{"mkfs.ext4", "mount", "fsfreeze"} {
		if _, err := exec.LookPath(tool); err != nil {
			return err
		}
	}
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		return err
	}
	probe := exec.Command("true")
	probe.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	if err := probe.Run(); err != nil {
		return fmt.Errorf("creating a mount namespace: %w", err)
	}
	return nil
}

func runUnshared() int {
	runtime.LockOSThread() // Pdeathsig is tied to the thread that starts the child.
	child := exec.Command(os.Args[0], os.Args[1:]...)
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	child.Env = append(os.Environ(), stageEnv+"="+stageUnshared)
	// With Unshareflags, Go also makes every inherited mount private.
	child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if err := child.Run(); child.ProcessState == nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return child.ProcessState.ExitCode()
}

func mountWorkspace() error {
	if err := os.MkdirAll(workspace, 0o755); err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", workspace, "tmpfs", 0, "mode=0700"); err != nil {
		return fmt.Errorf("mounting a tmpfs at %s: %w", workspace, err)
	}
	return nil
}
