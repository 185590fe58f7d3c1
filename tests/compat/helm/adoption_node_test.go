package helm

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// adoption is the release "old" in Bitnami's layout, which the commands of docs/helm-bitnami.md
// turn into the release "kvorum" and back.
type adoption struct {
	*nodeRelease
	oldChart string
	count    int
	keys     []string
}

func newAdoption(t *testing.T, name, oldChart string, count int) *adoption {
	r := newNodeRelease(t, name, "old-etcd", "statefulset.kubernetes.io/pod-name")
	t.Parallel()
	r.addVolumes(count)
	return &adoption{nodeRelease: r, oldChart: oldChart, count: count}
}

// importEtcdImages puts the images in Bitnami's layout on the node, once for all tests.
var importEtcdImages = sync.OnceValue(func() error {
	for _, version := range []string{"3.5", "3.6"} {
		if _, err := output(exec.Command(filepath.Join(bitnamiFiles, "import-image"), version,
			peers.ToolPath("etcd-"+version), peers.ToolPath("etcdctl"))); err != nil {
			return err
		}
	}
	return nil
})

// installEtcd installs the old release with Helm 3's way of applying objects, and connects to it.
func (a *adoption) installEtcd(version, values string, client clientv3.Config) {
	a.t.Helper()
	peers.Must(a.t, importEtcdImages())
	values = fmt.Sprintf("{version: %q, replicaCount: %d, %s}", version, a.count, values)
	if a.oldChart == parentChart {
		values = "etcd: " + values
	}
	a.must(values, "helm", "install", "old", a.oldChart, "--values=-", "--server-side=false")
	a.must("", "helm", "upgrade", "old", a.oldChart, "--reuse-values")
	a.client = a.dial(clientv3.Config{TLS: client.TLS})
	a.waitForSize(a.count)
	if client.Password != "" {
		a.waitUntil(func() string {
			_, _ = a.etcdctl("old-etcd-0", "user", "add", "root:"+client.Password) // It may exist already.
			_, err := a.etcdctl("old-etcd-0", "auth", "enable")
			return problem(err)
		})
		a.client = a.dial(client)
	}
}

// createCertificate creates a Secret with Bitnami's keys. Its certificate is its own CA.
func (a *adoption) createCertificate(secret string) {
	a.runBlock(fmt.Sprintf(`domain=$0.svc.cluster.local &&
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=%[1]s -keyout key.pem -out cert.pem \
  -addext "subjectAltName=DNS:old-etcd,DNS:old-etcd.$domain,DNS:old-etcd-headless.$domain,DNS:*.old-etcd-headless.$domain" &&
kubectl create secret generic %[1]s --from-file=cert.pem --from-file=key.pem --from-file=ca.crt=cert.pem`, secret))
}

// tryStep runs a block of the manual after the block that sets its variables. `edits` are pairs of
// old and new text.
func (a *adoption) tryStep(heading string, index int, edits ...string) error {
	names := strings.NewReplacer(append(edits, "release=apisix name=apisix-etcd", "release=old name=old-etcd",
		"chart=./apisix-2.11.0.tgz", "chart="+a.oldChart, "=/usr/share/doc/kvorum/", "=")...)
	variables := peers.CodeBlocks(a.t, adoptionPage, "Save the data and the Secrets")[0]
	if _, err := os.Stat(filepath.Join(a.dir, "statefulset.yaml")); err == nil {
		// In the user's shell, the variables outlive the StatefulSet.
		variables = strings.Replace(variables, `kubectl get statefulset "$name"`,
			"kubectl create --dry-run=client -f statefulset.yaml", 1) + "chart=" + a.oldChart + "\n"
	}
	return a.tryBlock(names.Replace(variables + peers.CodeBlocks(a.t, adoptionPage, heading)[index]))
}

func (a *adoption) follow(heading string, indexes ...int) {
	a.t.Helper()
	for _, index := range indexes {
		peers.Must(a.t, a.tryStep(heading, index))
	}
}

// variant is 0 for a release of its own and 1 for a subchart, which is the manual's order.
func (a *adoption) variant() int {
	if a.oldChart == etcdChart {
		return 0
	}
	return 1
}

// editValues merges values into the manual's file.
func (a *adoption) editValues(values string) {
	var merge func(into, from node)
	merge = func(into, from node) {
		for key, value := range from.fields() {
			if into.at(key).fields() != nil {
				merge(into.at(key), node{value})
			} else {
				into.fields()[key] = value
			}
		}
	}
	path := filepath.Join(a.dir, "kvorum.yaml")
	content, err := os.ReadFile(path)
	peers.Must(a.t, err)
	all := parse(a.t, string(content))
	merge(all, parse(a.t, values))
	peers.Must(a.t, os.WriteFile(path, []byte(all.text()), 0o600))
}

func (a *adoption) peerURL(pod string) string {
	a.t.Helper()
	for _, member := range a.memberList().Members {
		if member.Name == pod {
			return member.PeerURLs[0]
		}
	}
	a.t.Fatal("no member has the name", pod)
	return ""
}

// identity returns everything that neither direction may change.
func (a *adoption) identity() map[string]string {
	list := a.memberList()
	identity := map[string]string{"cluster": fmt.Sprint(list.Header.ClusterId)}
	for _, member := range list.Members {
		identity[member.Name] = fmt.Sprint(member.ID, member.PeerURLs)
	}
	for _, object := range a.get("pvc,service,secret", "--selector=app.kubernetes.io/name=etcd").at("items").items() {
		if chart := object.at("metadata", "labels", "helm.sh/chart"); object.at("kind").text() == "Secret" && chart.Value != nil {
			continue // kvorum's chart has issued this certificate.
		}
		identity[object.at("kind").text()+"/"+object.at("metadata", "name").text()] =
			object.at("metadata", "uid").text() + object.at("spec", "ports", "0", "nodePort").text() + object.at("data").text()
	}
	return identity
}

// replacePods runs `change` under a writer, and checks that all pods then have the given container.
func (a *adoption) replacePods(name, container string, change func()) {
	a.t.Helper()
	before := a.identity()
	a.step(name, &a.keys, func() {
		change()
		a.waitForSize(a.count)
	})
	expectEqual(a.t, "identity after the "+name, a.identity(), before)
	for _, pod := range a.get("pods", "--selector", a.selector).at("items").items() {
		expectEqual(a.t, "container", pod.at("spec", "containers", "0", "name").text(), container)
	}
}

// prepare follows the manual up to the replacement of the pods.
func (a *adoption) prepare(values string) {
	a.t.Helper()
	a.follow("Save the data and the Secrets", 1)
	a.follow("Write the values", 0)
	a.editValues(`{image: {registry: "", tag: latest}, resources: {requests: {cpu: 20m}}}`)
	a.editValues(values)
	expectError(a.t, a.tryStep("Write the values", 1), `Follow "Protect the members"`)
	a.follow("Protect the members", 0)
	a.follow("Write the values", 1)
	a.follow("Detach the old release", a.variant())
}

func (a *adoption) adopt(values string) {
	a.t.Helper()
	a.replacePods("adoption", "kvorum", func() {
		a.prepare(values)
		a.follow("Replace the pods", 0)
	})
	a.waitUntil(func() string {
		_, err := a.try("", "kubectl", "exec", "old-etcd-0", "--", "kvorumctl", "status")
		return problem(err)
	})
}

func (a *adoption) goBack() {
	a.t.Helper()
	a.replacePods("way back", "etcd", func() { a.follow("Go back", 0, 1, 2, 3+a.variant()) })
	before := a.containers(a.count)
	a.must("", "helm", "upgrade", "old", a.oldChart, "--reuse-values")
	a.waitForSize(a.count)
	expectEqual(a.t, "containers after an upgrade of the old release", a.containers(a.count), before)
}

// waitUntilReconfigurable waits until the pod's etcd accepts membership changes, which requires 5 s of
// connection to its peers. Only then does it get far enough to reject a duplicate member.
func (a *adoption) waitUntilReconfigurable(pod string) {
	a.t.Helper()
	peerURL := a.peerURL(pod)
	a.waitUntil(func() string {
		_, err := a.etcdctl(pod, "member", "add", "duplicate", "--peer-urls="+peerURL)
		if err == nil {
			a.t.Fatal("etcd has added a second member at", peerURL)
		}
		if strings.Contains(err.Error(), "Peer URLs already exists") {
			return ""
		}
		return problem(err)
	})
}

// expectArmedHookToRemove shows that the members survived only because the hook was disarmed. The hook
// sends its request only once, and etcd can refuse it soon after a restart, so it gets several attempts.
func (a *adoption) expectArmedHookToRemove() {
	a.t.Helper()
	a.kubectl("exec", "old-etcd-2", "--", "rmdir", "/bitnami/etcd/member_removal.log")
	for range 3 {
		a.waitUntilReconfigurable("old-etcd-2")
		a.deleteRecreated("pod/old-etcd-2")
		var list string
		a.waitUntil(func() string {
			var err error
			list, err = a.etcdctl("old-etcd-0", "member", "list")
			return problem(err)
		})
		if !strings.Contains(list, "old-etcd-2") {
			return
		}
		a.t.Log("the hook has not removed its member:", list)
		a.waitForSize(a.count)
	}
	a.t.Fatal("the armed hook never removed its member")
}

// These are APISIX's defaults, with the labels of an early version of Bitnami's chart.
const (
	apisixEtcd   = `componentLabel: false, env: {ETCD_AUTO_COMPACTION_RETENTION: 1h}`
	apisixValues = "auth: {rbac: {create: false}}\nautoCompactionRetention: 1h\n"
)

// The adoption stops at the first pod, in which kvorum cannot start.
func TestOnNodeAdoptionThatFailsCanBeUndone(t *testing.T) {
	a := newAdoption(t, "adopt-failure", parentChart, 3)
	a.installEtcd("3.5", apisixEtcd, clientv3.Config{})
	a.replacePods("failed adoption and way back", "etcd", func() {
		a.prepare(apisixValues + `extraEnvVars: [{name: ETCD_SNAPSHOT_COUNT, value: invalid}]`)
		peers.Must(t, a.tryStep("Replace the pods", 0, " --wait ", " ", "kubectl rollout status", ":"))
		a.waitUntil(func() string {
			status := a.get("pod/old-etcd-2", "--ignore-not-found").at("status", "containerStatuses", "0")
			if status.at("name").text() != "kvorum" || status.at("restartCount").text() == "0" {
				return "kvorum has not exited in the last pod"
			}
			return ""
		})
		a.follow("Go back", 1)
		a.deleteRecreated("pod/old-etcd-2")
		a.follow("Go back", 2, 4)
	})
}

func TestOnNodeAdoptsASubchartWithEtcd35(t *testing.T) {
	a := newAdoption(t, "adopt-subchart", parentChart, 3)
	a.installEtcd("3.5", apisixEtcd, clientv3.Config{})
	a.adopt(apisixValues)

	before, containers := a.identity(), a.containers(3)
	a.must("", "helm", "upgrade", "old", parentChart, "--reuse-values")
	_, err := a.try("", "helm", "upgrade", "old", parentChart, "--reuse-values", "--set=etcd.enabled=true")
	expectError(t, err, "invalid ownership metadata")
	expectEqual(t, "identity after upgrades of the parent", a.identity(), before)
	expectEqual(t, "containers after upgrades of the parent", a.containers(3), containers)

	a.step("volume loss", &a.keys, func() {
		a.loseVolume("old-etcd-1")
		a.waitForSize(3)
	})
	a.goBack()
	a.expectArmedHookToRemove()
}

func TestOnNodeAdoptsTLSWithEtcd36(t *testing.T) {
	a := newAdoption(t, "adopt-tls", etcdChart, 3)
	a.createCertificate("clients")
	certificate := a.clientTLS("clients", "cert.pem", "key.pem")
	a.installEtcd("3.6", `password: secret, tokenTTL: 2h, clientTLS: clients, peerTLS: auto, serviceType: NodePort`,
		clientv3.Config{TLS: certificate, Username: "root", Password: "secret"})
	login, err := a.client.Authenticate(peers.WithTimeout(t), "root", "secret")
	peers.Must(t, err)
	a.adopt(`
service: {type: NodePort}
auth:
  token: {ttl: 2h}
  client: {secureTransport: true, enableAuthentication: true, existingSecret: clients}
  peer: {secureTransport: true, useAutoTLS: true}`)
	_, err = a.dial(clientv3.Config{TLS: certificate, Token: login.Token}).Get(peers.WithTimeout(t), "key")
	peers.Must(t, err)
	expectText(t, a.must("", "helm", "get", "notes", "kvorum"), "Anyone who can reach port 2380 can join")

	a.addVolumes(1)
	a.step("scaling", &a.keys, func() {
		a.scale(3, 4)
		a.scale(4, 3)
	})
	a.goBack()
	a.expectArmedHookToRemove()
}

func TestOnNodeAdoptsASingleMember(t *testing.T) {
	a := newAdoption(t, "adopt-single", etcdChart, 1)
	a.createCertificate("peers")
	a.installEtcd("3.5", `password: secret, clientTLS: auto, peerTLS: peers`,
		clientv3.Config{TLS: &tls.Config{InsecureSkipVerify: true}, Username: "root", Password: "secret"})

	// The Job refuses a wrong password, and the step can be repeated.
	a.replacePods("adoption", "kvorum", func() {
		before := a.containers(1)
		a.kubectl("create", "secret", "generic", "wrong", "--from-literal=etcd-root-password=wrong")
		a.prepare(`
auth:
  rbac: {existingSecret: wrong}
  client: {secureTransport: true}
  peer: {secureTransport: true, existingSecret: peers}`)
		expectError(t, a.tryStep("Replace the pods", 0), "rejects the credentials")
		expectEqual(t, "containers after a refusal", a.containers(1), before)
		a.editValues(`auth: {rbac: {existingSecret: old-etcd}}`)
		a.follow("Replace the pods", 0)
	})

	a.addVolumes(1)
	a.must(emptyClaim("backup"), "kubectl", "create", "--filename=-")
	a.step("upgrade with a backup", &a.keys, func() {
		peers.Must(t, a.upgrade("--set=backup.url=file:///backup,backup.existingClaim=backup"))
		a.waitForSize(1)
	})
	a.waitUntil(func() string {
		_, err := a.try("", "kubectl", "exec", "old-etcd-0", "--", "kvorumutl", "backup", "verify", "file:///backup",
			"--work-dir=/var/lib/etcd")
		return problem(err)
	})
	a.goBack()
}

func emptyClaim(name string) string {
	return `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: ` + name + `},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}`
}

func TestOnNodeAdoptionRefusesEmptyVolumes(t *testing.T) {
	a := newAdoption(t, "adopt-empty", etcdChart, 1)
	args := []string{replicas(1), plaintext, "--set=bitnamiRelease=old,hooks.timeoutSeconds=10,resources.requests.cpu=20m"}
	expectError(t, a.upgrade(args...), "The claim data-old-etcd-0 does not exist")
	a.must(emptyClaim("data-old-etcd-0"), "kubectl", "create", "--filename=-")
	expectError(t, a.upgrade(args...), "the cluster has no quorum")
	a.waitForLog("old-etcd-0", `"cluster_exists"`)
	a.kubectl("exec", "old-etcd-0", "--", "test", "!", "-e", "data/member/wal")
}
