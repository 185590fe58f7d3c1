// Publish writes the benchmark's raw results into the tables and the plot of docs/benchmarks.md.
//
// Usage: publish RESULTS-DIR DOCS-DIR
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// runs and report are the parts of the benchmark's JSON that the page needs.
type runs struct {
	Samples []map[string]float64
	Median  map[string]float64
}

type report struct {
	setup
	Workloads []struct {
		Name         string
		Etcd, Kvorum runs
	}
}

// A setup describes the programs and the host of a run.
type setup struct {
	Versions     []string // The lines that etcd and kvorum print for --version, in this order.
	CPUs, Rounds int
	CPUModel     string `json:"cpu_model"`
}

func (s setup) version(server int) string {
	return regexp.MustCompile(`\d+\.\d+\.\d+`).FindString(s.Versions[server])
}

// A figure has the medians of a row, and the range of the ratios of its rounds.
type figure struct {
	row
	setup                         setup
	etcd, kvorum, lowest, highest float64
	headline, unit                string // Set only for the plot.
}

func (f figure) ratio() float64 { return f.kvorum / f.etcd }

func (f figure) isLoss() bool {
	if f.metric == throughput {
		return f.kvorum < f.etcd
	}
	return f.kvorum > f.etcd
}

func (f figure) tableRow() string {
	verdict := ""
	if f.isLoss() {
		verdict = ", **loss**"
	}
	return fmt.Sprintf("| %s | %s | %s | %s (%s to %s)%s |\n", f.label, formatNumber(f.etcd), formatNumber(f.kvorum),
		formatRatio(f.ratio()), formatRatio(f.lowest), formatRatio(f.highest), verdict)
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: publish RESULTS-DIR DOCS-DIR")
		os.Exit(2)
	}
	if err := publish(tables, plotted, os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "publish:", err)
		os.Exit(1)
	}
}

// publish writes nothing unless every row has a result.
func publish(tables []table, plotted []plottedRow, results, docs string) error {
	path := filepath.Join(docs, "benchmarks.md")
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	byLabel := map[string]figure{}
	for _, table := range tables {
		text := []byte("| measurement | etcd | kvorum | ratio (range) |\n|---|--:|--:|---|\n")
		for _, row := range table.rows {
			f, err := readFigure(results, row)
			if err != nil {
				return fmt.Errorf("%s: %w", row.label, err)
			}
			text = append(text, f.tableRow()...)
			byLabel[f.label] = f
		}
		if page, err = replaceTable(page, table.heading, text); err != nil {
			return err
		}
	}
	var figures []figure
	for _, p := range plotted {
		f, found := byLabel[p.label]
		if !found {
			return fmt.Errorf("no table has the plotted row %q", p.label)
		}
		f.headline, f.unit = p.headline, p.unit
		figures = append(figures, f)
	}
	svg := plot(figures, figures[0].setup)
	if err := os.WriteFile(filepath.Join(docs, "images", "benchmarks.svg"), svg, 0o644); err != nil {
		return err
	}
	return os.WriteFile(path, page, 0o644)
}

func readFigure(results string, r row) (figure, error) {
	encoded, err := os.ReadFile(filepath.Join(results, r.run+".json"))
	if err != nil {
		return figure{}, err
	}
	var decoded report
	if err := json.Unmarshal(encoded, &decoded); err != nil {
		return figure{}, err
	}
	for _, workload := range decoded.Workloads {
		if workload.Name == r.workload {
			return compare(r, decoded.setup, workload.Etcd, workload.Kvorum)
		}
	}
	return figure{}, fmt.Errorf("the workload %s did not run", r.workload)
}

func compare(r row, s setup, etcd, kvorum runs) (figure, error) {
	var ratios []float64
	for i := range min(len(etcd.Samples), len(kvorum.Samples)) {
		// Zero is a result only for a count of failures, and a ratio needs failures on etcd.
		k, measured := kvorum.Samples[i][r.metric]
		if e := etcd.Samples[i][r.metric]; e > 0 && (k > 0 || measured && r.metric == failed) {
			ratios = append(ratios, k/e)
		}
	}
	if len(ratios) < max(1, len(etcd.Samples), len(kvorum.Samples)) {
		return figure{}, fmt.Errorf("a round of %s lacks %s", r.workload, r.metric)
	}
	return figure{row: r, setup: s, etcd: etcd.Median[r.metric], kvorum: kvorum.Median[r.metric],
		lowest: slices.Min(ratios), highest: slices.Max(ratios)}, nil
}

func replaceTable(page []byte, heading string, text []byte) ([]byte, error) {
	const prose, rows = `(?:\n|[^#|\n].*\n)*`, `((?:\|.*\n)+)`
	match := regexp.MustCompile(`\n## ` + regexp.QuoteMeta(heading) + `\n` + prose + rows).FindSubmatchIndex(page)
	if match == nil {
		return nil, fmt.Errorf("the page has no table under %q", heading)
	}
	return slices.Concat(page[:match[2]], text, page[match[3]:]), nil
}

// formatRatio prints two decimals, or the first significant digit of a smaller ratio.
func formatRatio(ratio float64) string {
	if ratio < 0.01 {
		return fmt.Sprintf("%.1g", ratio)
	}
	return fmt.Sprintf("%.2f", ratio)
}

// formatNumber prints two digits of a number below 10, and otherwise a whole number with commas.
func formatNumber(value float64) string {
	if value > 0 && value < 10 {
		return strings.TrimSuffix(fmt.Sprintf("%#.2g", value), ".")
	}
	text := fmt.Sprintf("%.0f", value)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
