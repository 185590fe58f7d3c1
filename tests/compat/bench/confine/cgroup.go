// Package confine limits the memory and the disk space of a member.
package confine

// This file limits the memory of a process, including its page cache, with a cgroup of version 1.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const memoryCgroups = "/sys/fs/cgroup/memory"

// Cgroup is the directory of a cgroup. The empty value stands for unlimited memory.
type Cgroup string

// NewCgroup creates a cgroup under that of the benchmark, whose own limits therefore still apply.
// It creates none for a limit of 0.
func NewCgroup(name string, limitBytes int64) (Cgroup, error) {
	if limitBytes == 0 {
		return "", nil
	}
	dir, err := OwnCgroup()
	if err == nil {
		dir = filepath.Join(dir, fmt.Sprintf("kvorum-bench-%d-%s", os.Getpid(), name))
		err = os.Mkdir(dir, 0o755)
	}
	if err != nil {
		return "", fmt.Errorf("limiting memory requires root and cgroup v1, or use --member-mib 0: %w", err)
	}
	group := Cgroup(dir)
	if err := errors.Join(group.set("memory.limit_in_bytes", limitBytes), group.set("memory.swappiness", 0)); err != nil {
		return "", errors.Join(err, group.Remove())
	}
	return group, nil
}

func OwnCgroup() (string, error) {
	memberships, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(memberships)) {
		if _, path, ok := strings.Cut(strings.TrimSpace(line), ":memory:"); ok {
			return filepath.Join(memoryCgroups, path), nil
		}
	}
	return "", errors.New("/proc/self/cgroup has no memory controller")
}

func (g Cgroup) set(file string, value int64) error {
	return os.WriteFile(filepath.Join(string(g), file), []byte(strconv.FormatInt(value, 10)), 0)
}

// Command returns a command line that enters the cgroup before it executes the program, so that the
// program finds its limit at startup.
func (g Cgroup) Command(program string, args ...string) []string {
	var enter []string
	if g != "" {
		enter = []string{"/bin/sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(string(g), "cgroup.procs")}
	}
	return slices.Concat(enter, []string{program}, args)
}

// Remove deletes a cgroup without processes. It first drops the cgroup's page cache, which a resumed
// run would otherwise use in addition to its own limit.
func (g Cgroup) Remove() error {
	if g == "" {
		return nil
	}
	return errors.Join(g.set("memory.force_empty", 0), os.Remove(string(g)))
}

// OOMKills returns the number of processes that the kernel has killed for exceeding the limit.
func (g Cgroup) OOMKills() (kills float64, err error) {
	if g == "" {
		return 0, nil
	}
	control, err := os.ReadFile(filepath.Join(string(g), "memory.oom_control"))
	if err != nil {
		return 0, err
	}
	_, count, _ := strings.Cut(string(control), "\noom_kill ")
	_, err = fmt.Sscan(count, &kills)
	return kills, err
}
