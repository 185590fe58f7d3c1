package peers

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// AwaitStopped waits until SIGSTOP has reached every thread of a process. On a busy host, the other
// threads keep serving until the one that received the signal is scheduled. The wait is bounded,
// because a thread that is blocked on a disk does not stop.
func AwaitStopped(pid int) {
	runs := func(path string) bool {
		status, err := os.ReadFile(path)
		return err == nil && !bytes.Contains(status, []byte("\nState:\tT"))
	}
	polls := time.NewTicker(time.Millisecond)
	defer polls.Stop()
	for deadline := time.Now().Add(2 * time.Second); time.Now().Before(deadline); <-polls.C {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		if !slices.ContainsFunc(threads, runs) {
			return
		}
	}
}
