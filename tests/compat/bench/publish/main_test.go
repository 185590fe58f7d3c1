package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	oldPage = "# B\n\n## Empty\n\n## Puts\n\nBefore.\n\n| old |\n| rows |\n\nAfter.\n"
	results = `{"versions": ["etcd Version: 3.7.5", "kvorum Version: 0.5.0"], "cpus": 2, "cpu_model": "Z80",
		"workloads": [{"name": "put",
		"etcd":   {"samples": [{"cpu": 1000, "p99": 1, "failed_requests": 30},
			{"cpu": 3000, "p99": 1, "failed_requests": 50}], "median": {"cpu": 2000, "failed_requests": 40}},
		"kvorum": {"samples": [{"cpu": 400, "p99": 1, "failed_requests": 0},
			{"cpu": 600, "failed_requests": 5}], "median": {"cpu": 500, "failed_requests": 0}}}]}`
)

func publishRow(t *testing.T, heading, workload, metric string) (page, svg string, err error) {
	dir := t.TempDir()
	files := fstest.MapFS{"benchmarks.md": {Data: []byte(oldPage)}, "r.json": {Data: []byte(results)},
		"images/benchmarks.svg": {}}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		text, err := os.ReadFile(dir + "/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	err = publish([]table{{heading, []row{{"CPU", "r", workload, metric}}}}, []plottedRow{{"CPU", "a < b", "µs"}}, dir, dir)
	return read("benchmarks.md"), read("images/benchmarks.svg"), err
}

func TestReplacesOnlyTheTable(t *testing.T) {
	page, svg, err := publishRow(t, "Puts", "put", "cpu")
	want := strings.Replace(oldPage, "| old |\n| rows |\n", "| measurement | etcd | kvorum | ratio (range) |\n"+
		"|---|--:|--:|---|\n| CPU | 2,000 | 500 | 0.25 (0.20 to 0.40) |\n", 1)
	if err != nil || page != want {
		t.Errorf("error %v, page:\n%s", err, page)
	}
	for _, text := range []string{">a &lt; b<", ">2,000 µs<", ">500 µs<", ">etcd 3.7.5<", ">kvorum 0.5.0<", "2 cores (Z80)"} {
		if !strings.Contains(svg, text) {
			t.Errorf("the plot lacks %q:\n%s", text, svg)
		}
	}
}

func TestNoFailureIsAResult(t *testing.T) {
	page, _, err := publishRow(t, "Puts", "put", failed)
	if err != nil || !strings.Contains(page, "| 40 | 0 | 0 (0 to 0.10) |") {
		t.Errorf("error %v, page:\n%s", err, page)
	}
}

func TestMarksEveryLoss(t *testing.T) {
	for metric, losingValue := range map[string]float64{cpu: 11, throughput: 9} {
		for _, value := range []float64{9, 10, 11} {
			f := figure{row: row{metric: metric}, etcd: 10, kvorum: value}
			if strings.Contains(f.tableRow(), "loss") != (value == losingValue) {
				t.Errorf("%s: %s", metric, f.tableRow())
			}
		}
	}
}

func TestWritesNothingIfAResultOrATableIsMissing(t *testing.T) {
	for _, c := range [][3]string{{"Empty", "put", "cpu"}, {"Puts", "get", "cpu"}, {"Puts", "put", "p99"}} {
		if page, svg, err := publishRow(t, c[0], c[1], c[2]); err == nil || page != oldPage || svg != "" {
			t.Errorf("%v: error %v, page:\n%s", c, err, page)
		}
	}
}

func TestASmallRatioIsNotRoundedToZero(t *testing.T) {
	if text := formatRatio(0.0036); text != "0.004" {
		t.Errorf("got %s, want 0.004", text)
	}
}
