// Package kubeadm tests docs/kubeadm.md and the image for kubeadm. "./dev compat kubeadm" runs the
// page's own commands on real nodes; otherwise those tests are skipped.
package kubeadm

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/coreos/go-semver/semver"
	"sigs.k8s.io/yaml"

	"kvorum/tests/compat/peers"
)

// manual holds the code blocks that the tests run.
type manual struct {
	importImage, imageSettings, variables             string
	initialize                                        string
	editConfig, applyConfig                           string
	createKey, installPatch, features, applyPatch     string
	removeNode                                        string
	showStorage, downgrade, selectEtcd, writeManifest string
	listBackup, createSnapshot                        string
	stopAPIServer, stopMember, restore                string
	startMember, startAPIServer                       string
}

func readManual(t testing.TB) (m manual) {
	t.Helper()
	assignBlocks(t, "kubeadm.md", "Prepare the nodes", &m.importImage, &m.imageSettings, &m.variables)
	assignBlocks(t, "kubeadm.md", "Start a new cluster", &m.initialize)
	assignBlocks(t, "kubeadm.md", "Convert an existing cluster", &m.editConfig, &m.applyConfig)
	assignBlocks(t, "kubeadm.md", "Enable the backup and the audit log",
		&m.createKey, &m.installPatch, &m.features, &m.applyPatch)
	assignBlocks(t, "kubeadm.md", "Replace a failed node", &m.removeNode)
	assignBlocks(t, "kubeadm.md", "Roll back to etcd",
		&m.showStorage, &m.downgrade, &m.selectEtcd, &m.writeManifest)
	assignBlocks(t, "restore.md", "Choose the point to restore", &m.listBackup, new(string))
	assignBlocks(t, "restore.md", "Create the snapshot", &m.createSnapshot, new(string))
	assignBlocks(t, "restore.md", "On kubeadm nodes",
		&m.stopAPIServer, &m.stopMember, &m.restore, &m.startMember, &m.startAPIServer)
	return m
}

// assignBlocks assigns the code blocks under a heading to variables. It fails if their number differs.
func assignBlocks(t testing.TB, page, heading string, blocks ...*string) {
	t.Helper()
	found := peers.CodeBlocks(t, page, heading)
	if len(found) != len(blocks) {
		t.Fatalf("%s has %d blocks under %q, want %d", page, len(found), heading, len(blocks))
	}
	for i, block := range blocks {
		*block = found[i]
	}
}

// set changes a variable that the manual tells the reader to set.
func set(t testing.TB, block, variable, value string) string {
	t.Helper()
	assignment := regexp.MustCompile(`(?m)(^| )` + variable + `=\S+`)
	if !assignment.MatchString(block) {
		t.Fatalf("the block does not set %s:\n%s", variable, block)
	}
	return assignment.ReplaceAllString(block, "${1}"+variable+"="+value)
}

// object is a YAML mapping.
type object = map[string]any

func parse(t testing.TB, document string) (parsed object) {
	t.Helper()
	peers.Must(t, yaml.UnmarshalStrict([]byte(document), &parsed))
	return parsed
}

func format(t testing.TB, document object) string {
	t.Helper()
	text, err := yaml.Marshal(document)
	peers.Must(t, err)
	return string(text)
}

// localEtcd returns the mapping etcd.local of a ClusterConfiguration.
func localEtcd(config object) object { return config["etcd"].(object)["local"].(object) }

// imageSettingsFor returns the manual's image settings with another tag.
func (m manual) imageSettingsFor(t testing.TB, tag string) object {
	t.Helper()
	settings := localEtcd(parse(t, m.imageSettings))
	settings["imageTag"] = tag
	return settings
}

func expectText(t testing.TB, got, text string) {
	t.Helper()
	if !strings.Contains(got, text) {
		t.Fatalf("missing %q in:\n%s", text, got)
	}
}

func tagCommand(version string) *exec.Cmd {
	return exec.Command(filepath.Join(peers.SourceRoot(), "deploy", "image", "kubeadm-tag"), version)
}

// tagOf returns the image tag of a kvorum version.
func tagOf(t testing.TB, version string) string {
	t.Helper()
	tag, err := tagCommand(version).Output()
	peers.Must(t, err)
	return strings.TrimSpace(string(tag))
}

func TestTagsSortUpwards(t *testing.T) {
	tags := []string{"3.5.21-0", "3.6.5-0", "3.7.0-0", "3.7.4-0", "3.7.5-0", "3.7.100-1", "3.7.100"}
	for _, version := range strings.Fields("0.2.0 0.2.1 0.2.10 0.9.0 0.10.0 1.0.0 9.0.0 10.0.0") {
		tags = append(tags, tagOf(t, version))
	}
	// kubeadm must not convert a release of etcd that is newer than kvorum.
	tags = append(tags, "3.8.0-0")
	for i, tag := range tags[1:] {
		if !semver.New(tags[i]).LessThan(*semver.New(tag)) {
			t.Errorf("%s does not sort above %s", tag, tags[i])
		}
		if !regexp.MustCompile(`^\w[\w.-]{0,127}$`).MatchString(tag) {
			t.Errorf("%s is not a valid image tag", tag)
		}
	}
}

func TestVersionsThatWouldNotSortHaveNoTag(t *testing.T) {
	for _, version := range []string{"", "0.3", "0.03.0", "0.3.0-rc1", "0.3.0+1", "v0.3.0"} {
		if tag, err := tagCommand(version).Output(); err == nil {
			t.Errorf("%q has the tag %s", version, tag)
		}
	}
}

func TestManualShowsAValidTag(t *testing.T) {
	tag := localEtcd(parse(t, readManual(t).imageSettings))["imageTag"].(string)
	_, version, _ := strings.Cut(tag, "-kvorum.")
	if want := tagOf(t, version); tag != want {
		t.Errorf("the manual has the tag %s, want %s", tag, want)
	}
}
