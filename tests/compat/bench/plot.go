package main

import (
	"fmt"
	"io"
	"math"
)

// A panel of the plot for each axis, side by side.
const (
	panelWidth, panelHeight = 250, 220
	marginLeft, marginTop   = 48, 34
	marginBottom            = 50
	panelGap                = 24
)

const gets = ` stroke-dasharray="5 3"`

var colours = map[string]string{"etcd": "#888", "kvorum": "#06c"}

// curve is what a call costs on one server, along an axis.
type curve struct {
	server, call string
	at, cost     []float64
}

// hasPlot says whether a workload ran that has a place in the plot.
func (r *Report) hasPlot() bool { return len(r.panels()) > 0 }

func (r *Report) panels() []Axis {
	var found []Axis
	for _, axis := range []Axis{Keys, Clients, Watches, Bytes} {
		if len(r.curves(axis)) > 0 {
			found = append(found, axis)
		}
	}
	return found
}

func (r *Report) curves(axis Axis) []curve {
	var curves []curve
	for _, server := range []string{"etcd", "kvorum"} {
		for _, call := range []string{"put", "get", "event"} {
			line := curve{server: server, call: call}
			for _, workload := range r.Workloads {
				runs := workload.Kvorum
				if server == "etcd" {
					runs = workload.Etcd
				}
				cost := runs.Median[CPUPerOp]
				if p := workload.Point; p != nil && p.Axis == axis && p.Call == call && cost > 0 {
					line.at, line.cost = append(line.at, float64(p.At)), append(line.cost, cost)
				}
			}
			if len(line.at) > 0 {
				curves = append(curves, line)
			}
		}
	}
	return curves
}

// WritePlot draws the CPU time of a call as SVG, both scales logarithmic.
func (r *Report) WritePlot(w io.Writer) {
	panels := r.panels()
	width := len(panels)*(marginLeft+panelWidth+panelGap) + panelGap
	height := marginTop + panelHeight + marginBottom
	fmt.Fprintf(w, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="11">`+"\n",
		width, height)
	fmt.Fprintf(w, `<rect width="%d" height="%d" fill="white"/>`+"\n", width, height)
	lowest, highest := math.Inf(1), 0.0
	for _, axis := range panels {
		for _, curve := range r.curves(axis) {
			for _, cost := range curve.cost {
				lowest, highest = min(lowest, cost), max(highest, cost)
			}
		}
	}
	costs := newScale(math.Floor(math.Log10(lowest)), math.Ceil(math.Log10(highest)), panelHeight)
	for i, axis := range panels {
		fmt.Fprintf(w, `<g transform="translate(%d %d)">`+"\n", marginLeft+panelGap+i*(marginLeft+panelWidth+panelGap), marginTop)
		r.writePanel(w, axis, costs)
		fmt.Fprintln(w, "</g>")
	}
	x, y := marginLeft+panelGap, height-8
	for _, entry := range []struct{ text, server, dashes string }{
		{"etcd", "etcd", ""}, {"kvorum", "kvorum", ""}, {"gets", "kvorum", gets},
	} {
		fmt.Fprintf(w, `<path d="M%d %dh30" stroke="%s" stroke-width="2"%s/><text x="%d" y="%d">%s</text>`+"\n",
			x, y-4, colours[entry.server], entry.dashes, x+36, y, entry.text)
		x += 100
	}
	fmt.Fprintln(w, "</svg>")
}

func (r *Report) writePanel(w io.Writer, axis Axis, costs scale) {
	curves := r.curves(axis)
	last := len(curves[0].at) - 1
	places := newScale(math.Log10(curves[0].at[0]), math.Log10(curves[0].at[last]), panelWidth)
	fmt.Fprintf(w, `<text x="0" y="-14" font-weight="bold">CPU µs per operation, by %s</text>`+"\n", axis)
	for power := costs.first; power <= costs.last; power++ {
		y := panelHeight - costs.at(math.Pow(10, power))
		fmt.Fprintf(w, `<path d="M0 %.1fh%d" stroke="#ddd"/><text x="-6" y="%.1f" text-anchor="end">%.6g</text>`+"\n",
			y, panelWidth, y+4, math.Pow(10, power))
	}
	for _, at := range curves[0].at {
		fmt.Fprintf(w, `<text x="%.1f" y="%d" text-anchor="middle">%s</text>`+"\n", places.at(at), panelHeight+16, short(at))
	}
	for _, curve := range curves {
		path, dashes := "", ""
		for i := range curve.at {
			path += fmt.Sprintf("%c%.1f %.1f", "ML"[min(i, 1)], places.at(curve.at[i]), panelHeight-costs.at(curve.cost[i]))
		}
		if curve.call == "get" {
			dashes = gets
		}
		fmt.Fprintf(w, `<path d="%s" fill="none" stroke="%s" stroke-width="2"%s/>`+"\n", path,
			colours[curve.server], dashes)
	}
}

// scale is logarithmic, between two powers of ten.
type scale struct{ first, last, length float64 }

func newScale(first, last float64, length int) scale {
	return scale{first, max(last, first+0.1), float64(length)}
}

func (s scale) at(value float64) float64 {
	return (math.Log10(value) - s.first) / (s.last - s.first) * s.length
}

// short writes 10000 as 10k, and 65536 as 64k.
func short(value float64) string {
	thousand := 1e3
	if math.Mod(value, 1024) == 0 {
		thousand = 1024
	}
	switch {
	case value >= thousand*thousand:
		return fmt.Sprintf("%.3gM", value/thousand/thousand)
	case value >= thousand:
		return fmt.Sprintf("%.3gk", value/thousand)
	}
	return fmt.Sprintf("%.0f", value)
}
