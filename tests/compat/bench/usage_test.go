package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestCPUIsUserAndKernelTimeOfAllThreads(t *testing.T) {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	got, err := cpuOf(os.Getpid())
	if after := used() + time.Millisecond; err != nil || got < before || got > after {
		t.Errorf("got %v, %v, want %v to %v", got, err, before, after)
	}
}

func TestPeakIsTheHighWaterMark(t *testing.T) {
	got, err := parseMemory([]byte("Name:\tetcd\nVmPeak:\t  999999 kB\nVmHWM:\t    2048 kB\nVmRSS:\t     512 kB\n"), "VmHWM:")
	if err != nil || got != 2 {
		t.Errorf("got %v, %v, want 2", got, err)
	}
	if got, err := parseMemory([]byte("Name:\tzombie\n"), "VmHWM:"); err == nil {
		t.Errorf("no line, and got %v", got)
	}
}

func TestAGaugeIsFoundByItsWholeName(t *testing.T) {
	const page = "# HELP a_bytes Of a.\n# TYPE a_bytes gauge\na_bytes_total 1\na_bytes 2.5e+09\nb 3\n"
	if value, err := parseGauge(strings.NewReader(page), "a_bytes"); err != nil || value != 2.5e9 {
		t.Errorf("got %v, %v", value, err)
	}
	if _, err := parseGauge(strings.NewReader(page), "a"); err == nil {
		t.Error("found what is not there")
	}
}
