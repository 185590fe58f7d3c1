package peers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// MemoryCgroup is a cgroup of version 1 that limits memory as a container does.
type MemoryCgroup struct {
	t   testing.TB
	dir string
}

// NewMemoryCgroup creates a cgroup under that of the test, or skips the test. Call it before the
// servers are created, so that they have exited when it is removed.
func NewMemoryCgroup(t testing.TB, limitBytes int64) MemoryCgroup {
	t.Helper()
	memberships, _ := os.ReadFile("/proc/self/cgroup")
	_, rest, found := strings.Cut(string(memberships), ":memory:")
	if !found || os.Geteuid() != 0 {
		t.Skip("missing: root and cgroup v1")
	}
	own, _, _ := strings.Cut(rest, "\n")
	dir, err := os.MkdirTemp(filepath.Join("/sys/fs/cgroup/memory", own), "kvorum-test-")
	if err != nil {
		t.Skipf("missing: a writable cgroup: %v", err)
	}
	t.Cleanup(func() {
		if err := os.Remove(dir); err != nil {
			t.Error(err)
		}
	})
	for file, value := range map[string]int64{"limit_in_bytes": limitBytes, "swappiness": 0} {
		err := os.WriteFile(filepath.Join(dir, "memory."+file), fmt.Append(nil, value), 0)
		if err != nil {
			t.Fatal(err)
		}
	}
	return MemoryCgroup{t: t, dir: dir}
}

// Enter returns a command that runs its further arguments in the cgroup. See Server.Wrap.
func (g MemoryCgroup) Enter() []string {
	processes := filepath.Join(g.dir, "cgroup.procs")
	return []string{"/bin/sh", "-c", `echo $$ >"$0" && exec "$@"`, processes}
}

// OOMKills returns the number of processes that the kernel has killed at the limit.
func (g MemoryCgroup) OOMKills() (kills int) {
	g.t.Helper()
	control, readErr := os.ReadFile(filepath.Join(g.dir, "memory.oom_control"))
	_, rest, _ := strings.Cut(string(control), "\noom_kill ")
	if _, err := fmt.Sscan(rest, &kills); err != nil {
		g.t.Fatalf("no count of OOM kills in %q: %v", control, readErr)
	}
	return kills
}
