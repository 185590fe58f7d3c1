// Package alerts evaluates alert rules on the metrics of running members.
package alerts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// Scrape maps each series, with its job and instance, to its value.
type Scrape map[string]string

// Add records the response of an instance to /metrics.
func (s Scrape) Add(instance, text string) {
	metrics, _ := peers.ParseMetrics(text) // A member with a fault may respond with an error.
	for series, value := range metrics {
		name, labels, _ := strings.Cut(series, "{")
		labeled := fmt.Sprintf(`%s{job="etcd",instance=%q,%s`, name, instance, cmp.Or(labels, "}"))
		s[labeled] = strconv.FormatFloat(value, 'f', -1, 64)
	}
}

// Rules evaluates the shipped rules and those of etcd with promtool.
type Rules struct {
	promtool string
	files    []string
	words    map[string]bool // The words in the files, which include the names of their metrics.
}

// Load finds promtool and reads the rules.
func Load(t *testing.T) Rules {
	t.Helper()
	root := peers.SourceRoot()
	unpacked, _ := exec.LookPath(filepath.Join(root, "build/prometheus/usr/bin/promtool"))
	installed, _ := exec.LookPath("promtool")
	rules := Rules{promtool: cmp.Or(unpacked, installed), words: map[string]bool{}, files: []string{
		filepath.Join(root, "deploy/monitoring/alerts.yaml"),
		filepath.Join(root, "tests/compat/alerts/testdata/etcd_alerts.yaml"),
	}}
	if rules.promtool == "" {
		peers.Missing(t, "promtool, which ./dev compat unpacks")
	}
	for _, file := range rules.files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, word := range regexp.MustCompile(`\w+`).FindAll(text, -1) {
			rules.words[string(word)] = true
		}
	}
	return rules
}

// Judge treats two scrapes as a minute apart, and returns an error that names each alert whose
// condition then holds, except the allowed ones. Such an alert would fire if the state lasted.
func (r Rules) Judge(before, after Scrape, allowed ...string) error {
	type object = map[string]any
	var input []object
	for series, value := range after {
		name, _, _ := strings.Cut(series, "{")
		// Most series count the codes that no RPC has returned, and would only slow promtool down.
		if r.words[name] && (name != "grpc_server_handled_total" || value != "0") {
			input = append(input, object{"series": series, "values": cmp.Or(before[series], "0") + " " + value})
		}
	}
	query := fmt.Sprintf("ALERTS{alertname!~%q}", strings.Join(allowed, "|"))
	test, err := json.Marshal(object{"rule_files": r.files, "tests": []object{{
		"interval": "1m", "input_series": input, "promql_expr_test": []object{{"expr": query, "eval_time": "1m"}},
	}}})
	if err != nil {
		return err
	}
	cmd := exec.Command(r.promtool, "test", "rules", "/dev/stdin")
	cmd.Stdin = strings.NewReader(string(test))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("promtool: %w: %s", err, out)
	}
	return nil
}
