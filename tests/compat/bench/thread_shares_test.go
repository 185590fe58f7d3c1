package main

import (
	"maps"
	"os"
	"runtime"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

func TestThreadSharesCountOnlyTheTimeBetweenReadings(t *testing.T) {
	before := processTimes{1000, map[string]threadTime{
		"1": {"loop-0", 100}, "2": {"apply", 800}, "3": {"idle", 50}, "4": {"exits", 50},
	}}
	after := processTimes{1200, map[string]threadTime{
		"1": {"loop-0", 140}, "2": {"apply", 860}, "3": {"idle", 50}, "5": {"loop-12", 80},
	}}
	want := Sample{BusiestThread: 40, "thread_pct/loop-N": 40, "thread_pct/apply": 30, "thread_pct/(exited)": 10}
	if got := threadShares(before, after); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestBusiestThreadsAreOrderedByMedianShare(t *testing.T) {
	got := busiestThreads([]Sample{
		{"thread_pct/apply": 30, "thread_pct/wal": 20, "thread_pct/flush": 90, CPUPerOp: 99},
		{"thread_pct/apply": 34, "thread_pct/wal": 10},
		{"thread_pct/apply": 31, "thread_pct/wal": 12},
	})
	if want := "apply 31.0 %, wal 12.0 %, flush 0.0 %"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestThreadTimeMatchesTheThreadsClock(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	clock := func() int64 {
		var used unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used); err != nil {
			t.Fatal(err)
		}
		return used.Nano()
	}
	before := clock()
	times, err := readProcessTimes(os.Getpid())
	after := clock()
	got := times.threads[strconv.Itoa(unix.Gettid())]
	if err != nil || got.name == "" || int64(got.cpu) < before || int64(got.cpu) > after {
		t.Errorf("got %v, %v, want %d to %d ns", got, err, before, after)
	}
}
