package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// CPU returns what the running server has used so far, user and kernel.
func (s *Server) CPU() (time.Duration, error) { return cpuOf(s.cmd.Process.Pid) }

// cpuOf reads the clock that clock_getcpuclockid(3) names. /proc counts in steps of 10 ms only.
func cpuOf(pid int) (time.Duration, error) {
	const scheduled = 2 // the kind of clock, in the low three bits
	var used unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|scheduled), &used)
	return time.Duration(used.Nano()), err
}

// ResetPeak makes PeakMiB forget what was before, and returns the resident memory of now.
func (s *Server) ResetPeak() (mib float64, err error) {
	if err := os.WriteFile(s.proc("clear_refs"), []byte("5"), 0); err != nil {
		return 0, err
	}
	return s.PeakMiB()
}

// PeakMiB returns the highest resident memory since ResetPeak, or since the start.
func (s *Server) PeakMiB() (float64, error) {
	status, err := os.ReadFile(s.proc("status"))
	if err != nil {
		return 0, err
	}
	return parseMemory(status, "VmHWM:")
}

// ResidentMiB returns the resident memory of now.
func (s *Server) ResidentMiB() (float64, error) {
	status, err := os.ReadFile(s.proc("status"))
	if err != nil {
		return 0, err
	}
	return parseMemory(status, "VmRSS:")
}

func parseMemory(status []byte, name string) (mib float64, err error) {
	lines := bufio.NewScanner(bytes.NewReader(status))
	for lines.Scan() {
		if rest, ok := strings.CutPrefix(lines.Text(), name); ok {
			kib, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 64)
			return kib / 1024, err
		}
	}
	return 0, fmt.Errorf("no %s in /proc", name)
}

func (s *Server) proc(file string) string {
	return fmt.Sprintf("/proc/%d/%s", s.cmd.Process.Pid, file)
}

// parseGauge finds a gauge without labels in a page of metrics.
func parseGauge(page io.Reader, name string) (float64, error) {
	lines := bufio.NewScanner(page)
	for lines.Scan() {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			return strconv.ParseFloat(value, 64)
		}
	}
	if err := lines.Err(); err != nil {
		return 0, err
	}
	return 0, fmt.Errorf("no %s among the metrics", name)
}
