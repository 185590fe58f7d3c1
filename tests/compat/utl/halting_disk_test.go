package utl

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

const halted = "halted before "

// haltingDisk stops a process before one of its changes of the disk, to be killed there: which one is
// drawn at random, every other time of those that are no plain writes. tests/e2e/preload/halting_library.cc does
// it, and has the form of the order.
type haltingDisk struct {
	t      testing.TB
	order  string // a file
	where  string // a pattern of paths
	random *rand.Rand
	turn   int
	limits [2]int // how many changes there are, of either kind
}

// seededRandom logs its seed, which $KVORUM_SEED sets.
func seededRandom(t testing.TB) *rand.Rand {
	t.Helper()
	seed := rand.Uint64()
	if given, err := strconv.ParseUint(os.Getenv("KVORUM_SEED"), 10, 64); err == nil {
		seed = given
	}
	t.Logf("KVORUM_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

func newHaltingDisk(t testing.TB, where string) *haltingDisk {
	t.Helper()
	return &haltingDisk{
		t: t, order: filepath.Join(t.TempDir(), "order"), where: where,
		random: seededRandom(t), limits: [2]int{1000, 1000},
	}
}

// enter is the command that runs another one so that it can be stopped.
func (d *haltingDisk) enter() []string {
	d.t.Helper()
	library := filepath.Join(filepath.Dir(peers.Kvorum(d.t)), "tests", "e2e", "libhalting_library.so")
	if _, err := os.Stat(library); err != nil {
		d.t.Fatalf("build the target halting_library: %v", err)
	}
	return []string{"env", "LD_PRELOAD=" + library, "HALTING_DISK_FILE=" + d.order}
}

// arm is for the next process to start.
func (d *haltingDisk) arm() {
	d.t.Helper()
	d.turn++
	kind := d.turn % 2
	os.Remove(d.order + ".count")
	writeFile(d.t, d.order, fmt.Appendf(nil, "%d %s * %s\n", 1+d.random.IntN(d.limits[kind]),
		[2]string{"any", "names"}[kind], d.where))
}

// disarm lets further processes go on, and learns whether the change that was drawn has come.
func (d *haltingDisk) disarm(reached bool) {
	os.Remove(d.order)
	limit := &d.limits[d.turn%2]
	if reached {
		*limit += 1 + *limit/64
		return
	}
	count, _ := os.ReadFile(d.order + ".count")
	*limit, _ = strconv.Atoi(strings.TrimSpace(string(count)))
	*limit = max(*limit, 1)
}

// killServer starts a server, kills it where it is stopped, or once it serves, and says where that was.
func (d *haltingDisk) killServer(s *peers.Server) (where string) {
	d.t.Helper()
	const ready = `"msg":"ready to serve client requests"`
	stops, starts := s.LoggedPart(halted), s.LoggedPart(ready)
	d.arm()
	s.Launch()
	peers.Eventually(d.t, func() string {
		if s.LoggedPart(halted) == stops && s.LoggedPart(ready) == starts {
			return "it neither serves nor was stopped"
		}
		return ""
	})
	s.Kill()
	reached := s.LoggedPart(halted) > stops
	d.disarm(reached)
	if reached {
		where = s.LastLine(halted)
	}
	return where
}

// haltRunningServer waits until the server has stopped before one of so many changes, and returns that change. The
// count begins at the next change of a path that matches `from`.
func (d *haltingDisk) haltRunningServer(s *peers.Server, from string, changes int) (where string) {
	d.t.Helper()
	stops := s.LoggedPart(halted)
	writeFile(d.t, d.order+".new", fmt.Appendf(nil, "%d any %s %s\n", 1+d.random.IntN(changes), from, d.where))
	must(0, os.Rename(d.order+".new", d.order))(d.t)
	defer os.Remove(d.order)
	peers.Eventually(d.t, func() string {
		if s.LoggedPart(halted) == stops {
			return "the server has not reached the change"
		}
		return ""
	})
	peers.AwaitStopped(s.Pid())
	return s.LastLine(halted)
}

// killTool is killServer for a command that ends by itself.
func (d *haltingDisk) killTool(args ...string) (where string) {
	d.t.Helper()
	d.arm()
	command := append(d.enter(), args...)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stderr, err := cmd.StderrPipe()
	must(stderr, err)(d.t)
	if err := cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	for lines := bufio.NewScanner(stderr); where == "" && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), halted) {
			where = lines.Text()
		}
	}
	cmd.Process.Kill()
	cmd.Wait()
	d.disarm(where != "")
	return where
}
