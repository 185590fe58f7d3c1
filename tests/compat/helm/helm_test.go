// Package helm tests the chart in deploy/helm/kvorum at four levels: its rendered templates, a real
// API server, its scripts with real members, and a real node. "./dev compat helm" runs all of them;
// otherwise the last is skipped.
package helm

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"kvorum/tests/compat/peers"
)

var chart = filepath.Join(peers.SourceRoot(), "deploy", "helm", "kvorum")

// run returns the standard output of a tool. The error includes all of its output.
func run(t testing.TB, kubeconfig, stdin, name string, args ...string) (string, error) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(peers.KubernetesTool(t, name), args...)
	cmd.Env = []string{"KUBECONFIG=" + kubeconfig, "HOME=" + t.TempDir()}
	if kubeconfig != os.DevNull {
		cmd.Env = append(cmd.Env, "KUBECACHEDIR="+kubeconfig+".cache")
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s %q: %w\n%s%s", name, args, err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

func expectError(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want one with %q", err, text)
	}
}

func expectText(t testing.TB, got, text string) {
	t.Helper()
	if !strings.Contains(got, text) {
		t.Errorf("got %q, want a text with %q", got, text)
	}
}

func expectEqual(t testing.TB, what string, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// node is a part of a YAML document. A part that does not exist has the value nil.
type node struct{ Value any }

// at follows map keys and list indexes.
func (n node) at(path ...string) node {
	for _, step := range path {
		items := n.items()
		n = node{n.fields()[step]}
		if i, err := strconv.Atoi(step); err == nil && i < len(items) {
			n = items[i]
		}
	}
	return n
}

func (n node) items() (items []node) {
	list, _ := n.Value.([]any)
	for _, item := range list {
		items = append(items, node{item})
	}
	return items
}

func (n node) fields() map[string]any {
	fields, _ := n.Value.(map[string]any)
	return fields
}

// text returns a string as it is, nil as "", and other values as JSON.
func (n node) text() string {
	if s, ok := n.Value.(string); ok || n.Value == nil {
		return s
	}
	encoded, _ := json.Marshal(n.Value)
	return string(encoded)
}

func (n node) decoded() string {
	data, _ := base64.StdEncoding.DecodeString(n.text())
	return string(data)
}

// podTemplate returns the pod template of a StatefulSet, a Job or a CronJob.
func (n node) podTemplate() node {
	if job := n.at("spec", "jobTemplate"); job.Value != nil {
		n = job
	}
	return n.at("spec", "template")
}

func (n node) pod() node { return n.podTemplate().at("spec") }

func (n node) container() node { return n.pod().at("containers", "0") }

func parse(t testing.TB, document string) (n node) {
	t.Helper()
	peers.Must(t, yaml.UnmarshalStrict([]byte(document), &n.Value))
	return n
}

// chartFile parses a YAML or JSON file of the chart.
func chartFile(t testing.TB, name string) node {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(chart, name))
	peers.Must(t, err)
	return parse(t, string(content))
}

// objects maps "Kind/name" to an object.
type objects map[string]node

func parseObjects(t testing.TB, manifest string) objects {
	t.Helper()
	all := objects{}
	for _, document := range strings.Split(manifest, "\n---\n") {
		if object := parse(t, document); object.Value != nil {
			all[object.at("kind").text()+"/"+object.at("metadata", "name").text()] = object
		}
	}
	return all
}

// template renders the release "kvorum" with values in YAML, and further arguments of helm.
func template(t testing.TB, values string, args ...string) (string, error) {
	t.Helper()
	args = append([]string{"template", "kvorum", chart, "--values=-"}, args...)
	return run(t, os.DevNull, values, "helm", args...)
}

func render(t testing.TB, values string, args ...string) objects {
	t.Helper()
	manifest, err := template(t, values, args...)
	peers.Must(t, err)
	return parseObjects(t, manifest)
}

// expectRejections checks that the error for each set of values contains its text.
func expectRejections(t *testing.T, texts map[string]string) {
	t.Helper()
	for values, text := range texts {
		if _, err := template(t, values, certManager); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: got the error %v, want one with %q", values, err, text)
		}
	}
}

func replicas(count int) string { return "--set=replicaCount=" + strconv.Itoa(count) }

// namespace runs helm and kubectl for the release "kvorum" in one namespace of a cluster.
type namespace struct {
	t                testing.TB
	kubeconfig, name string
}

// newNamespace creates a namespace with the strictest Pod Security Standard.
func newNamespace(t testing.TB, kubeconfig, name string) namespace {
	t.Helper()
	n := namespace{t, kubeconfig, name}
	n.kubectl("create", "namespace", name)
	n.kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted",
		"pod-security.kubernetes.io/warn=restricted")
	return n
}

func (n namespace) try(stdin, name string, args ...string) (string, error) {
	n.t.Helper()
	return run(n.t, n.kubeconfig, stdin, name, append([]string{"--namespace", n.name}, args...)...)
}

func (n namespace) must(stdin, name string, args ...string) string {
	n.t.Helper()
	out, err := n.try(stdin, name, args...)
	peers.Must(n.t, err)
	return out
}

func (n namespace) kubectl(args ...string) string {
	n.t.Helper()
	return n.must("", "kubectl", args...)
}

func (n namespace) get(args ...string) node {
	n.t.Helper()
	return parse(n.t, n.kubectl(append([]string{"get", "--output=json"}, args...)...))
}

// validate has the API server check objects. A violation of the Pod Security Standard is a warning.
func (n namespace) validate(manifest string) {
	n.t.Helper()
	n.must(manifest, "kubectl", "create", "--dry-run=server", "--validate=strict", "--warnings-as-errors",
		`--output=go-template={{""}}`, "--filename=-")
}

// upgrade installs the release, or upgrades it and keeps its values.
func (n namespace) upgrade(args ...string) error {
	n.t.Helper()
	_, err := n.upgradeTo(chart, args...)
	return err
}

// upgradeTo is upgrade with any chart. It returns Helm's output, which includes the notes.
func (n namespace) upgradeTo(chart string, args ...string) (string, error) {
	n.t.Helper()
	return n.try("", "helm", append([]string{"upgrade", "--install", "--reuse-values", "kvorum", chart}, args...)...)
}

func toJSON(t testing.TB, value any) string {
	t.Helper()
	if n, ok := value.(node); ok {
		value = n.Value
	}
	encoded, err := json.Marshal(value)
	peers.Must(t, err)
	return string(encoded)
}
