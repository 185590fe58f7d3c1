package main

import (
	"strings"
	"testing"
)

func TestAGaugeIsFoundByItsWholeName(t *testing.T) {
	const page = "# HELP a_bytes Of a.\n# TYPE a_bytes gauge\na_bytes_total 1\na_bytes 2.5e+09\nb 3\n"
	if value, err := parseGauge(strings.NewReader(page), "a_bytes"); err != nil || value != 2.5e9 {
		t.Errorf("got %v, %v", value, err)
	}
	if _, err := parseGauge(strings.NewReader(page), "a"); err == nil {
		t.Error("found what is not there")
	}
}
