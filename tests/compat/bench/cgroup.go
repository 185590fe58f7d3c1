package main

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

// memoryCgroup is the directory of a cgroup. The empty value stands for unlimited memory.
type memoryCgroup string

// newMemoryCgroup creates a cgroup under that of the benchmark, whose own limits therefore still apply.
// It creates none for a limit of 0.
func newMemoryCgroup(name string, limitBytes int64) (memoryCgroup, error) {
	if limitBytes == 0 {
		return "", nil
	}
	dir, err := ownMemoryCgroup()
	if err == nil {
		dir = filepath.Join(dir, fmt.Sprintf("kvorum-bench-%d-%s", os.Getpid(), name))
		err = os.Mkdir(dir, 0o755)
	}
	if err != nil {
		return "", fmt.Errorf("limiting memory requires root and cgroup v1, or use --member-mib 0: %w", err)
	}
	group := memoryCgroup(dir)
	if err := errors.Join(group.set("memory.limit_in_bytes", limitBytes), group.set("memory.swappiness", 0)); err != nil {
		return "", errors.Join(err, group.remove())
	}
	return group, nil
}

func ownMemoryCgroup() (string, error) {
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

func (g memoryCgroup) set(file string, value int64) error {
	return os.WriteFile(filepath.Join(string(g), file), []byte(strconv.FormatInt(value, 10)), 0)
}

// command returns a command line that enters the cgroup before it executes the program, so that the
// program finds its limit at startup.
func (g memoryCgroup) command(program string, args ...string) []string {
	var enter []string
	if g != "" {
		enter = []string{"/bin/sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(string(g), "cgroup.procs")}
	}
	return slices.Concat(enter, []string{program}, args)
}

// remove deletes a cgroup without processes. It first drops the cgroup's page cache, which a resumed
// run would otherwise use in addition to its own limit.
func (g memoryCgroup) remove() error {
	if g == "" {
		return nil
	}
	return errors.Join(g.set("memory.force_empty", 0), os.Remove(string(g)))
}

// oomKills returns the number of processes that the kernel has killed for exceeding the limit.
func (g memoryCgroup) oomKills() (float64, error) {
	if g == "" {
		return 0, nil
	}
	file, err := os.Open(filepath.Join(string(g), "memory.oom_control"))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return parseGauge(file, "oom_kill")
}
