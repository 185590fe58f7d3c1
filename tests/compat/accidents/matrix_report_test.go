package accidents

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// matrixReport returns the report in Markdown.
func matrixReport(results []*comparison) string {
	var out strings.Builder
	fmt.Fprintf(&out, "# Faults and clients\n\n"+
		"Each fault lasts %v. A cell gives a client's longest time without service, its failed requests and its added\n"+
		"connections, as `kvorum / etcd`. tests/compat/accidents/README.md explains the marks.\n\n", faultTime)
	marks := []verdict{worse, unconfirmed, deliberate, badOnBoth, badOnKvorum}
	writeHeader(&out, "scenario", marks, "safety violations")
	for _, c := range results {
		fmt.Fprintf(&out, "| %s |", c.scenario)
		for _, mark := range marks {
			if c.cells == nil {
				out.WriteString(" not measured |")
			} else {
				fmt.Fprintf(&out, " %d |", c.count(mark))
			}
		}
		fmt.Fprintf(&out, " %d |\n", len(c.violations))
	}
	for _, c := range results {
		writeScenario(&out, c)
	}
	return out.String()
}

func writeHeader[Column ~string](out *strings.Builder, first string, columns []Column, last ...Column) {
	fmt.Fprintf(out, "| %s |", first)
	for _, column := range slices.Concat(columns, last) {
		fmt.Fprintf(out, " %s |", column)
	}
	fmt.Fprintf(out, "\n|---|%s\n", strings.Repeat("---|", len(columns)+len(last)))
}

func writeScenario(out *strings.Builder, c *comparison) {
	fmt.Fprintf(out, "\n## %s\n\n", c.scenario)
	for _, violation := range c.violations {
		fmt.Fprintf(out, "- **Safety violation:** %s.\n", violation)
	}
	if c.cells == nil {
		out.WriteString("- A server was not measured. The test's output gives the reason.\n")
		return
	}
	fmt.Fprintf(out, "- kvorum: %s\n- etcd: %s\n", c.kvorum.Effect, c.etcd.Effect)
	for _, violation := range c.etcd.Violations {
		fmt.Fprintf(out, "- A safety violation of etcd, which does not fail the test: %s.\n", violation)
	}
	out.WriteString("\n")
	writeHeader(out, "client", routes)
	for row := range slices.Chunk(c.cells, len(routes)) {
		fmt.Fprintf(out, "| %s |", row[0].kind)
		for _, cell := range row {
			fmt.Fprintf(out, " %s / %s", cell.kvorum.brief(), cell.etcd.brief())
			if cell.verdict != acceptable {
				fmt.Fprintf(out, " **%s**", cell.verdict)
			}
			out.WriteString(" |")
		}
		out.WriteString("\n")
	}
	fmt.Fprintf(out, "\n- %s\n", strings.Join(c.notes(), "\n- "))
}

// notes returns the reasons for the deliberate cells, the errors of the other worse cells, and the
// client with the most RPCs, which shows whether one has spun.
func (c *comparison) notes() []string {
	var reasons, details []string
	for _, cell := range c.cells {
		switch cell.verdict {
		case deliberate:
			if reason := "Deliberate: " + cell.reason; !slices.Contains(reasons, reason) {
				reasons = append(reasons, reason)
			}
		case worse, unconfirmed:
			details = append(details, fmt.Sprintf("%s (%s): The most frequent error was `%.150s`.", cell.verdict,
				cellName(cell.kind, cell.route), cell.kvorum.Error))
		}
	}
	busiest := slices.MaxFunc(c.cells, func(a, b judgedCell) int { return cmp.Compare(a.kvorum.RPCs, b.kvorum.RPCs) })
	return append(slices.Concat(reasons, details), fmt.Sprintf("The busiest client (%s) sent %d RPCs, and %d on etcd.",
		cellName(busiest.kind, busiest.route), busiest.kvorum.RPCs, busiest.etcd.RPCs))
}

func (f figures) brief() string {
	text := fmt.Sprintf("%.1f s", f.Outage)
	if f.Failed > 0 {
		text += fmt.Sprintf(" (%.0f %%, %d late)", f.Failed, f.LateFailures)
	}
	if f.Connections > 0 {
		text += fmt.Sprintf(" +%d conn.", f.Connections)
	}
	return text
}
