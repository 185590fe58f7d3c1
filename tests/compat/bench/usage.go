package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"kvorum/tests/compat/process"
)

func (s *Server) pid() int { return s.cmd.Process.Pid }

// CPU returns what the running server has used so far, user and kernel.
func (s *Server) CPU() (time.Duration, error) { return process.CPU(s.pid()) }

// ResetPeak makes PeakMiB forget what was before, and returns the resident memory of now.
func (s *Server) ResetPeak() (mib float64, err error) {
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.pid()), []byte("5"), 0); err != nil {
		return 0, err
	}
	return s.PeakMiB()
}

// PeakMiB returns the highest resident memory since ResetPeak, or since the start.
func (s *Server) PeakMiB() (float64, error) {
	memory, err := process.ReadMemory(s.pid())
	return mebibytes(memory.Peak), err
}

func (s *Server) anonymousMiB() (float64, error) {
	memory, err := process.ReadMemory(s.pid())
	return mebibytes(memory.Anonymous), err
}

func mebibytes(bytes uint64) float64 { return float64(bytes) / (1 << 20) }

// gauge returns the value of one of the server's metrics, which must have no labels.
func (s *Server) gauge(ctx context.Context, name string) (float64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.secure.Scheme()+s.Addr()+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	transport := &http.Transport{TLSClientConfig: s.secure.ClientConfig(), DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	return parseGauge(response.Body, name)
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

// diskBytes returns the member's disk use. On a volume, that includes deleted files that are still open.
func (s *Server) diskBytes() (uint64, error) {
	if s.volume == "" {
		bytes, err := diskUse(s.dataDir())
		if errors.Is(err, os.ErrNotExist) {
			return 0, nil
		}
		return bytes, err
	}
	var stat unix.Statfs_t
	err := unix.Statfs(string(s.volume), &stat)
	return (stat.Blocks - stat.Bfree) * uint64(stat.Bsize), err
}
