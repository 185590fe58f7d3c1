package main

// This file measures how a server's CPU time is divided among its threads.

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"kvorum/tests/compat/process"
)

const (
	// threadMetricPrefix and a thread's name form the metric for that thread's share, in percent.
	threadMetricPrefix = "thread_pct/"
	// exitedThreads names the CPU time that no running thread accounts for. It counts as one
	// thread, so that a busy thread cannot escape the measurement by exiting.
	exitedThreads  = "(exited)"
	threadsPrinted = 4
)

var threadNumber = regexp.MustCompile(`\d+$`)

type threadTime struct {
	name string
	cpu  time.Duration
}

// processTimes holds the CPU time that a process and its running threads have used so far.
type processTimes struct {
	total   time.Duration
	threads map[string]threadTime // by thread ID
}

func readProcessTimes(pid int) (processTimes, error) {
	total, err := process.CPU(pid)
	if err != nil {
		return processTimes{}, err
	}
	dir := fmt.Sprintf("/proc/%d/task", pid)
	tasks, err := os.ReadDir(dir)
	if err != nil {
		return processTimes{}, err
	}
	times := processTimes{total: total, threads: map[string]threadTime{}}
	for _, task := range tasks {
		var thread threadTime
		// A thread may exit after the directory has been listed.
		if thread, err = readThreadTime(filepath.Join(dir, task.Name())); err == nil {
			times.threads[task.Name()] = thread
		}
	}
	if len(times.threads) == 0 {
		return processTimes{}, fmt.Errorf("cannot read the CPU time of any thread: %w", err)
	}
	return times, nil
}

// readThreadTime uses schedstat, whose first field is in nanoseconds; stat counts in steps of 10 ms.
func readThreadTime(dir string) (threadTime, error) {
	name, err := os.ReadFile(filepath.Join(dir, "comm"))
	if err != nil {
		return threadTime{}, err
	}
	stats, err := os.ReadFile(filepath.Join(dir, "schedstat"))
	if err != nil {
		return threadTime{}, err
	}
	var nanoseconds int64
	_, err = fmt.Sscan(string(stats), &nanoseconds)
	return threadTime{strings.TrimSpace(string(name)), time.Duration(nanoseconds)}, err
}

// threadShares returns the share of the busiest thread between two readings, and that of the busiest
// thread of each name. Numbered threads share a name, such as "loop-N", because the busiest of them
// differs from round to round.
func threadShares(before, after processTimes) Sample {
	busiest := map[string]time.Duration{}
	var running time.Duration
	for id, thread := range after.threads {
		used := thread.cpu - before.threads[id].cpu
		running += used
		name := threadNumber.ReplaceAllString(thread.name, "N")
		busiest[name] = max(busiest[name], used)
	}
	total := max(after.total-before.total, running)
	busiest[exitedThreads] = total - running
	shares := Sample{}
	for name, used := range busiest {
		if used > 0 {
			share := 100 * float64(used) / float64(total)
			shares[Metric(threadMetricPrefix+name)] = share
			shares[BusiestThread] = max(shares[BusiestThread], share)
		}
	}
	return shares
}

// withThreadShares returns a function that calls run and adds the server's thread shares to its sample.
func (s *Server) withThreadShares(run func() (Sample, error)) func() (Sample, error) {
	return func() (Sample, error) {
		before, err := readProcessTimes(s.pid())
		if err != nil {
			return nil, err
		}
		sample, err := run()
		if err != nil {
			return nil, err
		}
		after, err := readProcessTimes(s.pid())
		if err != nil {
			return nil, err
		}
		maps.Copy(sample, threadShares(before, after))
		return sample, nil
	}
}

// busiestThreads lists the threads with the highest median shares, or returns "" if the samples have
// no thread shares.
func busiestThreads(samples []Sample) string {
	medians := map[string]float64{}
	for _, sample := range samples {
		for metric := range sample {
			if name, ok := strings.CutPrefix(string(metric), threadMetricPrefix); ok {
				var shares []float64
				for _, round := range samples {
					shares = append(shares, round[metric])
				}
				medians[name] = middle(shares)
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(medians), func(a, b string) int {
		return cmp.Or(cmp.Compare(medians[b], medians[a]), cmp.Compare(a, b))
	})
	var parts []string
	for _, name := range names[:min(len(names), threadsPrinted)] {
		parts = append(parts, fmt.Sprintf("%s %.1f %%", name, medians[name]))
	}
	return strings.Join(parts, ", ")
}

func (r *Report) writeBusiestThreads(w io.Writer) {
	heading := "\nBusiest threads, as shares of the process's CPU time:\n"
	for _, line := range r.Workloads {
		if threads := busiestThreads(line.Kvorum.Samples); threads != "" {
			fmt.Fprintf(w, "%s  %s: %s\n", heading, line.Name, threads)
			heading = ""
		}
	}
}
