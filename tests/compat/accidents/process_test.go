package accidents

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"kvorum/tests/compat/peers"
)

// noSystemCAs saves the parsing of the system's CA bundle, which is half of the CPU time of a start.
const noSystemCAs = "SSL_CERT_FILE=/dev/null"

// identityFlags returns the flags that the server and `kvorumutl snapshot restore` share.
func (tr *trial) identityFlags(m *member) []string {
	var list []string
	for _, peer := range tr.members {
		list = append(list, peer.name+"="+peer.peerURL())
	}
	return append(m.walFlag(), "--name="+m.name, "--data-dir="+m.data.dir(),
		"--initial-advertise-peer-urls="+m.peerURL(), "--initial-cluster="+strings.Join(list, ","))
}

func (tr *trial) serverFlags(m *member) []string {
	flags := append(tr.identityFlags(m),
		"--listen-client-urls=http://0.0.0.0:2379", "--listen-peer-urls=http://0.0.0.0:2380",
		"--advertise-client-urls=http://"+m.advertised+":2379", fmt.Sprint("--snapshot-count=", snapshotCount))
	if tr.autoJoin {
		flags = append(flags, "--auto-join", "--auto-join-insecure")
	}
	if !m.mayFound {
		flags = append(flags, "--initial-cluster-state=existing")
	} else if tr.autoJoin && tr.size == 1 {
		flags = append(flags, "--auto-join-bootstrap")
	}
	if m.audit != nil {
		flags = append(flags, "--audit-log-strict", "--audit-log="+filepath.Join(m.audit.dir(), "audit.log"))
	}
	return append(flags, m.extraFlags...)
}

func (tr *trial) serverEnv(m *member) []string {
	env := append(os.Environ(), noSystemCAs)
	if tr.clusterExists && !m.mayFound {
		env = append(env, "ETCD_CLUSTER_EXISTS=true")
	}
	if m.clockFile != "" {
		env = append(env, "LD_PRELOAD="+peers.Helper(tr, "../e2e/libstepped_clock.so"), "STEPPED_CLOCK_FILE="+m.clockFile)
	}
	return append(env, m.extraEnv...)
}

// start starts the members' processes, and does not wait for them.
func (tr *trial) start(members ...*member) {
	tr.Helper()
	tr.takeCustody(members...)
	for _, m := range members {
		if m.running() {
			tr.Fatalf("%s is already running", m)
		}
		args := slices.Concat(m.host.Enter, m.launcher, []string{cmp.Or(m.program, peers.Kvorum(tr))}, tr.serverFlags(m))
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env = tr.serverEnv(m)
		cmd.Stdout, cmd.Stderr = &m.log, &m.log
		// Linux schedules by session. In one session, the mostly idle members of all trials would
		// queue for a single share of a loaded host, and miss their heartbeats.
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
		m.log.beginRun()
		if m.syncs != nil {
			tr.must(m.syncs.Start(cmd))
		} else {
			tr.must(cmd.Start())
		}
		exited := make(chan struct{})
		m.process, m.exited = cmd.Process, exited
		go func() {
			cmd.Wait()
			m.exitCode = cmd.ProcessState.ExitCode()
			close(exited)
		}()
	}
}

func (tr *trial) signal(signal syscall.Signal, members ...*member) {
	for _, m := range members {
		if m.running() {
			m.process.Signal(signal) // It fails only if the process has just exited.
		}
	}
}

// stop shuts the members down gracefully.
func (tr *trial) stop(members ...*member) {
	tr.Helper()
	tr.signal(syscall.SIGTERM, members...)
	tr.awaitExit(members...)
}

func (tr *trial) kill(members ...*member) {
	tr.Helper()
	tr.signal(syscall.SIGKILL, members...)
	tr.awaitExit(members...)
}

// stopOrKill draws how the members stop.
func (tr *trial) stopOrKill(members ...*member) {
	tr.Helper()
	if tr.choose("shutdown", "graceful", "crash") == "crash" {
		tr.kill(members...)
	} else {
		tr.stop(members...)
	}
}

func (tr *trial) awaitExit(members ...*member) {
	tr.Helper()
	for _, m := range members {
		tr.await("the exit of "+m.name, func() error {
			if m.running() {
				return errors.New("it is still running")
			}
			return nil
		})
	}
}

// suspend sends SIGSTOP to the members, and waits until they have stopped.
func (tr *trial) suspend(members ...*member) {
	tr.signal(syscall.SIGSTOP, members...)
	for _, m := range members {
		if m.running() {
			peers.AwaitStopped(m.process.Pid)
		}
	}
}

// atOneInstant applies a change to each member while all of them are suspended.
func (tr *trial) atOneInstant(members []*member, change func(*member)) {
	tr.Helper()
	tr.suspend(members...)
	defer tr.signal(syscall.SIGCONT, members...)
	for _, m := range members {
		change(m)
	}
}
