package accidents

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"kvorum/tests/compat/peers"
)

// expectation is what the trial knows about the cluster because it has caused the accident.
type expectation struct {
	serving  []string // These members must accept writes.
	refusing []string // These members must not acknowledge writes.
	// impaired members may fail their probes although they accept writes.
	impaired []string
	// healthy is true if nothing is wrong, so that any report of a problem is a false alarm.
	healthy bool
	// atRisk is true if the cluster needs attention even if every member accepts writes.
	atRisk bool
	// condition is a label of kvorum_health_condition that must be reported, and also found by `status`.
	condition string
	// onlyFindings, if it is set, lists all findings that `status` may have.
	onlyFindings []string
	// probes says how /readyz and /health of a member that rejects writes must respond.
	probes probeRule
}

type probeRule int

const (
	probesFail probeRule = iota
	probesPass           // The cause must not unroute the member, which still serves reads.
	probesAny
)

// judgeHealth returns each way in which the reported health contradicts the clients or the expectation.
func judgeHealth(o observation, e expectation) []string {
	var problems, alerts []string
	complain := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	accepting, unimpaired := 0, 0 // The latter are a part of the former.
	for _, m := range o.members {
		problems = append(problems, judgeMember(m, e)...)
		alerts = append(alerts, m.alerts...)
		if m.putError == nil {
			accepting++
			if !slices.Contains(e.impaired, m.name) {
				unimpaired++
			}
		}
	}
	if o.diverged && e.condition != "directory_changed" { // That condition names the cause.
		e.condition = "state_diverged"
	}
	troubled := accepting < len(o.members) || e.atRisk || e.condition != ""
	switch code := o.status.exitCode; {
	case troubled && code == statusHealthy:
		complain("false healthy: status reports no problem")
	case accepting == 0 && code == statusWarning:
		complain("false healthy: no member accepts writes, but status only warns")
	case e.healthy && code != statusHealthy:
		complain("false alarm: status exits with %d", code)
	case accepting > 0 && code == statusUnknown:
		complain("false alarm: status reaches no member")
	case unimpaired > 0 && slices.Contains(o.status.findings, "no-quorum"):
		// The finding also covers a majority whose disks have stalled, but whose memtables still accept writes.
		complain("false alarm: status reports no quorum")
	}
	for _, finding := range o.status.findings {
		if e.onlyFindings != nil && !slices.Contains(e.onlyFindings, finding) {
			complain("false alarm: status finds %s", finding)
		}
	}
	if troubled && len(alerts) == 0 {
		complain("false healthy: no metric would raise an alert")
	}
	if e.healthy && len(alerts) > 0 {
		complain("false alarm: %v would raise an alert", alerts)
	}
	if e.condition != "" {
		if code := strings.ReplaceAll(e.condition, "_", "-"); !slices.Contains(o.status.findings, code) {
			complain("status lacks the finding %s", code)
		}
		if !slices.ContainsFunc(alerts, func(series string) bool { return strings.Contains(series, e.condition) }) {
			complain("no metric has the condition %s", e.condition)
		}
	}
	return problems
}

func judgeMember(m memberObservation, e expectation) []string {
	var problems []string
	complain := func(text string) { problems = append(problems, fmt.Sprintf(text, m.name)) }
	accepts := m.putError == nil
	bothPass := m.readyz == http.StatusOK && m.health == http.StatusOK
	eitherPasses := m.readyz == http.StatusOK || m.health == http.StatusOK
	if accepts && slices.Contains(e.refusing, m.name) {
		complain("%s still acknowledges writes")
	}
	if !accepts && slices.Contains(e.serving, m.name) {
		complain("%s does not accept writes")
	}
	if !accepts && e.probes == probesFail && eitherPasses {
		complain("false healthy: %s fails writes, but passes a probe")
	}
	if (accepts && !slices.Contains(e.impaired, m.name) || e.probes == probesPass) && !bothPass {
		complain("false alarm: %s fails a probe")
	}
	// A restart repairs none of the accidents, and could destroy the only copy of the data.
	if m.readyz != 0 && m.livez != http.StatusOK {
		complain("false alarm: %s fails /livez")
	}
	return problems
}

// dataFindings make an operator stop or replace a member. A loaded host cannot cause them, so they
// must not appear without a cause even for a moment.
var dataFindings = []string{"directory-changed", "directory-lost", "duplicate-member", "state-diverged"}

// groundlessFinding returns one of dataFindings that is reported without a cause, or "".
func groundlessFinding(status statusReport, caused []string) string {
	for _, finding := range status.findings {
		if slices.Contains(dataFindings, finding) && !slices.Contains(caused, finding) {
			return finding
		}
	}
	return ""
}

// alertConditions maps a gauge to the condition of its shipped alert.
var alertConditions = map[string]func(value float64) bool{
	"etcd_debugging_server_alarms":  func(v float64) bool { return v == 1 },
	"kvorum_cluster_voters":         func(v float64) bool { return v == 2 },
	"kvorum_disk_free_inodes":       func(v float64) bool { return v < 1000 },
	"kvorum_peer_unreachable":       func(v float64) bool { return v == 1 },
	"etcd_server_has_leader":        func(v float64) bool { return v == 0 },
	"kvorum_auto_join_damaged_copy": func(v float64) bool { return v == 1 },
	"kvorum_auto_join_waiting":      func(v float64) bool { return v == 1 },
	"kvorum_disk_free_bytes":        func(v float64) bool { return v < 1e9 },
	"kvorum_health_condition":       func(v float64) bool { return v == 1 },
}

// firingSeries returns the series of a /metrics response that meet the condition of an alert.
func firingSeries(metrics string) []string { return seriesMeeting(alertConditions, metrics) }

func seriesMeeting(conditions map[string]func(float64) bool, text string) []string {
	var firing []string
	metrics, _ := peers.ParseMetrics(text) // A member with a fault may respond with an error.
	for series, value := range metrics {
		name, _, _ := strings.Cut(series, "{")
		if condition := conditions[name]; condition != nil && condition(value) {
			firing = append(firing, series)
		}
	}
	slices.Sort(firing)
	return firing
}

// diverged returns true if two responses differ in the revisions that both cover. The clients never
// overwrite or delete a key. A nil response is ignored.
func diverged(responses []*pb.RangeResponse) bool {
	for i, a := range responses {
		for _, b := range responses[:i] {
			if a == nil || b == nil {
				continue
			}
			common := min(a.Header.Revision, b.Header.Revision)
			if !slices.EqualFunc(upTo(a, common), upTo(b, common), func(x, y *mvccpb.KeyValue) bool {
				return bytes.Equal(x.Key, y.Key) && bytes.Equal(x.Value, y.Value) && x.ModRevision == y.ModRevision
			}) {
				return true
			}
		}
	}
	return false
}

func upTo(response *pb.RangeResponse, revision int64) []*mvccpb.KeyValue {
	return slices.DeleteFunc(slices.Clone(response.Kvs), func(kv *mvccpb.KeyValue) bool {
		return kv.ModRevision > revision
	})
}

func TestJudgeHealth(t *testing.T) {
	timeout := errors.New("timeout")
	down := func(o *observation, i int) {
		o.members[i] = memberObservation{name: o.members[i].name, putError: timeout, alerts: []string{"up"}}
	}
	healthy, m1 := expectation{healthy: true}, []string{"m1"}
	for name, c := range map[string]struct {
		expectation expectation
		change      func(o *observation)
		want        string // A part of a problem, or "" if there must be none.
	}{
		"healthy":         {healthy, func(*observation) {}, ""},
		"reported outage": {expectation{}, func(o *observation) { down(o, 0); o.status.exitCode = statusWarning }, ""},
		"silent outage":   {expectation{}, func(o *observation) { down(o, 0) }, "status reports no problem"},
		"silent risk":     {expectation{atRisk: true}, func(*observation) {}, "status reports no problem"},
		"no alert":        {expectation{atRisk: true}, func(o *observation) { o.status.exitCode = statusWarning }, "no metric"},
		"divergence":      {expectation{}, func(o *observation) { o.diverged = true }, "state-diverged"},
		"missing metric":  {expectation{condition: "disk_stalled"}, func(*observation) {}, "condition disk_stalled"},
		"ready but stuck": {expectation{}, func(o *observation) { o.members[0].putError = timeout }, "passes a probe"},
		"unready":         {expectation{}, func(o *observation) { o.members[0].health = 503 }, "fails a probe"},
		"not live":        {expectation{}, func(o *observation) { o.members[0].livez = 503 }, "/livez"},
		"unrouted":        {expectation{probes: probesPass}, func(o *observation) { down(o, 0) }, "fails a probe"},
		"acknowledges":    {expectation{refusing: m1}, func(*observation) {}, "still acknowledges"},
		"does not serve":  {expectation{serving: m1}, func(o *observation) { down(o, 0) }, "does not accept"},
		"stale finding":   {healthy, func(o *observation) { o.status.exitCode = statusWarning }, "false alarm: status"},
		"stale alert":     {healthy, func(o *observation) { o.members[1].alerts = []string{"x"} }, "false alarm: [x]"},
		"false no-quorum": {expectation{}, func(o *observation) { o.status.findings = []string{"no-quorum"} }, "no quorum"},
		"extra finding": {expectation{onlyFindings: []string{"a"}}, func(o *observation) {
			o.status.findings = []string{"a", "b"}
		}, "finds b"},
		"understated": {expectation{}, func(o *observation) {
			down(o, 0)
			down(o, 1)
			o.status.exitCode = statusWarning
		}, "only warns"},
	} {
		var o observation
		for _, name := range []string{"m1", "m2"} {
			o.members = append(o.members, memberObservation{name: name, running: true, readyz: 200, health: 200, livez: 200})
		}
		c.change(&o)
		got := strings.Join(judgeHealth(o, c.expectation), "; ")
		if !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestGroundlessFinding(t *testing.T) {
	status := statusReport{findings: []string{"no-quorum", "directory-lost", "state-diverged"}}
	if got := groundlessFinding(status, []string{"directory-lost"}); got != "state-diverged" {
		t.Errorf("got %q", got)
	}
	if got := groundlessFinding(status, dataFindings); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestFiringSeries(t *testing.T) {
	got := firingSeries(`# HELP etcd_server_has_leader 0
etcd_server_has_leader 1
kvorum_disk_free_bytes{part="data"} 2e+09
kvorum_disk_free_bytes{part="wal"} 4096
`)
	if want := []string{`kvorum_disk_free_bytes{part="wal"}`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEachGaugeHasAShippedAlert(t *testing.T) {
	rules, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "deploy", "monitoring", "alerts.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, gauge := range slices.AppendSeq(slices.Collect(maps.Keys(alertConditions)), maps.Keys(backupAlertConditions)) {
		if !bytes.Contains(rules, []byte(gauge)) {
			t.Errorf("no alert uses %s", gauge)
		}
	}
}

// rangeOf returns a response with one key for each value, at revisions from 1.
func rangeOf(values ...string) *pb.RangeResponse {
	response := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: int64(len(values))}}
	for i, value := range values {
		response.Kvs = append(response.Kvs,
			&mvccpb.KeyValue{Key: []byte(strconv.Itoa(i + 1)), Value: []byte(value), ModRevision: int64(i + 1)})
	}
	return response
}

func TestDivergedIgnoresLag(t *testing.T) {
	if diverged([]*pb.RangeResponse{rangeOf("a", "b"), nil, rangeOf("a")}) {
		t.Error("a lagging member counts as diverged")
	}
	if !diverged([]*pb.RangeResponse{rangeOf("a", "b"), nil, rangeOf("a", "c", "d")}) {
		t.Error("different values at revision 2 were missed")
	}
}
