package main

// A sandbox runs one test program beside a new server, in network, mount and PID namespaces. Its
// only interface is the loopback, and the kernel ends all of its processes when the test has ended.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	sandboxProgram = "side-by-side-sandbox"
	// storeURL is where Kubernetes' tests expect etcd. No other process can listen there.
	storeURL = "http://127.0.0.1:2379"
)

// sandboxSetup is a shell script with the arguments SCRATCH, MODULE, API and PACKAGE.
//
// kube-apiserver refuses to start without a default route and a global address to advertise, so the
// loopback gets both. Tests write certificates into their source tree, which is in Go's module
// cache, so that gets an overlay. TestEtcdStoragePath reads the fixtures of the module k8s.io/api from
// their place in Kubernetes' repository. A Go module does not keep the modes of scripts.
const sandboxSetup = `
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs tmpfs "$1"
mkdir "$1/bin" "$1/tmp" "$1/upper" "$1/work"
mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" "$2"
mkdir -p "$2/staging/src/k8s.io"
ln -s "$3" "$2/staging/src/k8s.io/api"
find "$4" -name exec-plugin.sh -exec chmod +x {} +
if [ -e /etc/resolv.conf ]; then mount --bind /dev/null /etc/resolv.conf; fi
ln -s /proc/1/exe "$1/bin/etcd"
ip link set lo up
ip address add 192.0.2.1/32 dev lo
ip route add default dev lo
`

// sourceDirs holds the directories of a test's package, of its module, and of the module k8s.io/api.
type sourceDirs struct{ pkg, module, api string }

// A sandbox describes how to run a test program.
type sandbox struct {
	server Server
	// scratch is an empty directory with a short path, because it will hold Unix sockets.
	scratch string
	// evidence is the directory in which the witnesses leave their files.
	evidence string
	source   sourceDirs
}

// command returns a command whose exit status is 0 if the test program's is, 1 if the test program
// has failed, and 2 if the sandbox has.
func (s sandbox) command(ctx context.Context, program ...string) *exec.Cmd {
	// This path remains valid when the program's file is replaced by a new build.
	command := exec.CommandContext(ctx, "/proc/self/exe")
	command.Args = []string{sandboxProgram, s.scratch, s.source.module, s.source.api, s.source.pkg}
	command.Args = append(command.Args, program...)
	// The host's proxy settings and ETCD_ variables must not reach the test.
	command.Env = []string{
		"PATH=" + s.scratch + "/bin:" + os.Getenv("PATH") + ":/usr/sbin:/sbin",
		"HOME=" + s.scratch + "/tmp",
		"TMPDIR=" + s.scratch + "/tmp",
		"KUBE_INTEGRATION_ETCD_URL=" + storeURL,
		serverVariable + "=" + s.server.Path,
		evidenceVariable + "=" + s.evidence,
	}
	command.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
		Pdeathsig:  syscall.SIGKILL,
		// Ctrl-C must reach only the runner, which then discards the test's result.
		Setpgid: true,
	}
	return command
}

// sandboxMain is the first process in the namespaces. It returns whether the test program succeeded.
func sandboxMain(args []string) (bool, error) {
	if os.Getpid() != 1 {
		return false, errors.New("the sandbox must have its own namespaces")
	}
	scratch, module, api, dir, program := args[0], args[1], args[2], args[3], args[4:]
	setup := inheritOutput("sh", "-ec", sandboxSetup, "sh", scratch, module, api, dir)
	if err := setup.Run(); err != nil {
		return false, fmt.Errorf("cannot set up the namespaces: %w", err)
	}
	// These are the flags of Kubernetes' own script.
	witness := inheritOutput(witnessProgram, "--data-dir", filepath.Join(scratch, "data"),
		"--listen-client-urls", storeURL, "--advertise-client-urls", storeURL,
		"--listen-peer-urls", "http://localhost:0", "--log-level=warn")
	if err := witness.Start(); err != nil {
		return false, err
	}
	if err := awaitStore(); err != nil {
		return false, err
	}
	test := inheritOutput(program[0], program[1:]...)
	// Less frequent garbage collection makes an API server much cheaper to start.
	test.Dir, test.Env = dir, append(os.Environ(), "GOGC=400", "GOMEMLIMIT=2GiB")
	if err := test.Start(); err != nil {
		return false, err
	}
	succeeded := test.Wait() == nil
	// The evidence shows whether the witness has failed.
	_ = witness.Process.Signal(syscall.SIGTERM)
	_ = witness.Wait()
	return succeeded, nil
}

func inheritOutput(name string, args ...string) *exec.Cmd {
	command := exec.Command(name, args...)
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	return command
}

// awaitStore waits until the server has a leader.
func awaitStore() error {
	deadline, tick := time.After(2*time.Minute), time.Tick(100*time.Millisecond)
	for {
		if health, err := get(storeURL, "/health"); err == nil && strings.Contains(health, `"true"`) {
			return nil
		}
		select {
		case <-tick:
		case <-deadline:
			return errors.New("the server did not become healthy")
		}
	}
}
