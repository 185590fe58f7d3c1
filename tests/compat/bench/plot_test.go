package main

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
)

func TestThePlotHasALineForEachServerAndCall(t *testing.T) {
	report := &Report{}
	for i, at := range []int{10, 1000} {
		runs := func(cost float64) Runs { return Runs{Median: Sample{CPUPerOp: cost * float64(i+1)}} }
		report.Workloads = append(report.Workloads,
			&Line{Name: "a", Point: &Point{Keys, "put", at}, Etcd: runs(100), Kvorum: runs(20)},
			&Line{Name: "b", Point: &Point{Clients, "get", at}, Etcd: runs(50), Kvorum: runs(0.5)},
			&Line{Name: "c", Etcd: runs(1), Kvorum: runs(1)})
	}
	var out strings.Builder
	report.WritePlot(&out)
	for text, count := range map[string]int{"by keys": 1, "by clients": 1, "by watches": 0, ">1k<": 2,
		`<path d="M0.0`: 4, "dasharray": 3, ">0.1<": 2} {
		if got := strings.Count(out.String(), text); got != count {
			t.Errorf("%q is there %d times, not %d", text, got, count)
		}
	}
	for decoder := xml.NewDecoder(strings.NewReader(out.String())); ; {
		if _, err := decoder.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if (&Report{Workloads: []*Line{{Name: "c"}}}).hasPlot() {
		t.Error("a plot of nothing")
	}
}

func TestAScaleIsLogarithmic(t *testing.T) {
	s := newScale(1, 4, 300)
	for value, want := range map[float64]float64{10: 0, 100: 100, 10_000: 300} {
		if got := s.at(value); math.Abs(got-want) > 1e-9 {
			t.Errorf("%v is at %v, not %v", value, got, want)
		}
	}
}

func TestLongNumbersAreShort(t *testing.T) {
	for value, want := range map[float64]string{16: "16", 10_000: "10k", 4096: "4k", 1 << 20: "1M", 1_000_000: "1M"} {
		if got := short(value); got != want {
			t.Errorf("%v is %q, not %q", value, got, want)
		}
	}
}
