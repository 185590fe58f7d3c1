package soak

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	journalName, reportName, plotName = "samples.jsonl", "report.txt", "soak.svg"

	progressInterval = time.Minute
	// After the load of a short run, the members have this long to work off their backlogs.
	recoveryTimeout = 30 * time.Second
)

// run is a soak test in progress.
type run struct {
	t          *testing.T
	settings   settings
	cluster    *cluster
	workload   *workload
	activities *activities
	sampler    *sampler
	journal    *json.Encoder
	recorded   journal // The plan and the samples that were written to the journal.

	mu       sync.Mutex
	problems []string
}

// soak ages a new cluster, and writes a journal to the path. It returns early on SIGINT or SIGTERM,
// or if a member exits.
func soak(t *testing.T, s settings, journalPath string) {
	file, err := os.Create(journalPath)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	interrupted, restoreSignals := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer restoreSignals()
	ctx, stop := context.WithCancel(interrupted)
	defer stop()

	a := &activities{ctx: ctx, tallies: map[string]tally{}}
	r := &run{t: t, settings: s, workload: newWorkload(s), activities: a,
		journal: json.NewEncoder(file)}
	a.declare("trace export")
	r.cluster = startCluster(t, s, func() { a.count("trace export", nil) })
	a.members = r.cluster.members
	preloading, cancel := context.WithTimeout(ctx, taskTimeout)
	defer cancel()
	if err := r.workload.preload(preloading, a.members[0].client); err != nil {
		t.Fatalf("writing the initial keys: %v", err)
	}

	r.sampler = &sampler{cluster: r.cluster, workload: r.workload, previous: map[string]cpuReading{}}
	r.recorded.plan = plan{
		s.duration.Seconds(), s.warmUp.Seconds(), s.minWriteBytes, s.mustDetectFileLeak,
	}
	r.append(record{Plan: &r.recorded.plan})
	r.workload.start(a)
	startDisconnects(a, s.disconnectInterval)
	(&operator{cluster: r.cluster, settings: s, runCtx: ctx, onExit: r.reportExit}).start(a)
	r.sampleUntilDone(ctx)
	stop()
	a.running.Wait()
	if !r.hasProblems() {
		r.checkConsistency()
	}
	r.recorded.outcome = &outcome{Interrupted: interrupted.Err() != nil, Problems: r.problems}
	if !r.hasProblems() && interrupted.Err() == nil && !r.recorded.isLong() {
		r.awaitRecovery(interrupted)
	}
	r.append(record{Outcome: r.recorded.outcome})
}

// awaitRecovery measures the idle cluster until the run passes, or for at most recoveryTimeout.
func (r *run) awaitRecovery(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	for {
		r.recorded.outcome.Idle = r.sampler.measure()
		if _, failures := judge(&r.recorded); len(failures) == 0 || !pause(ctx, r.settings.sampleInterval) {
			return
		}
	}
}

func (r *run) append(line record) {
	if err := r.journal.Encode(line); err != nil {
		r.t.Errorf("writing the journal: %v", err)
	}
}

func (r *run) sampleUntilDone(ctx context.Context) {
	began, nextProgress := time.Now(), progressInterval
	for pause(ctx, r.settings.sampleInterval-time.Since(began)%r.settings.sampleInterval) {
		elapsed := time.Since(began)
		s := sample{Seconds: elapsed.Seconds(), WrittenBytes: r.workload.writtenBytes.Load(),
			Values: r.sampler.measure(), Activities: r.activities.snapshot()}
		r.append(record{Sample: &s})
		r.recorded.samples = append(r.recorded.samples, s)
		if elapsed >= nextProgress {
			printProgress(s)
			nextProgress = elapsed.Truncate(progressInterval) + progressInterval
		}
		for _, m := range r.cluster.members {
			if m.exitedByItself() {
				r.reportExit(m)
			}
		}
		if r.hasProblems() || (elapsed >= r.settings.duration && r.goalsMet(s)) ||
			elapsed >= r.settings.timeLimit {
			return
		}
	}
}

// goalsMet returns true if enough was written and sampled, and every activity has succeeded.
func (r *run) goalsMet(s sample) bool {
	for _, count := range s.Activities {
		if count.Succeeded == 0 {
			return false
		}
	}
	return s.WrittenBytes >= r.settings.minWriteBytes && hasEnoughSamples(&r.recorded) &&
		wroteEnough(&r.recorded)
}

func printProgress(s sample) {
	var succeeded, failed int64
	for _, count := range s.Activities {
		succeeded, failed = succeeded+count.Succeeded, failed+count.Failed
	}
	m1 := s.Values["m1"]
	fmt.Printf("soak: %.0f min, %.1f GB, %d operations, %d failed; m1 has %.0f descriptors, "+
		"%.0f SST files, %.0f metric series, %.0f MB resident, %.0f MB on disk\n",
		s.Seconds/60, float64(s.WrittenBytes)/1e9, succeeded, failed,
		m1["descriptors"], m1["sst_files"], m1["series"], m1["resident_mb"], m1["disk_mb"])
}

func (r *run) checkConsistency() {
	ctx, cancel := context.WithTimeout(context.Background(), taskTimeout)
	defer cancel()
	if err := retry(ctx, func() error { return r.cluster.checkConsistency(ctx) }); err != nil {
		r.addProblem(fmt.Sprint("the final consistency check failed: ", err))
	}
}

func (r *run) reportExit(m *member) {
	r.addProblem(fmt.Sprintf("%s exited by itself: %s", m.Name, m.LastLine(`{"level"`)))
}

func (r *run) addProblem(problem string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems = append(r.problems, problem)
}

func (r *run) hasProblems() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.problems) > 0
}
