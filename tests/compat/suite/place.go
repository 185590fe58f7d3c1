package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"

	"kvorum/tests/compat/cluster/netns"
)

// place runs tests, each in a process and a working directory of its own. Where the machine allows it,
// the process has a network and process ids of its own, too: tests can run beside each other although
// all use the same ports, and a server that a test leaves behind ends with it.
type place struct {
	dir   string               // what build has made
	apart *syscall.SysProcAttr // nil if there can be no namespaces
}

// Every address is this machine's, so what is sent to a name server, say, is refused and not waited for.
// The one given is what others would know the machine by: a test asks by what address it would go there.
const enter = "ip link set lo up && ip address add 192.0.2.1/32 dev lo && " +
	`ip route add local default dev lo src 192.0.2.1 && exec "$0" "$@"`

func newPlace(dir string) *place {
	attributes, err := netns.Allowed()
	if err != nil {
		fmt.Fprintf(out, "suite: running tests serially because namespaces are unavailable: %v\n", err)
		return &place{dir: dir}
	}
	attributes.Cloneflags |= syscall.CLONE_NEWPID
	attributes.Pdeathsig = syscall.SIGKILL
	return &place{dir: dir, apart: attributes}
}

// portsFree fails if something listens where the tests start up to five members.
func (p *place) portsFree() error {
	if p.apart != nil {
		return nil
	}
	for port := 20000; port < 20025; port++ {
		l, err := net.Listen("tcp", fmt.Sprintf("localhost:%d", port))
		if err != nil {
			return fmt.Errorf("ports 20000 to 20024 must be free: %w", err)
		}
		l.Close()
	}
	return nil
}

// jobs returns how many tests may run at a time, of those asked for.
func (p *place) jobs(wanted int) int {
	if p.apart == nil {
		return 1
	}
	return max(1, wanted)
}

// each calls do for every item, in order, from that many threads.
func each[T any](jobs int, items []T, do func(T)) {
	next := make(chan T)
	var workers sync.WaitGroup
	for range jobs {
		workers.Go(func() {
			// A process ends with the thread that started it (Pdeathsig).
			runtime.LockOSThread()
			for item := range next {
				do(item)
			}
		})
	}
	for _, item := range items {
		next <- item
	}
	close(next)
	workers.Wait()
}

// command returns what runs a package's tests with the programs in binDir, and what has to be called
// when it has ended. It prints events as `go test -json` does.
func (p *place) command(
	ctx context.Context, pkg *testPackage, binDir string, flags ...string,
) (cmd *exec.Cmd, done func(), err error) {
	home, err := os.MkdirTemp(p.dir, "run-")
	if err != nil {
		return nil, nil, err
	}
	done = func() { os.RemoveAll(home) }
	tmp, work := filepath.Join(home, "tmp"), filepath.Join(home, "tests", pkg.folder)
	tree := filepath.Join(p.dir, "tree")
	err = errors.Join(os.Mkdir(tmp, 0o700), os.MkdirAll(work, 0o700), linkAll(tree, home),
		linkAll(filepath.Join(tree, "tests"), filepath.Join(home, "tests")))
	if err != nil {
		done()
		return nil, nil, err
	}
	args := []string{
		filepath.Join(p.dir, "test2json"), "-t", filepath.Join(p.dir, pkg.folder+".test"), "-test.v=test2json",
	}
	args = append(append(args, flags...), "-bin-dir", binDir)
	if p.apart != nil {
		args = append([]string{"sh", "-c", enter}, args...)
	}
	cmd = exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.SysProcAttr = work, p.apart
	// Tests look into the database of a member that they have stopped, and change it.
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp, "ETCD_SNAP_DB_ON_STOP=true")
	return cmd, done, nil
}

// linkAll has every entry of from appear in to that is not there.
func linkAll(from, to string) error {
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		target := filepath.Join(to, e.Name())
		if _, statErr := os.Lstat(target); statErr == nil {
			continue
		}
		err = errors.Join(err, os.Symlink(filepath.Join(from, e.Name()), target))
	}
	return err
}

// run runs the command and calls report with each of its events. That it ends with an error is no error
// of run, as that is what it does when a test fails.
func run(cmd *exec.Cmd, report func(event)) error {
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	var complaints strings.Builder
	cmd.Stderr = &complaints
	if err := cmd.Start(); err != nil {
		return err
	}
	events, seen := json.NewDecoder(bufio.NewReader(pipe)), 0
	for ; ; seen++ {
		var e event
		if err = events.Decode(&e); err != nil {
			break
		}
		report(e)
	}
	io.Copy(io.Discard, pipe)
	waited := cmd.Wait()
	if !errors.Is(err, io.EOF) || seen == 0 {
		return fmt.Errorf("no test events from %v: %w (%v) %s", cmd.Args, err, waited, complaints.String())
	}
	return nil
}

// tests lists a package's tests, without subtests.
func (p *place) tests(pkg *testPackage) ([]string, error) {
	if len(pkg.only) > 0 {
		return pkg.only, nil
	}
	cmd, done, err := p.command(context.Background(), pkg, "", "-test.list=.")
	if err != nil {
		return nil, err
	}
	defer done()
	var tests []string
	err = run(cmd, func(e event) {
		if name := strings.TrimSpace(e.Output); strings.HasPrefix(name, "Test") {
			tests = append(tests, name)
		}
	})
	if err == nil && len(tests) == 0 {
		err = fmt.Errorf("%s has no tests", pkg.name)
	}
	return tests, err
}
