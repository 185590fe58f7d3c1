package kubeadm

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// imageArchive returns the path of the image for kubeadm, or skips the test.
func imageArchive(t *testing.T) string {
	path := os.Getenv("KVORUM_KUBEADM_IMAGE")
	if path == "" {
		t.Skip("this test needs Kubernetes nodes; run ./dev compat kubeadm")
	}
	return path
}

const expectBackupAndAuditLog = `cmp keys /etc/kvorum/backup-keys &&
kvorumutl backup verify file:///mnt/backup/shared/kvorum --key-file /etc/kvorum/backup-keys &&
grep -q /registry/configmaps/default/write- /var/log/kvorum/audit.log`

const shortUpgradeTimeout = `
apiVersion: kubeadm.k8s.io/v1beta4
kind: UpgradeConfiguration
timeouts: {upgradeManifests: 90s}
`

func TestOnNodeFromEtcdAndBack(t *testing.T) {
	archive := imageArchive(t)
	previous, current := findKubernetes(t, "previous"), findKubernetes(t, "api")
	n := startNode(t, 1, t.TempDir())
	m, releaseTag := n.manual, n.prepare(archive)
	// Later releases of kvorum are the same image with the tags that they will have.
	addRelease := func(version string) string {
		const name = " localhost/kvorum/etcd:"
		n.run("ctr -n k8s.io images tag" + name + releaseTag + name + tagOf(t, version))
		return tagOf(t, version)
	}

	n.install(previous)
	n.writeConfig(previous, nil, false)
	stock := n.configuredImage()
	n.importImage(etcdImage(stock, peers.ToolPath("etcd-3.5")))
	n.run("kubeadm init --config kubeadm.yaml")
	n.expectMembers(1, "etcd 3.5")
	w := deployWorkload(n)

	w.step("convert", func() {
		n.convert(releaseTag)
		n.expectMembers(1, "kvorum")
	})
	w.step("roll back to etcd 3.5", func() {
		n.run(m.showStorage)
		n.rollBack(peers.ToolPath("etcd-3.5"))
		n.expectMembers(1, "etcd 3.5")
	})
	w.step("convert with an image that crashes", func() {
		tag := tagOf(t, "1.8.0")
		n.importImage(etcdImage("localhost/kvorum/etcd:"+tag, hostProgram(t, "false")))
		n.editConfig(m.editConfig, m.imageSettingsFor(t, tag))
		n.write("upgrade.yaml", shortUpgradeTimeout)
		_, err := n.try("kubeadm upgrade node phase control-plane --config upgrade.yaml")
		expectText(t, fmt.Sprint(err), "rolled the state back to pre-upgrade state")
		n.expectImage(stock)
	})
	w.step("convert again", func() {
		n.convert(addRelease("1.9.0"))
		n.expectMembers(1, "kvorum")
	})
	w.step("enable the features without the patch", func() {
		n.run(m.createKey)
		n.run(m.installPatch)
		n.editConfig(m.editConfig, localEtcd(parse(t, m.features)))
		n.run("kubeadm upgrade node phase control-plane")
		n.expectFinding("backup fails on member node-1")
		n.eventually(`grep -q '"type":"change".*/default/write-' /var/log/pods/*_etcd-*/etcd/*.log`)
		n.run(`[[ -z $(ls /mnt/backup/shared/kvorum) ]]`)
	})
	w.step("apply the patch", func() {
		n.run(orWarning(m.applyPatch))
		n.eventually(expectBackupAndAuditLog)
	})
	w.step("upgrade Kubernetes and kvorum", func() {
		tag := addRelease("1.10.0")
		n.editConfig(m.editConfig, m.imageSettingsFor(t, tag))
		n.install(current)
		n.expectRenewal(func() {
			n.run("kubeadm upgrade apply --yes " + current.version + withPatches + skipPreflight)
		})
		n.run("systemctl restart kubelet")
		n.expectImage("/kvorum/etcd:" + tag)
		expectText(t, n.eventually("kubectl version"), "Server Version: "+current.version)
		n.expectMembers(1, "kvorum")
	})
	w.step("renew the certificates", func() {
		process := n.run("pgrep -x etcd")
		n.expectRenewal(func() { n.run("kubeadm certs renew all") })
		n.expectMembers(1, "kvorum")
		if n.run("pgrep -x etcd") != process {
			t.Fatal("the member has restarted")
		}
	})

	// A restore discards writes, so the client pauses.
	n.createSnapshot()
	n.run("kubectl -n shop delete order/first secret/password service/web && " +
		"kubectl -n shop create configmap mistake")
	n.restore()
	w.step("resume after the restore", func() {
		n.expectMembers(1, "kvorum")
	})
	w.step("roll back to etcd 3.6", func() {
		expectText(t, n.run(m.showStorage), " 3.7.0 ")
		n.run(m.downgrade)
		n.eventually(`etcdctl endpoint status -w json | grep -F '"storageVersion":"3.6.0"'`)
		n.rollBack(peers.ToolPath("etcd-3.6"))
		n.expectMembers(1, "etcd 3.6")
	})

	// etcd's own restore procedures must work within the hour after a conversion.
	n.run("cp /etc/kubernetes/manifests/etcd.yaml stock-etcd.yaml")
	n.convert(addRelease("1.11.0"))
	n.run(m.stopAPIServer)
	n.restoreWithEtcdutl("/var/lib/etcd")
	n.run(m.startMember)
	n.expectMembers(1, "kvorum")
	n.restoreWithEtcdutl("restored")
	n.run("mv restored/member /var/lib/etcd/ && cp stock-etcd.yaml /etc/kubernetes/etcd.yaml")
	n.run(m.startMember)
	n.eventually("etcdctl endpoint health")
	n.run(m.startAPIServer)
	w.step("resume after the migration is called off", func() { n.expectMembers(1, "etcd 3.6") })
}

func TestOnNodeNewClusterGrowsAndShrinks(t *testing.T) {
	archive, share := imageArchive(t), t.TempDir()
	current := findKubernetes(t, "api")
	first := startNode(t, 1, share)
	m, tag := first.manual, first.prepare(archive)
	first.initializeWithFeatures(current, tag)
	first.expectMembers(1, "kvorum")
	w := deployWorkload(first)

	second, third := startNode(t, 2, share), startNode(t, 3, share)
	for _, n := range []*node{second, third} {
		n.prepareToJoin(first, archive, current)
	}
	w.step("join a second node", func() {
		second.run(first.joinCommand() + withPatches)
		second.expectImage("/kvorum/etcd:" + tag)
		second.expectMembers(2, "kvorum")
	})
	w.step("join a third node without the patch", func() {
		_, err := third.try(first.joinCommand())
		expectText(t, fmt.Sprint(err), "can only promote a learner member which is in sync")
		third.run("grep 'cannot read the backup key file' /var/log/pods/*_etcd-*/etcd/*.log")
		first.expectFinding("was added but has never started")
		third.reset()
	})
	w.step("join it with the patch", func() {
		third.run(first.joinCommand() + withPatches)
		third.expectImage("/kvorum/etcd:" + tag)
		third.expectMembers(3, "kvorum")
	})
	w.step("upgrade it without the patch", func() {
		third.run("kubeadm upgrade node phase control-plane")
		first.expectFinding("backup fails on member node-3")
	})
	w.step("apply the patch", func() {
		third.run(orWarning(m.applyPatch))
		third.expectMembers(3, "kvorum")
	})
	w.step("remove the third node", func() {
		third.reset()
		first.expectMembers(2, "kvorum")
	})
	w.step("remove the second node", func() {
		second.reset()
		first.expectMembers(1, "kvorum")
	})

	// The last reset destroys the cluster, which then returns from the backup.
	first.createSnapshot()
	first.run("cp -a /etc/kubernetes/pki pki")
	first.reset()
	first.run(expectBackupAndAuditLog)
	first.run("cp -a pki /etc/kubernetes/ && kubeadm init --config kubeadm.yaml")
	first.restore()
	w.containers = ""
	w.step("resume after the restore", func() { first.expectMembers(1, "kvorum") })
}

func TestOnNodeThreeMembersFromEtcdAndBack(t *testing.T) {
	archive, share := imageArchive(t), t.TempDir()
	current := findKubernetes(t, "api")
	nodes := []*node{startNode(t, 1, share), startNode(t, 2, share), startNode(t, 3, share)}
	first, m := nodes[0], nodes[0].manual
	var tag string
	for _, n := range nodes {
		tag = n.prepare(archive)
		n.install(current)
	}
	first.writeConfig(current, nil, false)
	stock := first.configuredImage()
	for _, n := range nodes {
		n.importImage(etcdImage(stock, peers.ToolPath("etcd-3.6")))
	}
	first.run("kubeadm init --config kubeadm.yaml")
	for _, n := range nodes[1:] {
		n.connect(first)
		n.run(first.joinCommand())
	}
	first.expectMembers(3, "etcd 3.6")
	w := deployWorkload(first)

	w.step("convert", func() {
		first.editConfig(m.editConfig, m.imageSettingsFor(t, tag))
		for _, n := range nodes {
			n.run(orWarning(m.applyConfig))
			n.expectImage("/kvorum/etcd:" + tag)
			n.healthyStatus()
		}
		first.expectMembers(3, "kvorum")
	})
	w.step("roll back within the hour", func() {
		if table := first.run(m.showStorage); strings.Count(table, " 3.6.0 ") != len(nodes) {
			t.Fatalf("the storage version is not 3.6.0 on every member:\n%s", table)
		}
		first.selectEtcd()
		for _, n := range nodes {
			n.write("cluster.yaml", first.run("cat cluster.yaml"))
			n.replaceManifest(stock)
			n.healthyStatus()
		}
		first.expectMembers(3, "etcd 3.6")
	})
}
