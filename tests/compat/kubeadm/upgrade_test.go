package kubeadm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// versionOf returns the version of kvorum in an image archive.
func versionOf(n *node, archive string) string {
	n.t.Helper()
	return strings.TrimSpace(n.run(
		"tar -xOf " + archive + ` manifest.json | jq -r '.[0].RepoTags[0] | split("-kvorum.")[1]'`))
}

// expectVersion waits until the node runs an image, and checks the version that its member reports.
func (n *node) expectVersion(tag, version string) {
	n.t.Helper()
	n.expectImage("/kvorum/etcd:" + tag)
	for _, member := range n.healthyStatus().Members {
		if member.Name == n.name && member.Status.KvorumVersion == version {
			return
		}
	}
	n.t.Fatalf("%s does not run kvorum %s", n.name, version)
}

// The cluster starts on the last release's image, with the backup and the audit log. The rollback
// follows the changelog.
func TestOnNodeUpgradeFromTheLastReleaseAndBack(t *testing.T) {
	archive, share := imageArchive(t), t.TempDir()
	previous := filepath.Join(os.Getenv("KVORUM_PREVIOUS_RELEASE"), "kubeadm.tar")
	current := findKubernetes(t, "api")
	nodes := []*node{startNode(t, 1, share), startNode(t, 2, share), startNode(t, 3, share)}
	first, m := nodes[0], nodes[0].manual
	oldVersion, newVersion := versionOf(first, previous), versionOf(first, archive)
	// Until the next version is set, the two images have the same tag.
	oldTag, newTag := tagOf(t, "0.0.1"), first.prepare(archive)
	renamed := filepath.Join(t.TempDir(), "previous.tar")
	first.run("skopeo --insecure-policy copy --quiet docker-archive:" + previous +
		" docker-archive:" + renamed + ":localhost/kvorum/etcd:" + oldTag)
	importPrevious := "ctr -n k8s.io images import " + renamed
	first.run(importPrevious)
	first.initializeWithFeatures(current, oldTag)
	for _, n := range nodes[1:] {
		n.prepareToJoin(first, archive, current)
		n.run(importPrevious)
		n.run(first.joinCommand() + withPatches)
	}
	peers.Must(t, os.Remove(renamed))
	first.expectMembers(3, "kvorum")
	w := deployWorkload(first)

	// oneAtATime selects an image, and replaces each member with a script.
	oneAtATime := func(tag, version, script string) {
		first.editConfig(m.editConfig, m.imageSettingsFor(t, tag))
		for _, n := range nodes {
			n.run("kvorumctl may-stop " + n.name)
			n.run(script)
			n.expectVersion(tag, version)
		}
		first.expectMembers(3, "kvorum")
		first.eventually("kubectl create configmap after-" + tag)
		first.eventually("grep -qF /configmaps/default/after-" + tag + " /var/log/kvorum/audit.log")
		first.awaitBackup()
		first.eventually(expectBackupAndAuditLog)
	}
	w.step("upgrade", func() {
		first.expectVersion(oldTag, oldVersion)
		oneAtATime(newTag, newVersion, orWarning(m.applyPatch))
	})
	w.step("roll back", func() {
		// The kubelet would also read a temporary file in the directory of the manifests.
		oneAtATime(oldTag, oldVersion, "sed s/"+newTag+"/"+oldTag+"/ /etc/kubernetes/manifests/etcd.yaml "+
			">/etc/kubernetes/etcd.yaml && mv /etc/kubernetes/etcd.yaml /etc/kubernetes/manifests/")
	})
}
