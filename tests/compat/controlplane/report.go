package controlplane

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// table builds a Markdown table.
type table struct{ strings.Builder }

func newTable(headers ...any) *table {
	t := &table{}
	t.row(headers...)
	t.WriteString(strings.Repeat("|---", len(headers)) + "|\n")
	return t
}

func (t *table) row(cells ...any) {
	for _, cell := range cells {
		fmt.Fprintf(t, "| %v ", cell)
	}
	t.WriteString("|\n")
}

func inMilliseconds(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
func inSeconds(d time.Duration) string      { return fmt.Sprintf("%.2f s", d.Seconds()) }

func (l latency) summary() string {
	return fmt.Sprintf("%s; %s; %s", inMilliseconds(l.Mean), inMilliseconds(l.Median), inMilliseconds(l.P99))
}

func (h hostLoad) summary() string {
	return fmt.Sprintf("%v, %.2f cores for the test and %.2f for others, load average from %.1f to %.1f",
		h.Duration.Round(time.Second), h.OwnCPU, h.OtherCPU, h.LoadBefore, h.LoadAfter)
}

func (c calibration) report() string {
	steps := newTable("nodes", "pods", "pods replaced per second", "p99 of mutating requests",
		"slowest rollout", "result")
	for _, s := range c.Steps {
		steps.row(s.Nodes, s.Nodes*podsPerNode, fmt.Sprintf("%.1f", churnRate(s.Nodes)),
			inMilliseconds(s.Mutating.P99), inSeconds(s.SlowestRollout), cmp.Or(s.overload(), "sustained"))
	}
	return fmt.Sprintf("Calibration on etcd: %s\n\n%s", c.Host.summary(), steps)
}

func compare(etcd, kvorum outcome) string {
	figures := newTable("figure", "etcd", "kvorum")
	add := func(name, format string, value func(o outcome) any) {
		figures.row(name, fmt.Sprintf(format, value(etcd)), fmt.Sprintf(format, value(kvorum)))
	}
	add("Version", "%s", func(o outcome) any { return o.Version })
	add("Host", "%s", func(o outcome) any { return o.Host.summary() })
	add("Nodes", "%d", func(o outcome) any { return o.Nodes })
	add("Objects in the fresh list", "%d", func(o outcome) any { return o.ListedObjects })
	add("Objects that differ in the informers", "%d", func(o outcome) any { return len(o.InformerDifferences) })
	add("Acknowledged writes", "%d", func(o outcome) any { return o.AcknowledgedWrites })
	add("Lost writes", "%d", func(o outcome) any { return len(o.LostWrites) })
	add("Nodes that became NotReady", "%d", func(o outcome) any { return o.FailedNodes })
	add("Lost leaderships", "%d", func(o outcome) any { return o.LostLeaderships })
	add("Watch cache reinitializations", "%d", func(o outcome) any { return o.CacheInitializations })
	add("Faults: storage latency (mean; median; p99)", "%s",
		func(o outcome) any { return o.FaultsStorage.summary() })
	add("Steady: storage latency (mean; median; p99)", "%s",
		func(o outcome) any { return o.Steady.Storage.summary() })
	add("Steady: storage requests within 5 ms", "%.1f %%",
		func(o outcome) any { return 100 * o.Steady.Storage.Within5ms })
	add("Steady: storage requests", "%.0f/s",
		func(o outcome) any { return float64(o.Steady.Storage.Requests) / steadyPhase.Seconds() })
	add("Steady: mutating API requests (mean; median; p99)", "%s",
		func(o outcome) any { return o.Steady.Mutating.summary() })
	add("Steady: pods started", "%.1f/s", func(o outcome) any { return o.Steady.PodsPerSecond })
	add("Steady: CPU of three members", "%.3f cores", func(o outcome) any { return o.Steady.StoreCores })
	add("Resident memory of three members", "%d MiB", func(o outcome) any { return o.Steady.ResidentBytes >> 20 })
	add("Anonymous memory of three members", "%d MiB", func(o outcome) any { return o.Steady.AnonymousBytes >> 20 })

	faults := newTable("fault (etcd / kvorum)", "writes stopped for", "slowest write", "failed writes",
		"lost leaderships")
	pair := func(a, b any) string { return fmt.Sprint(a, " / ", b) }
	for i := range min(len(etcd.Faults), len(kvorum.Faults)) {
		e, k := etcd.Faults[i], kvorum.Faults[i]
		faults.row(e.Name, pair(inSeconds(e.Stall), inSeconds(k.Stall)),
			pair(inSeconds(e.SlowestWrite), inSeconds(k.SlowestWrite)),
			pair(e.FailedWrites, k.FailedWrites), pair(e.LostLeaderships, k.LostLeaderships))
	}
	return figures.String() + "\n" + faults.String()
}
