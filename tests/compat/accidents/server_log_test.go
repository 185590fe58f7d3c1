package accidents

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// serverLog collects the output of all runs of a member. It is thread-safe.
type serverLog struct {
	mu       sync.Mutex
	text     []byte
	runStart int // The offset at which the output of the latest run begins.
}

func (l *serverLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, p...)
	return len(p), nil
}

func (l *serverLog) beginRun() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, "---- start ----\n"...)
	l.runStart = len(l.text)
}

// all returns the output of all runs.
func (l *serverLog) all() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text)
}

func (l *serverLog) latestRun() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text[l.runStart:])
}

var errorLevel = regexp.MustCompile(`"level":"(error|fatal|panic)"`)

// lastError returns the last error in the latest run, or "". A failed probe does not count.
func (l *serverLog) lastError() (last string) {
	for line := range strings.Lines(l.latestRun()) {
		if errorLevel.MatchString(line) && !strings.Contains(line, "Health check error") {
			last = line
		}
	}
	return last
}

// saveLogs writes the server logs to files, and each member's last error to the test log. `suite`
// is the argument of `./dev compat` that runs the trial.
func (tr *trial) saveLogs(suite string, number int) {
	dir := filepath.Join(outputDir, fmt.Sprint(suite, "-", number))
	tr.must(os.MkdirAll(dir, 0o755))
	for i, m := range slices.Concat(tr.members, tr.clones) {
		name := m.name
		if i >= tr.size {
			name += "-clone"
		}
		tr.must(os.WriteFile(filepath.Join(dir, name+".log"), []byte(m.log.all()), 0o644))
		if line := m.log.lastError(); line != "" {
			tr.Logf("the last error of %s: %.600s", name, strings.TrimSpace(line))
		}
	}
	tr.Logf("the server logs are in %s; repeat the trial with: ./dev compat %s -first %d -trials 1", dir, suite, number)
}
