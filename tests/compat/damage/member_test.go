package damage

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kvorum/tests/compat/peers"
)

// member is a server process. Unlike a peers.Server it uses Unix sockets relative to its working
// directory. Copies of one cluster can therefore run in parallel, although the peer URLs are part
// of the data.
type member struct {
	t       testing.TB
	name    string // also the name of the data directory under workDir
	workDir string
	flags   []string

	cmd    *exec.Cmd
	conn   *grpc.ClientConn
	ready  chan struct{} // closed when the process serves clients
	exited chan struct{} // closed when the process has exited

	mu       sync.Mutex
	problems []logLine // the log of the current process, without the levels info and debug
}

type logLine struct{ level, text string }

// newWorkDir returns a temporary directory whose path is short enough for Unix sockets.
func newWorkDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "damage")
	peers.Must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func peerURL(name string) string { return "unix://" + name + "-peer:0" }

// identityFlags returns the flags that the server and `snapshot restore` have in common.
func identityFlags(name string, cluster []string) []string {
	var urls []string
	for _, other := range cluster {
		urls = append(urls, other+"="+peerURL(other))
	}
	return []string{"--name=" + name, "--data-dir=" + name, "--initial-cluster=" + strings.Join(urls, ","),
		"--initial-advertise-peer-urls=" + peerURL(name)}
}

func newMember(t testing.TB, workDir, name string, cluster []string, flags ...string) *member {
	clientURL := "unix://" + name + "-client:0"
	m := &member{t: t, name: name, workDir: workDir, flags: slices.Concat(identityFlags(name, cluster),
		[]string{"--listen-peer-urls=" + peerURL(name), "--listen-client-urls=" + clientURL,
			"--advertise-client-urls=" + clientURL}, flags)}
	t.Cleanup(m.kill)
	return m
}

func (m *member) dataDir() string { return filepath.Join(m.workDir, m.name) }

// launch starts the process and does not wait for it.
func (m *member) launch() {
	m.t.Helper()
	cmd := exec.Command(peers.Kvorum(m.t), m.flags...)
	cmd.Dir = m.workDir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stderr, err := cmd.StderrPipe()
	peers.Must(m.t, err)
	// The connection is made by the first RPC.
	m.conn, err = grpc.NewClient("unix://"+m.dataDir()+"-client:0",
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	peers.Must(m.t, err)
	peers.Must(m.t, cmd.Start())
	m.cmd, m.ready, m.exited, m.problems = cmd, make(chan struct{}), make(chan struct{}), nil
	go func() {
		lines := bufio.NewScanner(stderr)
		lines.Buffer(nil, 1<<24)
		for lines.Scan() {
			m.record(lines.Text())
		}
		cmd.Wait()
		close(m.exited)
	}()
}

func (m *member) record(line string) {
	var entry struct{ Level, Msg string }
	if json.Unmarshal([]byte(line), &entry) != nil {
		entry.Level = "fatal" // for example the output of a failed assertion
	}
	if entry.Msg == "ready to serve client requests" {
		close(m.ready)
	}
	if entry.Level != "info" && entry.Level != "debug" {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.problems = append(m.problems, logLine{entry.Level, line})
	}
}

// logged returns the log lines that have one of these levels.
func (m *member) logged(levels ...string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var text strings.Builder
	for _, line := range m.problems {
		if slices.Contains(levels, line.level) {
			fmt.Fprintln(&text, line.text)
		}
	}
	return text.String()
}

// waitReady returns true when the member serves clients, and false if it exits first.
func (m *member) waitReady() bool {
	m.t.Helper()
	select {
	case <-m.ready:
		return true
	case <-m.exited:
		return false
	case <-time.After(peers.WaitTimeout):
		m.t.Fatalf("%s neither serves nor exits:\n%.3000s", m.name, m.logged("warn", "error"))
		return false
	}
}

// start launches the members and waits until all of them serve clients.
func start(members ...*member) {
	for _, m := range members {
		m.launch()
	}
	for _, m := range members {
		if !m.waitReady() {
			m.t.Fatalf("%s does not start:\n%s", m.name, m.logged("error", "fatal"))
		}
	}
}

func (m *member) kill() { m.end(syscall.SIGKILL) }
func (m *member) stop() { m.end(syscall.SIGTERM) }

func (m *member) end(signal syscall.Signal) {
	if m.cmd == nil {
		return
	}
	m.conn.Close()
	m.cmd.Process.Signal(signal) // fails only if the process has already exited
	select {
	case <-m.exited:
	case <-time.After(peers.WaitTimeout):
		m.cmd.Process.Kill()
		m.t.Fatalf("%s does not exit on %v", m.name, signal)
	}
}

// kvorumutl runs the tool in dir and returns its output and exit code.
func kvorumutl(t testing.TB, dir string, args ...string) (string, int) {
	t.Helper()
	cmd := exec.CommandContext(peers.WithTimeout(t), peers.Kvorumutl(t), args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		t.Fatalf("kvorumutl %v: %v\n%s", args, err, out)
	}
	return string(out), cmd.ProcessState.ExitCode()
}
