package kubeadm

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"kvorum/tests/compat/peers"
)

// The test's nodes have cgroup v1 and an old containerd, and lack the add-ons' images.
const skipPreflight = " --ignore-preflight-errors=all"

const withPatches = " --patches /etc/kubernetes/patches"

const clusterConfiguration = `
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: 10.0.0.1:6443
dns: {disabled: true}
proxy: {disabled: true}
etcd: {local: {}}
`

const initConfiguration = `
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration: {ignorePreflightErrors: [all], imagePullPolicy: Never}
`

const kubeletConfiguration = `
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
failSwapOn: false
oomScoreAdj: 0
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
`

// writeConfig writes kubeadm.yaml, with `settings` in etcd.local.
func (n *node) writeConfig(k kubernetes, settings object, patches bool) {
	n.t.Helper()
	cluster, start := parse(n.t, clusterConfiguration), parse(n.t, initConfiguration)
	cluster["kubernetesVersion"] = k.version
	maps.Copy(localEtcd(cluster), settings)
	if patches {
		start["patches"] = object{"directory": "/etc/kubernetes/patches"}
	}
	n.write("kubeadm.yaml", format(n.t, cluster)+"---\n"+format(n.t, start)+"---"+kubeletConfiguration)
}

// initializeWithFeatures creates a cluster with the backup and the audit log, on the image with `tag`.
func (n *node) initializeWithFeatures(k kubernetes, tag string) {
	n.t.Helper()
	n.install(k)
	n.run(n.manual.createKey)
	n.run(n.manual.installPatch)
	settings := n.manual.imageSettingsFor(n.t, tag)
	maps.Copy(settings, localEtcd(parse(n.t, n.manual.features)))
	n.writeConfig(k, settings, true)
	n.run(orWarning(n.manual.initialize))
}

// prepareToJoin gives the node what it needs to join the cluster that `first` has created that way.
func (n *node) prepareToJoin(first *node, archive string, k kubernetes) {
	n.t.Helper()
	n.connect(first)
	n.prepare(archive)
	n.install(k)
	n.write("keys", first.run("cat keys"))
	n.run(n.manual.installPatch)
}

// configuredImage returns the image of etcd that kubeadm.yaml selects.
func (n *node) configuredImage() string {
	n.t.Helper()
	return strings.TrimSpace(n.run("kubeadm config images list --config kubeadm.yaml | grep /etcd:"))
}

// joinCommand returns the command by which another node joins this node's control plane.
func (n *node) joinCommand() string {
	n.t.Helper()
	command := n.run(`kubeadm token create --print-join-command --certificate-key \
  "$(kubeadm init phase upload-certs --upload-certs --config kubeadm.yaml | tail -n 1)"`)
	return strings.TrimSpace(command) + skipPreflight
}

// editConfig runs a script whose `kubectl edit` changes etcd.local. A nil value removes a setting.
func (n *node) editConfig(script string, settings object) string {
	n.t.Helper()
	const get = "kubectl -n kube-system get configmap kubeadm-config -o yaml"
	configMap := parse(n.t, n.eventually(get))
	data := configMap["data"].(object)
	cluster := parse(n.t, data["ClusterConfiguration"].(string))
	maps.Copy(localEtcd(cluster), settings)
	maps.DeleteFunc(localEtcd(cluster), func(_ string, value any) bool { return value == nil })
	data["ClusterConfiguration"] = format(n.t, cluster)
	n.write("edited.yaml", format(n.t, configMap))
	return n.run("export KUBE_EDITOR='cp edited.yaml'\n" + script)
}

// status is the output of `kvorumctl status`.
type status struct {
	Members []struct {
		Name, Role string
		Status     struct{ Program, EtcdVersion, KvorumVersion string }
	}
	Backup struct{ Timeline string }
}

// orWarning accepts a warning from the `kvorumctl status` at the end of a script.
func orWarning(script string) string { return strings.TrimSpace(script) + " || (($? == 10))" }

// healthyStatus waits until the cluster is healthy, apart from having two members.
func (n *node) healthyStatus() (s status) {
	n.t.Helper()
	out := n.eventually("(" + orWarning("kvorumctl status -w json") + `) |
  jq -e 'select(all(.findings[]; .severity == "notice" or .code == "even-voters"))'`)
	peers.Must(n.t, json.Unmarshal([]byte(out), &s))
	return s
}

// expectFinding waits until the output of `kvorumctl status` has a warning that contains `text`.
func (n *node) expectFinding(text string) {
	n.t.Helper()
	n.eventually("(" + orWarning("kvorumctl status") + ") | grep '^WARNING: .*" + text + "'")
}

// expectMembers checks that the cluster has `count` voting members, and that all run `program`.
func (n *node) expectMembers(count int, program string) {
	n.t.Helper()
	members := n.healthyStatus().Members
	for _, member := range members {
		running := member.Status.Program + " " + member.Status.EtcdVersion
		if !strings.HasPrefix(running, program) || member.Role == "learner" {
			n.t.Fatalf("%s is a %s that runs %s, want %s", member.Name, member.Role, running, program)
		}
	}
	if len(members) != count {
		n.t.Fatalf("the members are %+v, want %d", members, count)
	}
}

// expectImage waits until the node's etcd pod is ready with an image that ends in `suffix`.
func (n *node) expectImage(suffix string) {
	n.t.Helper()
	n.eventually(fmt.Sprintf(`kubectl -n kube-system get pod etcd-%s -o jsonpath=`+
		`'{.spec.containers[0].image} {.status.containerStatuses[0].ready}' | grep -F '%s true'`,
		n.name, suffix))
}

func (n *node) revision() (revision int64) {
	n.t.Helper()
	out := n.eventually(`etcdctl get none -w json | grep -oP '"revision":\K\d+'`)
	_, err := fmt.Sscan(out, &revision)
	peers.Must(n.t, err)
	return revision
}

// servedCertificates returns the serial numbers that the client port and the peer port present.
func (n *node) servedCertificates() []string {
	n.t.Helper()
	return strings.Fields(n.eventually(`set -e; for port in 2379 2380; do
  openssl s_client -connect ` + n.address + `:$port -cert "$ETCDCTL_CERT" -key "$ETCDCTL_KEY" \
    </dev/null | openssl x509 -noout -serial
done`))
}

// expectRenewal checks that both ports present new certificates after `renew`.
func (n *node) expectRenewal(renew func()) {
	n.t.Helper()
	before := n.servedCertificates()
	renew()
	for i, serial := range n.servedCertificates() {
		if serial == before[i] {
			n.t.Fatalf("the member still presents the certificate with %s", serial)
		}
	}
}

// convert follows "Convert an existing cluster".
func (n *node) convert(tag string) {
	n.t.Helper()
	n.editConfig(n.manual.editConfig, n.manual.imageSettingsFor(n.t, tag))
	n.run(orWarning(n.manual.applyConfig))
	n.expectImage("/kvorum/etcd:" + tag)
}

// selectEtcd follows step 2 of "Roll back to etcd", and returns the image that kubeadm selects.
func (n *node) selectEtcd() string {
	n.t.Helper()
	settings := object{"imageRepository": nil, "imageTag": nil, "extraEnvs": nil}
	lines := strings.Fields(n.editConfig(n.manual.selectEtcd, settings))
	return lines[len(lines)-1]
}

// replaceManifest follows step 3 of "Roll back to etcd", and waits for the pod of `imageName`.
func (n *node) replaceManifest(imageName string) {
	n.t.Helper()
	n.run(set(n.t, set(n.t, n.manual.writeManifest, "name", n.name), "address", n.address))
	n.expectImage(imageName)
}

// rollBack follows steps 2 and 3 of "Roll back to etcd", with `program` as the etcd of the image.
func (n *node) rollBack(program string) {
	n.t.Helper()
	name := n.selectEtcd()
	n.importImage(etcdImage(name, program))
	n.replaceManifest(name)
}

// awaitBackup waits until the backup has all writes so far.
func (n *node) awaitBackup() {
	n.t.Helper()
	n.eventually(fmt.Sprintf(`(($(kvorumctl status | grep -oP '^Backup:.* revision \K\d+') >= %d))`,
		n.revision()))
}

// createSnapshot restores all writes so far from the backup to backup.db.
func (n *node) createSnapshot() {
	n.t.Helper()
	const url = "file:///mnt/backup/shared/kvorum"
	n.awaitBackup()
	timeline := n.healthyStatus().Backup.Timeline
	list := set(n.t, n.manual.listBackup, "url", url)
	expectText(n.t, n.run(list+set(n.t, n.manual.createSnapshot, "timeline", timeline)), timeline)
}

// restore follows "On kubeadm nodes" with this node's backup.db, on this node and on `others`.
func (n *node) restore(others ...*node) {
	n.t.Helper()
	nodes := append([]*node{n}, others...)
	var members []string
	for _, each := range nodes {
		members = append(members, each.name+"=https://"+each.address+":2380")
	}
	for _, other := range others {
		n.run("cp backup.db " + other.state)
	}
	onAll := func(script string) {
		for _, each := range nodes {
			each.run(script)
		}
	}
	onAll(n.manual.stopAPIServer)
	onAll(n.manual.stopMember)
	script := set(n.t, n.manual.restore, "members", strings.Join(members, ","))
	for _, each := range nodes {
		each.run(set(n.t, set(n.t, script, "name", each.name), "address", each.address))
	}
	onAll(n.manual.startMember)
	n.eventually("etcdctl endpoint health --cluster")
	onAll(n.manual.startAPIServer)
	if revision := n.revision(); revision < 1_000_000_000 {
		n.t.Fatalf("the revision %d was not bumped", revision)
	}
}

// restoreWithEtcdutl stops the only member, moves its member/ away, and restores the snapshot from
// before the last conversion to `dataDir`.
func (n *node) restoreWithEtcdutl(dataDir string) {
	n.t.Helper()
	n.run(n.manual.stopMember)
	n.run(`mv /var/lib/etcd/member "$(mktemp -d -p .)"`)
	url := "https://" + n.address + ":2380"
	n.run("etcdutl snapshot restore before-kvorum.db --bump-revision 1000000000 --mark-compacted" +
		" --data-dir " + dataDir + " --name " + n.name +
		" --initial-cluster " + n.name + "=" + url + " --initial-advertise-peer-urls " + url)
}

// reset runs `kubeadm reset`, and checks that it empties the directories of the data and the PKI.
func (n *node) reset() {
	n.t.Helper()
	n.run("kubeadm reset --force" + skipPreflight)
	if left := n.run("find /var/lib/etcd /etc/kubernetes/pki -mindepth 1"); left != "" {
		n.t.Fatalf("kubeadm reset has left these files:\n%s", left)
	}
}
