package accidents

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// scrape maps each series, with its job and instance, to its value.
type scrape map[string]string

func (s scrape) add(instance, metrics string) {
	for line := range strings.Lines(metrics) {
		space := strings.LastIndexByte(line, ' ')
		if space < 0 || line[0] == '#' {
			continue
		}
		if value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64); err == nil {
			name, labels, _ := strings.Cut(line[:space], "{")
			series := fmt.Sprintf(`%s{job="etcd",instance=%q,%s`, name, instance, cmp.Or(labels, "}"))
			s[series] = strconv.FormatFloat(value, 'f', -1, 64)
		}
	}
}

func scrapeMembers(members []*member) scrape {
	s := scrape{}
	for _, m := range members {
		if code, body := get(m, "/metrics", scrapeTimeout); code == http.StatusOK {
			s.add(m.name, "up 1\n"+body)
		} else {
			s.add(m.name, "up 0")
		}
	}
	return s
}

// alertRules evaluates the shipped rules and those of etcd with promtool.
type alertRules struct {
	promtool string
	files    []string
	words    map[string]bool // The words in the files, which include the names of their metrics.
}

func loadAlertRules(t *testing.T) alertRules {
	t.Helper()
	root := peers.SourceRoot()
	unpacked, _ := exec.LookPath(filepath.Join(root, "build/prometheus/usr/bin/promtool"))
	installed, _ := exec.LookPath("promtool")
	rules := alertRules{promtool: cmp.Or(unpacked, installed), words: map[string]bool{}, files: []string{
		filepath.Join(root, "deploy/monitoring/alerts.yaml"),
		filepath.Join(root, "tests/compat/accidents/testdata/etcd_alerts.yaml"),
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

// judge treats two scrapes as a minute apart, and returns an error that names each alert whose
// condition then holds, except the allowed ones. Such an alert would fire if the state lasted.
func (r alertRules) judge(before, after scrape, allowed ...string) error {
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

func TestAlertRules(t *testing.T) {
	const (
		passed = `grpc_server_handled_total{grpc_method="Ask",grpc_code="OK"} `
		failed = `grpc_server_handled_total{grpc_method="Ask",grpc_code="Unavailable"} `
		bucket = `grpc_server_handling_seconds_bucket{grpc_type="unary",grpc_method="Sample",le=`
	)
	rules := loadAlertRules(t)
	for name, c := range map[string]struct{ before, after, allowed, want string }{
		"past failures": {before: failed + "2", after: failed + "2\n" + passed + "98"},
		"2 % failures":  {after: failed + "2\n" + passed + "98", want: "etcdHighNumberOfFailedGRPCRequests"},
		"slow":          {after: bucket + "\"1\"} 0\n" + bucket + `"+Inf"} 1`, want: "etcdGRPCRequestsSlow"},
		"shipped rule":  {after: "kvorum_disk_free_bytes 1e+06", want: "kvorumDiskLowSpace"},
		"allowed":       {after: "kvorum_disk_free_bytes 1e+06", allowed: "kvorumDiskLowSpace"},
	} {
		before, after := scrape{}, scrape{}
		before.add("m1", c.before)
		after.add("m1", c.after)
		err := rules.judge(before, after, c.allowed)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
