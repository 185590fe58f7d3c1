package controlplane

import (
	"strings"
	"testing"
	"time"
)

// expectFailures checks that there is one failure for each of `parts`, which contains that part.
func expectFailures(t *testing.T, failures []string, parts ...string) {
	t.Helper()
	if len(failures) != len(parts) {
		t.Fatalf("got %q, want failures with %q", failures, parts)
	}
	for i, part := range parts {
		if !strings.Contains(failures[i], part) {
			t.Errorf("got %q, want a failure with %q", failures[i], part)
		}
	}
}

func healthy() outcome {
	return outcome{
		Nodes: 100, ListedObjects: 5000, AcknowledgedWrites: 3000,
		Steady: steadyOutcome{Storage: latency{Requests: 9000}, PodsPerSecond: churnRate(100)},
	}
}

func TestJudge(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(etcd, kvorum *outcome)
		want   []string
	}{
		{"Healthy", func(_, _ *outcome) {}, nil},
		{"StaleInformer", func(_, k *outcome) { k.InformerDifferences = []string{"a"} },
			[]string{"on kvorum, the informers differ"}},
		{"LostWrite", func(_, k *outcome) { k.LostWrites = []string{"a"} },
			[]string{"on kvorum, 1 acknowledged writes are lost"}},
		{"LostWritesOnBoth", func(e, k *outcome) { e.LostWrites, k.LostWrites = []string{"a"}, []string{"a"} },
			[]string{"on etcd, 1 acknowledged", "on kvorum, 1 acknowledged"}},
		{"MoreFailedNodes", func(e, k *outcome) { e.FailedNodes, k.FailedNodes = 2, 3 }, []string{"NotReady"}},
		{"AsManyFailedNodes", func(e, k *outcome) { e.FailedNodes, k.FailedNodes = 2, 2 }, nil},
		{"MoreLostLeaderships", func(_, k *outcome) { k.LostLeaderships = 1 }, []string{"leaderships"}},
		{"AsManyLostLeaderships", func(e, k *outcome) { e.LostLeaderships, k.LostLeaderships = 1, 1 }, nil},
		{"StalledChurn", func(_, k *outcome) { k.Steady.PodsPerSecond /= 2 }, []string{"churn"}},
		{"EmptyList", func(_, k *outcome) { k.ListedObjects = 0 }, []string{"measured nothing"}},
		{"NoWrites", func(_, k *outcome) { k.AcknowledgedWrites = 0 }, []string{"measured nothing"}},
		{"NoMetrics", func(_, k *outcome) { k.Steady.Storage = latency{} }, []string{"measured nothing"}},
		{"DifferentSizes", func(_, k *outcome) { k.Nodes = 50 }, []string{"not comparable"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			etcd, kvorum := healthy(), healthy()
			test.change(&etcd, &kvorum)
			expectFailures(t, judge(etcd, kvorum), test.want...)
		})
	}
}

func TestDifferences(t *testing.T) {
	listed := objects{"equal": {"u", "5"}, "missed": {"u", "5"}, "recreated": {"u", "5"}, "stale": {"u", "5"}}
	cached := objects{"equal": {"u", "5"}, "deleted": {"u", "5"}, "recreated": {"v", "5"}, "stale": {"u", "4"}}
	expectFailures(t, differences(listed, listed))
	expectFailures(t, differences(cached, listed),
		"deleted is only", "missed is missing", "recreated is {v 5}", "stale is {u 4}")
}

func TestLostWrites(t *testing.T) {
	for _, test := range []struct {
		name     string
		deletion deletion
		listed   objects
		want     []string
	}{
		{"Kept", notDeleted, objects{"a": {"u", "10"}}, nil},
		{"UpdatedLater", notDeleted, objects{"a": {"u", "100"}}, nil},
		{"LostCreation", notDeleted, nil, []string{"does not exist"}},
		{"LostUpdate", notDeleted, objects{"a": {"u", "9"}}, []string{"but is {u 9}"}},
		{"OtherObject", notDeleted, objects{"a": {"v", "11"}}, []string{"but is {v 11}"}},
		{"Deleted", deleted, nil, nil},
		{"LostDeletion", deleted, objects{"a": {"u", "10"}}, []string{"was deleted"}},
		{"FailedDeletionTookEffect", possiblyDeleted, nil, nil},
		{"FailedDeletionHadNoEffect", possiblyDeleted, objects{"a": {"u", "10"}}, nil},
		{"LostUpdateBeforeFailedDeletion", possiblyDeleted, objects{"a": {"u", "9"}}, []string{"but is"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := newLedger()
			l.stored("a", version{"u", "9"})
			l.stored("a", version{"u", "10"})
			if test.deletion != notDeleted {
				l.removed("a", test.deletion == deleted)
			}
			expectFailures(t, l.lostWrites(test.listed), test.want...)
		})
	}
}

func TestCalibrationEndsAtTheFirstOverload(t *testing.T) {
	sustained := func(nodes int) step {
		return step{Nodes: nodes, Mutating: latency{Requests: 100, P99: 999 * time.Millisecond}}
	}
	for name, overload := range map[string]func(*step){
		"SlowRequests":   func(s *step) { s.Mutating.P99 = time.Second },
		"NoRequests":     func(s *step) { s.Mutating = latency{} },
		"SlowRollout":    func(s *step) { s.SlowestRollout = 5 * time.Second },
		"FailedNode":     func(s *step) { s.FailedNodes = 1 },
		"LostLeadership": func(s *step) { s.LostLeaderships = 1 },
		"FailedGrowth":   func(s *step) { s.GrowthError = "timed out" },
	} {
		c := calibration{Steps: []step{sustained(64), sustained(80), sustained(100), sustained(125)}}
		overload(&c.Steps[2])
		if got := c.sustainedNodes(); got != 80 {
			t.Errorf("%s: got %d nodes, want 80", name, got)
		}
	}
}
