package controlplane

import (
	"fmt"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

func TestImpactBetween(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	writes := []timedWrite{
		{at(0), at(11), false}, // It started before the period.
		{at(12), at(19), true},
		{at(14), at(15), true}, // A failure does not end a stall.
		{at(16), at(17), false},
		{at(13), at(13), false},
		{at(20), at(40), true}, // It started after the period.
	}
	want := impact{Stall: 4 * time.Second, SlowestWrite: 7 * time.Second, FailedWrites: 2}
	if got := impactBetween(writes, at(10), at(20)); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := impactBetween(writes, at(17), at(30)).Stall; got != 13*time.Second {
		t.Errorf("a stall that does not end lasted %v, want 13s", got)
	}
}

// series formats one series of a histogram, from its cumulative counts.
func series(name, label string, within5ms, within25ms, all int, sum float64) string {
	return fmt.Sprintf(`%[1]s_bucket{%[2]s,le="0.005"} %[3]d
%[1]s_bucket{%[2]s,le="0.025"} %[4]d
%[1]s_bucket{%[2]s,le="+Inf"} %[5]d
%[1]s_sum{%[2]s} %[6]g
%[1]s_count{%[2]s} %[5]d
`, name, label, within5ms, within25ms, all, sum)
}

func TestLatencyFromMetrics(t *testing.T) {
	const storage, api = "etcd_request_duration_seconds", "apiserver_request_duration_seconds"
	const types = "# TYPE " + storage + " histogram\n# TYPE " + api + " histogram\n"
	before, err := parseMetrics([]byte(types + series(storage, `operation="get"`, 0, 0, 50, 500)))
	peers.Must(t, err)
	after, err := parseMetrics([]byte(types + series(storage, `operation="get"`, 60, 60, 110, 500.1) +
		series(storage, `operation="update"`, 20, 40, 40, 0.3) +
		series(api, `verb="PATCH"`, 0, 0, 10, 20) + series(api, `verb="WATCH"`, 0, 0, 7, 4200)))
	peers.Must(t, err)

	want := latency{Requests: 100, Mean: 4 * time.Millisecond, Median: 3125 * time.Microsecond,
		P99: 24 * time.Millisecond, Within5ms: 0.8}
	if got := after.storage.since(before.storage); got != want {
		t.Errorf("storage: got %+v, want %+v", got, want)
	}
	// A quantile above the last finite bound is reported as that bound.
	want = latency{Requests: 10, Mean: 2 * time.Second, Median: 25 * time.Millisecond, P99: 25 * time.Millisecond}
	if got := after.mutating.since(before.mutating); got != want {
		t.Errorf("mutating: got %+v, want %+v", got, want)
	}
	if got := after.storage.since(after.storage); got != (latency{}) {
		t.Errorf("without requests: got %+v", got)
	}
}
