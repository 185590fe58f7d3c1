package accidents

import (
	"fmt"
	"slices"
	"testing"
)

// measurement is the result of one scenario on one server. It is saved as JSON.
type measurement struct {
	Effect     string // The evidence that the fault took effect.
	Cells      map[string]figures
	Violations []string `json:",omitempty"`
}

// verdict is the judgement of a cell, as the report marks it.
type verdict string

const (
	acceptable  verdict = ""
	worse       verdict = "WORSE"
	deliberate  verdict = "deliberate"
	unconfirmed verdict = "unconfirmed" // The cell was worse in some attempts only.
	badOnBoth   verdict = "bad on both"
	badOnKvorum verdict = "bad" // It is within the margin of a cell that is not bad on etcd.
)

// A cell is clearly worse if it exceeds etcd's by a factor and a margin. The margin allows for one more
// election or reconnection backoff, and is a tenth of the fault in both units.
const (
	worseFactor        = 1.25
	worseOutageSeconds = 3
	worseFailedPercent = 10
	worseConnections   = crowdSize / 4
)

// A cell is bad from these figures on, whatever the other server does.
const (
	badOutageSeconds = 10
	badFailedPercent = 25
)

func clearlyWorse(kvorum, etcd figures) bool {
	return kvorum.Outage > worseFactor*etcd.Outage+worseOutageSeconds ||
		kvorum.Failed > worseFactor*etcd.Failed+worseFailedPercent ||
		kvorum.LateFailures > 0 && etcd.LateFailures == 0 ||
		kvorum.Connections > max(0, etcd.Connections)+worseConnections ||
		kvorum.LostClaim && !etcd.LostClaim
}

func isBad(s scenario, r route, f figures) bool {
	if s.planned && r == onlyHealthy && f.Failed > 0 {
		return true
	}
	return f.Outage >= badOutageSeconds || f.Failed >= badFailedPercent || f.LostClaim
}

// judgedCell is a cell with the figures of both servers.
type judgedCell struct {
	kind         string
	route        route
	kvorum, etcd figures
	verdict      verdict
	reason       string // It explains a deliberate refusal.
}

func (c judgedCell) String() string {
	return fmt.Sprintf("%s: %s, against %s on etcd", cellName(c.kind, c.route), c.kvorum.brief(), c.etcd.brief())
}

// comparison is the result of one scenario.
type comparison struct {
	scenario     scenario
	kvorum, etcd *measurement // Either is nil if its run has failed, and then there are no cells.
	cells        []judgedCell // In the order of clientKinds, and of routes within each.
	violations   []string     // Those of kvorum.
}

func compare(s scenario, kvorum, etcd *measurement) *comparison {
	result := &comparison{scenario: s, kvorum: kvorum, etcd: etcd}
	if kvorum != nil {
		result.violations = slices.Clone(kvorum.Violations)
	}
	if kvorum == nil || etcd == nil {
		return result
	}
	for _, kind := range clientKinds {
		for _, r := range routes {
			name := cellName(kind.name, r)
			c := judgedCell{kind: kind.name, route: r, kvorum: kvorum.Cells[name], etcd: etcd.Cells[name]}
			c.verdict, c.reason = judgeCell(s, c)
			if c.verdict == worse && c.kvorum.LostClaim && !c.etcd.LostClaim {
				result.violations = append(result.violations, name+": the claim is lost, but is kept on etcd")
			}
			result.cells = append(result.cells, c)
		}
	}
	return result
}

func judgeCell(s scenario, c judgedCell) (_ verdict, reason string) {
	switch {
	case clearlyWorse(c.kvorum, c.etcd):
		for _, r := range deliberateRefusals {
			if r.covers(s, c) {
				return deliberate, r.reason
			}
		}
		return worse, ""
	case !isBad(s, c.route, c.kvorum):
		return acceptable, ""
	case isBad(s, c.route, c.etcd):
		return badOnBoth, ""
	}
	return badOnKvorum, ""
}

// confirmBy leaves only those cells worse that were also worse in an earlier attempt. If this attempt
// has failed, the earlier one stands.
func (c *comparison) confirmBy(earlier *comparison) {
	if c.cells == nil {
		earlier.violations = c.violations
		*c = *earlier
		return
	}
	for i, before := range earlier.cells {
		switch now := &c.cells[i]; {
		case now.verdict == worse && before.verdict != worse:
			now.verdict = unconfirmed
		case now.verdict != worse && (before.verdict == worse || before.verdict == unconfirmed):
			*now = before // The report shows the worse figures.
			now.verdict = unconfirmed
		}
	}
}

func (c *comparison) count(v verdict) (n int) {
	for _, cell := range c.cells {
		if cell.verdict == v {
			n++
		}
	}
	return n
}

// failures returns the reasons for which the scenario fails.
func (c *comparison) failures() []string {
	failures := slices.Clone(c.violations)
	if c.cells == nil {
		failures = append(failures, "a server was not measured")
	}
	for _, cell := range c.cells {
		if cell.verdict == worse {
			failures = append(failures, cell.String())
		}
	}
	return failures
}

// comparisonOf returns a comparison in which only one cell has figures.
func comparisonOf(f fault, kind string, r route, kvorum, etcd figures) *comparison {
	name := cellName(kind, r)
	return compare(scenario{f, asLeader}, &measurement{Cells: map[string]figures{name: kvorum}},
		&measurement{Cells: map[string]figures{name: etcd}})
}

func TestVerdicts(t *testing.T) {
	stall, removal, lost := fault{name: "stalled-disk"}, fault{name: "removal", planned: true}, fault{name: "lost-disk"}
	dead, hiccup := figures{Outage: 30, Failed: 100}, figures{Outage: 1.5, Failed: 3}
	for name, test := range map[string]struct {
		fault        fault
		route        route
		kvorum, etcd figures
		want         verdict
		failures     int
	}{
		"one more election":        {stall, onlyHealthy, figures{Outage: 4, Failed: 12}, hiccup, acceptable, 0},
		"a long outage":            {stall, allEndpoints, figures{Outage: 6}, hiccup, worse, 1},
		"a third fails":            {stall, allEndpoints, figures{Outage: 1, Failed: 33}, hiccup, worse, 1},
		"a few keep failing":       {stall, allEndpoints, figures{Failed: 9, LateFailures: 1}, hiccup, worse, 1},
		"doubled connections":      {stall, onlyFaulty, figures{Connections: crowdSize}, figures{}, worse, 1},
		"etcd has exited":          {stall, onlyFaulty, figures{}, figures{Connections: -crowdSize}, acceptable, 0},
		"a lost lock":              {stall, viaBalancer, figures{LostClaim: true}, figures{}, worse, 2},
		"no service on either":     {stall, onlyFaulty, dead, dead, badOnBoth, 0},
		"no service on etcd":       {stall, viaBalancer, hiccup, dead, acceptable, 0},
		"bad within the margin":    {stall, viaBalancer, figures{Outage: 11}, figures{Outage: 9}, badOnKvorum, 0},
		"a planned loss of writes": {removal, onlyHealthy, hiccup, hiccup, badOnBoth, 0},
		"a listed refusal":         {lost, onlyFaulty, dead, figures{}, deliberate, 0},
		"a refusal elsewhere":      {lost, onlyHealthy, dead, figures{}, worse, 1},
	} {
		c := comparisonOf(test.fault, "put", test.route, test.kvorum, test.etcd)
		if got := c.cells[slices.Index(routes, test.route)].verdict; got != test.want || len(c.failures()) != test.failures {
			t.Errorf("%s: got %q with the failures %q, want %q", name, got, c.failures(), test.want)
		}
	}
}

func TestOnlyARepeatedCellFails(t *testing.T) {
	attempt := func(kind string) *comparison {
		return comparisonOf(fault{}, kind, allEndpoints, figures{Outage: 30}, figures{})
	}
	for name, test := range map[string]struct {
		second             *comparison
		worse, unconfirmed int
	}{
		"the same cell":    {attempt("put"), 1, 0},
		"another cell":     {attempt("txn"), 0, 2},
		"a failed attempt": {compare(scenario{}, nil, nil), 1, 0},
	} {
		test.second.confirmBy(attempt("put"))
		if test.second.count(worse) != test.worse || test.second.count(unconfirmed) != test.unconfirmed {
			t.Errorf("%s: the cells are %v", name, test.second.cells)
		}
	}
}
