package peers

import (
	"fmt"
	"os"
	"strings"
)

// PeakMemory returns the largest resident set size of the running server, in bytes.
func (s *Server) PeakMemory() int64 {
	s.t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid()))
	if err != nil {
		s.t.Fatal(err)
	}
	var kilobytes int64
	_, rest, _ := strings.Cut(string(status), "\nVmHWM:")
	if _, err := fmt.Sscan(rest, &kilobytes); err != nil {
		s.t.Fatalf("no VmHWM in\n%s", status)
	}
	return kilobytes << 10
}
