package kubeadm

import (
	"testing"

	"kvorum/tests/compat/peers"
)

const frequentCompaction = "apiServer: {extraArgs: [{name: etcd-compaction-interval, value: 10s}]}\n"

// fillDatabase fills the quota with history. It deletes its keys only during the alarm, so that no
// earlier compaction frees a part of them, which would let a defragmentation alone clear the alarm.
func (n *node) fillDatabase() {
	n.t.Helper()
	output := n.run(`openssl rand -hex 250000 >filler
for i in {1..40}; do etcdctl put filler/$i <filler 2>&1 || break; done`)
	expectText(n.t, output, "database space exceeded")
	n.run("etcdctl del --prefix filler/")
}

// expectRecovery waits until the API server accepts a write, and the alarm is gone.
func (n *node) expectRecovery() {
	n.t.Helper()
	n.eventually(`kubectl create configmap "recovered-$RANDOM" && ! etcdctl alarm list | grep NOSPACE`)
}

func TestOnNodeFullDatabaseRecoversAndRollsBack(t *testing.T) {
	archive, current := imageArchive(t), findKubernetes(t, "api")
	n := startNode(t, 1, t.TempDir())
	m, tag := n.manual, n.prepare(archive)
	quota := object{"name": "quota-backend-bytes", "value": "16000000"}
	n.install(current)
	n.writeConfig(current, object{"extraArgs": []object{quota}}, false)
	n.write("kubeadm.yaml", frequentCompaction+n.run("cat kubeadm.yaml"))
	n.importImage(etcdImage(n.configuredImage(), peers.ToolPath("etcd-3.6")))
	n.run("kubeadm init --config kubeadm.yaml")
	n.expectMembers(1, "etcd 3.6")
	w := deployWorkload(n)

	w.step("stay full with a flag that overrides the image's default", func() {
		disabled := object{"name": "auto-maintenance", "value": "false"}
		n.editConfig(m.editConfig, object{"extraArgs": []object{quota, disabled}})
		n.convert(tag)
		n.expectMembers(1, "kvorum")
		n.editConfig(m.editConfig, object{"extraArgs": []object{quota}})
		n.fillDatabase()
		// With automatic maintenance, no compaction fails, and the second one frees the space.
		n.eventually(`(($(cat /var/log/pods/*_kube-apiserver-*/*/*.log |
  grep -c 'compact failed.*database space exceeded') >= 3))`)
		expectText(t, n.run("etcdctl alarm list"), "NOSPACE")

		// kubeadm cannot change the manifest while the cluster refuses writes.
		n.run(`sed /--auto-maintenance=false/d /etc/kubernetes/manifests/etcd.yaml >/etc/kubernetes/etcd.yaml &&
mv /etc/kubernetes/etcd.yaml /etc/kubernetes/manifests/`)
		n.expectRecovery()
	})
	w.step("recover with the image's default", func() {
		n.run("! grep -i maintenance /etc/kubernetes/manifests/etcd.yaml")
		process := n.run("pgrep -x etcd")
		n.fillDatabase()
		n.expectRecovery()
		if n.run("pgrep -x etcd") != process {
			t.Fatal("the member has restarted")
		}
	})
	w.step("roll back to etcd 3.6", func() {
		expectText(t, n.run(m.showStorage), " 3.6.0 ")
		n.rollBack(peers.ToolPath("etcd-3.6"))
		n.expectMembers(1, "etcd 3.6")
	})
}
