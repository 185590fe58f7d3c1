package main

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// reportOf holds one run of one workload on each server.
func reportOf(workload string, etcd, kvorum Sample) *Report {
	return reportOfMembers(1, workload, etcd, kvorum)
}

func reportOfMembers(members int, workload string, etcd, kvorum Sample) *Report {
	report := newReport(Plan{Members: members, Only: regexp.MustCompile("^" + workload + "$")})
	report.add(workload, "etcd", etcd, nil)
	report.add(workload, "kvorum", kvorum, nil)
	report.summarise()
	return report
}

func TestGoalsAreJudgedByRatioOrByOwnValue(t *testing.T) {
	for _, c := range []struct {
		workload     string
		etcd, kvorum Sample
		metric       Metric
		met          bool
	}{
		{"put-1000", Sample{CPUPerOp: 50}, Sample{CPUPerOp: 22}, CPUPerOp, true},
		{"put-1000", Sample{CPUPerOp: 50}, Sample{CPUPerOp: 23}, CPUPerOp, false},
		{"put-1000", Sample{OpsPerSecond: 50}, Sample{OpsPerSecond: 50}, OpsPerSecond, true},
		{"put-1000", Sample{OpsPerSecond: 50}, Sample{OpsPerSecond: 49}, OpsPerSecond, false},
		{"compaction", Sample{Pause: 1}, Sample{Pause: 50}, Pause, true},
		{"compaction", Sample{Pause: 900}, Sample{Pause: 51}, Pause, false},
		{"compaction", Sample{Pause: -1}, Sample{Pause: -2}, Pause, true},
	} {
		outcomes := reportOf(c.workload, c.etcd, c.kvorum).Goals
		if len(outcomes) != 1 || outcomes[0].Metric != c.metric || outcomes[0].Met != c.met {
			t.Errorf("%s %v against %v: got %v, want one, met %v", c.workload, c.kvorum, c.etcd, outcomes, c.met)
		}
	}
}

func TestClustersHaveGoalsOfTheirOwn(t *testing.T) {
	for _, c := range []struct {
		kvorum time.Duration
		met    bool
	}{{150 * time.Millisecond, true}, {151 * time.Millisecond, false}} {
		outcomes := reportOfMembers(3, "failover-kill", latencies([]time.Duration{time.Second}),
			latencies([]time.Duration{c.kvorum})).Goals
		if len(outcomes) != 1 || outcomes[0].Metric != P50 || outcomes[0].Met != c.met {
			t.Errorf("failover in %v: got %v, want one, met %v", c.kvorum, outcomes, c.met)
		}
	}
}

func TestAGoalShowsTheSpreadOfItsRounds(t *testing.T) {
	report := reportOf("restart", Sample{Took: 100}, Sample{Took: 30})
	for _, took := range [][2]float64{{200, 20}, {50, 25}} {
		report.add("restart", "etcd", Sample{Took: took[0]}, nil)
		report.add("restart", "kvorum", Sample{Took: took[1]}, nil)
	}
	report.summarise()
	if got := report.Goals[0].String(); !strings.Contains(got, "0.25x (0.10 to 0.50)") {
		t.Error(got)
	}
}

func TestAGoalCanBeARatioToItsBaseline(t *testing.T) {
	for cpu, want := range map[float64]string{
		150: "met     deletion-400k cpu_s: 15.00x, goal <= 15x of deletion-40k",
		151: "missed  deletion-400k cpu_s: 15.10x, goal <= 15x of deletion-40k",
	} {
		report := newReport(Plan{Members: 1, Only: regexp.MustCompile("deletion")})
		report.add("deletion-400k", "kvorum", Sample{CPUTime: cpu}, nil)
		if report.summarise(); len(report.Goals) != 0 {
			t.Errorf("judged without a baseline: %v", report.Goals)
		}
		report.add("deletion-40k", "kvorum", Sample{CPUTime: 10}, nil)
		if report.summarise(); len(report.Goals) != 1 || report.Goals[0].String() != want {
			t.Errorf("got %v, want %s", report.Goals, want)
		}
	}
}

func TestAnEarlierKvorumIsComparedByRegressionGoals(t *testing.T) {
	for cpu, met := range map[float64]bool{114: true, 116: false} {
		report := reportOf("put-1000", Sample{CPUPerOp: 100, P99: 1}, Sample{CPUPerOp: cpu, P99: 1})
		report.AgainstKvorum = true
		if report.summarise(); len(report.Goals) != 1 || report.Goals[0].Met != met {
			t.Errorf("%v against 100: got %v, want one goal, met %v", cpu, report.Goals, met)
		}
	}
}

func TestRoundsThatAreAskedForAllRun(t *testing.T) {
	for args, want := range map[string]time.Duration{"--quick": quickBudget, "--quick --rounds 3": 0} {
		if plan, _, err := parseFlags(strings.Fields(args)); err != nil || plan.Budget != want {
			t.Errorf("%s: a budget of %v, %v", args, plan.Budget, err)
		}
	}
}

func TestLongSessionsRunOnlyByTheirName(t *testing.T) {
	for pattern, want := range map[string][2]bool{
		"": {}, "restart|load": {}, "large-restart": {true, false}, "^growth-shape": {false, true},
	} {
		report := newReport(Plan{Members: 1, Only: regexp.MustCompile(pattern)})
		got := [2]bool{report.line("large-fill") != nil, report.line("growth-shape-users-100-load") != nil}
		if got != want {
			t.Errorf("%q selects large and growth: %v", pattern, got)
		}
	}
}

func TestPhasesAreSelectedByName(t *testing.T) {
	for args, want := range map[string]string{
		"--run deployed":                     "deployed-create, deployed-update, deployed-catch-up",
		"--run deployed --phases catch-up":   "deployed-create, deployed-catch-up",
		"--run deployed --phases create":     "deployed-create",
		"--run deployed --phases restart":    "invalid --phases",
		"--run lists --phases events-stream": "lists-events-load, lists-events-stream",
		"--run lists-cached-pods-500":        "lists-cached-pods-load, lists-cached-pods-500",
		"--run put-1 --phases update":        "invalid --phases",
		"--run deployed --servers other":     "invalid --servers",
	} {
		var got string
		if plan, _, err := parseFlags(strings.Fields(args)); err != nil {
			got, _, _ = strings.Cut(err.Error(), ":")
		} else {
			got = plan.selected()[0].names()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestEveryGoalNamesAWorkload(t *testing.T) {
	for members, goals := range map[int][]Goal{1: slices.Concat(oneMemberGoals, deletionGoals, snapDBGoals), 3: failoverGoals} {
		report := newReport(Plan{Members: members, Only: regexp.MustCompile(".|deletion|snap-db")})
		for _, goal := range goals {
			if report.line(goal.Workload) == nil {
				t.Errorf("%d members: no workload is called %s", members, goal.Workload)
			}
			if goal.Floor != "" && report.line(goal.Floor) == nil {
				t.Errorf("%d members: no floor is called %s", members, goal.Floor)
			}
		}
	}
}

func TestATableShowsBothServersAndWhatCouldNotBeMeasured(t *testing.T) {
	report := reportOf("restart", Sample{Took: 2000}, Sample{Took: 250.4})
	var out strings.Builder
	report.WriteTable(&out)
	for _, want := range []string{"restart", "2000", "250", "0.125x", "met     restart took_ms: 0.13x"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
	if report.FirstFailure() != nil {
		t.Error(report.FirstFailure())
	}
	report.add("restart", "kvorum", nil, errors.New("ended while starting"))
	if err := report.FirstFailure(); err == nil || !strings.Contains(err.Error(), "restart on kvorum") {
		t.Errorf("got %v", err)
	}
}

func TestNumbersArePrintedWithThreeDigits(t *testing.T) {
	for value, want := range map[float64]string{
		0: "0", 0.00012: "0.000", 0.0512: "0.051", 0.1234: "0.123", 1.234: "1.23", 99.96: "100.0",
		123.4: "123", 31234.5: "31234", -2.5: "-2.50"} {
		if got := threeDigits(value); got != want {
			t.Errorf("%v: got %q, want %q", value, got, want)
		}
	}
}
