package helm

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

// The charts in Bitnami's layout: a parent chart, and its subchart, which also works alone.
var (
	bitnamiFiles = filepath.Join(peers.SourceRoot(), "tests", "compat", "helm", "testdata", "bitnami")
	parentChart  = filepath.Join(bitnamiFiles, "chart")
	etcdChart    = filepath.Join(parentChart, "charts", "etcd")
)

const adoptionPage = "helm-bitnami.md"

func TestAdoptionKeepsNamesAndLabels(t *testing.T) {
	t.Parallel()
	for release, name := range map[string]string{"apisix": "apisix-etcd", "my-etcd": "my-etcd"} {
		all := render(t, variants["adopted"], "--set=bitnamiRelease="+release)
		set := all["StatefulSet/"+name]
		labels := `{"app.kubernetes.io/component":"etcd","app.kubernetes.io/instance":"` + release +
			`","app.kubernetes.io/name":"etcd"}`
		expectEqual(t, "selector", set.at("spec", "selector", "matchLabels").text(), labels)
		for _, service := range []node{all["Service/"+name], all["Service/"+name+"-headless"]} {
			expectEqual(t, "selector", service.at("spec", "selector").text(), labels)
			expectEqual(t, "policy", service.at("metadata", "annotations", "helm.sh/resource-policy").text(), "keep")
		}
		variables := environment(t, set.container(), name+"-1", all)
		for variable, want := range map[string]string{
			"ETCD_INITIAL_ADVERTISE_PEER_URLS": "https://" + name + "-1." + name + "-headless.default.svc.cluster.local:2380",
			"ETCD_AUTH_TOKEN":                  "jwt,priv-key=/secrets/token/jwt-token.pem,sign-method=RS256,ttl=10m",
			"ETCD_PEER_AUTO_TLS":               "true",
			"ETCD_PEER_CERT_FILE":              "",
			"ETCD_CLUSTER_EXISTS":              "true",
		} {
			expectEqual(t, variable, variables[variable], want)
		}
	}

	all := render(t, variants["adopted"], "--set=backup.url=s3://b/p,backup.bootstrap=restore")
	expectEqual(t, "clusterExists in a restore", all["ConfigMap/old-etcd-members"].at("data", "clusterExists").Value, nil)
	expectRejections(t, map[string]string{
		`bitnamiRelease: kvorum`:                               "under another release name",
		`{bitnamiRelease: old, persistence: {enabled: false}}`: "would start on empty volumes",
		`auth: {peer: {useAutoTLS: true}}`:                     "requires bitnamiRelease",
		`auth: {token: {type: jwt}}`:                           "requires auth.token.privateKey.existingSecret",

		`{bitnamiRelease: old, auth: {peer: {useAutoTLS: true, existingSecret: a}}}`: "only one of",
	})
}

func TestTokenValuesWithoutEffect(t *testing.T) {
	t.Parallel()
	want := render(t, "", certManager)
	for _, token := range []string{`null`, `{type: simple}`, `{enabled: false, type: jwt, privateKey: {filename: ""}}`} {
		expectEqual(t, token, render(t, "auth: {token: "+token+"}", certManager), want)
	}
}

// A single member would otherwise bootstrap at its first start.
func TestAdoptionNeverStartsOnAnEmptyVolume(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 1, "--set=bitnamiRelease=old,fullnameOverride=kvorum")
	r.start(0)
	r.waitForLog(0, `"cluster_exists"`)
}

func TestAdoptionChecksTheRunningCluster(t *testing.T) {
	t.Parallel()
	clientURL, peerURL := "http://"+peers.FreeAddr(t), "http://"+peers.FreeAddr(t)
	peerURL = strings.Replace(peerURL, "127.0.0.1", "127.0.0.10", 1)
	etcd := exec.Command(peers.Tool(t, "etcd-3.5"), "--name=old-0", "--data-dir", t.TempDir(), "--bcrypt-cost=4",
		"--listen-client-urls", clientURL, "--advertise-client-urls", clientURL+",http://old.test:2379",
		"--listen-peer-urls", peerURL, "--initial-advertise-peer-urls", peerURL, "--initial-cluster=old-0="+peerURL)
	start(t, etcd)
	inPod := func(command string, variables ...string) error {
		cmd := exec.Command("sh", "-ec", command)
		cmd.Env = append([]string{"PATH=" + filepath.Dir(peers.Tool(t, "etcdctl")) + ":/usr/bin:/bin",
			"ETCDCTL_ENDPOINTS=" + clientURL, "NAME=old", "TARGET_REPLICAS=1",
			"PEER_URL=" + strings.Replace(peerURL, ".10:", ".1ORDINAL:", 1)}, variables...)
		_, err := output(cmd)
		return err
	}
	script, err := os.ReadFile(filepath.Join(chart, "files", "check-etcd.sh"))
	peers.Must(t, err)
	checkEtcd := func(variables ...string) error { return inPod(string(script), variables...) }

	peers.Eventually(t, func() string { return problem(checkEtcd()) })
	expectError(t, checkEtcd("TARGET_REPLICAS=3"), "has 1 members, but 3 pods")
	expectError(t, checkEtcd("PEER_URL=http://old-ORDINAL.test:2380"), "not a voting member in one of the pods")
	expectError(t, checkEtcd("NAME=other"), "not a voting member in one of the pods")
	expectError(t, checkEtcd("ROOT_PASSWORD=secret"), "Authentication is disabled")
	peers.Must(t, inPod("etcdctl user add root:secret; etcdctl auth enable"))
	// The member responds later than etcdctl's default timeout allows.
	peers.Must(t, etcd.Process.Signal(syscall.SIGSTOP))
	time.AfterFunc(6*time.Second, func() { _ = etcd.Process.Signal(syscall.SIGCONT) })
	peers.Must(t, checkEtcd("ROOT_PASSWORD=secret"))
	expectError(t, checkEtcd("ROOT_PASSWORD=wrong"), "rejects the credentials")
	expectError(t, checkEtcd(), "auth.rbac")
}

// oldRelease is a release in Bitnami's layout on an API server without controllers.
type oldRelease struct {
	namespace
	values string // A file with the values of docs/helm-bitnami.md.
}

// installOld installs the release "old" with one ready pod and its claim.
func installOld(t *testing.T, n namespace, values string) oldRelease {
	n.must(values, "helm", "install", "old", etcdChart, "--values=-", "--set=replicaCount=1")
	set := n.get("statefulset/old-etcd")
	pod, claim := set.podTemplate(), set.at("spec", "volumeClaimTemplates", "0")
	pod.fields()["apiVersion"], pod.fields()["kind"] = "v1", "Pod"
	pod.at("metadata").fields()["name"], claim.at("metadata").fields()["name"] = "old-etcd-0", "data-old-etcd-0"
	claim.at("metadata").fields()["ownerReferences"] = parse(t,
		`[{apiVersion: apps/v1, kind: StatefulSet, name: old-etcd, uid: a}]`).Value
	pod.at("spec").fields()["volumes"] = append(pod.at("spec", "volumes").Value.([]any),
		parse(t, `{name: data, persistentVolumeClaim: {claimName: data-old-etcd-0}}`).Value)
	n.must(pod.text()+claim.text(), "kubectl", "create", "--filename=-")

	dir := t.TempDir()
	writeValues := peers.CodeBlocks(t, adoptionPage, "Write the values")[0]
	cmd := exec.Command("bash", "-c", "release=old name=old-etcd replicas=1\n"+writeValues)
	cmd.Dir = dir
	_, err := output(cmd)
	peers.Must(t, err)
	return oldRelease{n, filepath.Join(dir, "kvorum.yaml")}
}

// protect does the work of the kubelet and of the manual's step "Protect the members".
func (r oldRelease) protect() {
	r.kubectl("patch", "pod/old-etcd-0", "--subresource=status", "--patch", `{
  "metadata": {"annotations": {"kvorum/prestop": "disarmed"}, "labels": {"app.kubernetes.io/component": "etcd"}},
  "status": {"conditions": [{"type": "Ready", "status": "True"}]}}`)
	r.kubectl("patch", "pvc/data-old-etcd-0", "--type=merge", `--patch={"metadata":{"ownerReferences":null}}`)
	r.kubectl("annotate", "statefulset/old-etcd", "helm.sh/resource-policy=keep")
}

func (r oldRelease) dryRun(values string) (string, error) {
	return r.try(values, "helm", "install", "kvorum", chart, "--dry-run=server", "--take-ownership",
		"--values", r.values, "--values=-")
}

// expectProblems checks that an adoption is refused with exactly one line for each text.
func (r oldRelease) expectProblems(values string, texts ...string) {
	r.t.Helper()
	_, err := r.dryRun(values)
	for _, text := range texts {
		expectError(r.t, err, text)
	}
	expectEqual(r.t, "problems in "+err.Error(), strings.Count(err.Error(), "\n- "), len(texts))
}

func testAdoptionChecksTheOldRelease(t *testing.T, n namespace) {
	r := installOld(t, n, `{password: a, componentLabel: false, env: {ETCD_SNAPSHOT_COUNT: "5"}}`)
	r.expectProblems("", "would be deleted with its owner", "is not ready", "would remove its member",
		"lacks the label app.kubernetes.io/component=etcd", "The pods set ETCD_SNAPSHOT_COUNT",
		"Helm would delete the StatefulSet old-etcd")
	r.protect()
	r.expectProblems("fullnameOverride: wrong", "The claim data-wrong-0 does not exist")
	const copied = `extraEnvVars: [{name: ETCD_SNAPSHOT_COUNT, value: "5"}]` + "\n"
	r.expectProblems(copied+"replicaCount: 0", "more than 0 pods")
	r.expectProblems(copied+`
replicaCount: 2
clusterDomain: other.test
autoCompactionRetention: 1h
persistence: {size: 1Gi}
service: {type: NodePort}
podSecurityContext: {runAsUser: 65532}
auth: {rbac: {existingSecret: typo}, token: {ttl: 1h, privateKey: {existingSecret: old-etcd}}}`,
		"The claim data-old-etcd-1 does not exist", "The pod old-etcd-1 is missing", "ETCD_INITIAL_ADVERTISE_PEER_URLS is",
		"ETCD_AUTO_COMPACTION_RETENTION is 0, but would be 1h", "Set it to 8Gi", "has the type ClusterIP",
		"belongs to the user 1001", "The Secret typo does not exist", "ttl=10m, but would be", "The pods use the Secret old-etcd-jwt-token",
		"has no key jwt-token.pem")

	manifest, err := r.dryRun(copied)
	peers.Must(t, err)
	expectText(t, manifest, "old-etcd-pre-adoption")
	expectText(t, manifest, "Anyone who can reach port 2380 can join")

	// Helm refuses to install beside the old StatefulSet.
	install := func(values string) error {
		_, err := n.try(copied+values, "helm", "upgrade", "--install", "kvorum", chart, noHooks, "--server-side=false",
			"--values", r.values, "--values=-")
		return err
	}
	n.kubectl("annotate", "--overwrite", "service", "old-etcd", "old-etcd-headless", "meta.helm.sh/release-name=kvorum")
	expectError(t, install(""), `StatefulSet "old-etcd"`)
	n.kubectl("delete", "statefulset/old-etcd")
	peers.Must(t, install(""))
	expectError(t, install(`bitnamiRelease: ""`), "the labels of the pods cannot change")
	n.must("", "helm", "uninstall", "kvorum", noHooks)
	n.kubectl("get", "service", "old-etcd", "old-etcd-headless")
}

func testDetachingASubchartDeletesNothing(t *testing.T, n namespace) {
	n.must("etcd: {password: a, componentLabel: false, disasterRecovery: true}",
		"helm", "install", "old", parentChart, "--values=-")
	// A deleted claim remains here, because no controller removes its finalizer.
	objects := func() string {
		return n.kubectl("get", "statefulset,service,secret,serviceaccount,pdb,pvc", "--selector=app.kubernetes.io/name=etcd",
			"--output=custom-columns=KIND:.kind,NAME:.metadata.name,DELETED:.metadata.deletionTimestamp")
	}
	before := objects()
	expectText(t, before, "old-etcd-snapshotter")

	const prelude = `kubectl() { "$KUBECTL" -n "$0" "$@"; }; helm() { "$HELM" -n "$0" "$@"; }; `
	names := strings.NewReplacer("release=apisix name=apisix-etcd", "release=old name=old-etcd",
		"./apisix-2.11.0.tgz", parentChart)
	variables := peers.CodeBlocks(t, adoptionPage, "Save the data and the Secrets")[0] + "\npods=\n" // No pod runs here.
	for _, block := range []string{
		peers.CodeBlocks(t, adoptionPage, "Protect the members")[0],
		peers.CodeBlocks(t, adoptionPage, "Detach the old release")[1],
	} {
		cmd := exec.Command("bash", "-c", prelude+names.Replace(variables+block), n.name)
		cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + t.TempDir(), "KUBECONFIG=" + n.kubeconfig,
			"KUBECTL=" + peers.KubernetesTool(t, "kubectl"), "HELM=" + peers.KubernetesTool(t, "helm")}
		_, err := output(cmd)
		peers.Must(t, err)
	}
	expectEqual(t, "the parent's endpoint", n.get("configmap/old").at("data", "etcd").text(), "http://old-etcd:2379")
	expectEqual(t, "objects", objects(), before)
}

func testAdoptionChecksTheCertificates(t *testing.T, n namespace) {
	for _, name := range []string{"clients", "peers"} {
		n.kubectl("create", "secret", "generic", name, "--from-literal=ca.crt=a", "--from-literal=cert.pem=b",
			"--from-literal=key.pem=c")
	}
	r := installOld(t, n, `{password: a, clientTLS: clients, peerTLS: peers}`)
	r.protect()
	r.expectProblems("", "ETCD_INITIAL_ADVERTISE_PEER_URLS is https", "ETCD_LISTEN_CLIENT_URLS is https",
		"ETCD_CLIENT_CERT_AUTH is true", "ETCD_TRUSTED_CA_FILE is set", "ETCD_PEER_TRUSTED_CA_FILE is set")
	const client = "client: {secureTransport: true, enableAuthentication: true, existingSecret: clients}"
	r.expectProblems("auth: {"+client+", peer: {secureTransport: true, useAutoTLS: true}}",
		"ETCD_PEER_AUTO_TLS is false", "ETCD_PEER_TRUSTED_CA_FILE is set")
	r.expectProblems("auth: {"+client+", peer: {secureTransport: true}}", "The pods use the Secret peers")
	r.expectProblems("auth: {"+client+", peer: {secureTransport: true, existingSecret: peers}}", "have the same CA")
	_, err := r.dryRun("auth: {" + client + ", peer: {secureTransport: true, existingSecret: peers, allowedCN: [a]}}")
	peers.Must(t, err)
}
