package helm

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"kvorum/tests/compat/peers"
)

// nodeRelease is a release on the cluster of the script with-node.
type nodeRelease struct {
	namespace
	set      string // The name of the StatefulSet and of its Service.
	selector string // The label selector of the members' pods.
	dir      string // The working directory of the manual's commands.
	client   *clientv3.Client
}

// addVolumes stands in for a provisioner.
func (r *nodeRelease) addVolumes(count int) {
	for range count {
		dir, err := os.MkdirTemp(os.Getenv("KVORUM_NODE_STATE"), "volume")
		peers.Must(r.t, err)
		r.must(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {generateName: local-},
  spec: {accessModes: [ReadWriteOnce], capacity: {storage: 8Gi}, local: {path: %q},
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [
      {key: kubernetes.io/hostname, operator: Exists}]}]}}}}`, dir), "kubectl", "create", "--filename=-")
	}
}

// connect creates a client of the Service, with the certificate in a Secret.
func (r *nodeRelease) connect(secret string) *clientv3.Client {
	return r.dial(clientv3.Config{TLS: r.clientTLS(secret, "tls.crt", "tls.key")})
}

func (r *nodeRelease) clientTLS(secret, certificate, key string) *tls.Config {
	data := r.get("secret", secret).at("data")
	pair, err := tls.X509KeyPair([]byte(data.at(certificate).decoded()), []byte(data.at(key).decoded()))
	peers.Must(r.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(data.at("ca.crt").decoded()))
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}
}

// dial creates a client of the Service's current address, with the credentials in `config`.
func (r *nodeRelease) dial(config clientv3.Config) *clientv3.Client {
	address := r.get("service", r.set).at("spec", "clusterIP").text() + ":2379"
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	config.Endpoints, config.Logger = []string{r.set + ":2379"}, zap.NewNop()
	config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(dial)}
	config.DialKeepAliveTime, config.DialKeepAliveTimeout = 10*time.Second, 5*time.Second
	client, err := clientv3.New(config)
	peers.Must(r.t, err)
	r.t.Cleanup(func() { client.Close() })
	return client
}

// waitUntil is peers.Eventually for changes that include DNS caches and the kubelet's backoff.
func (r *nodeRelease) waitUntil(missing func() string) {
	r.t.Helper()
	deadline := time.Now().Add(6 * time.Minute)
	for tick := time.Tick(3 * time.Second); ; <-tick {
		why := missing()
		if why == "" {
			return
		}
		if time.Now().After(deadline) {
			r.t.Fatal(why)
		}
	}
}

func (r *nodeRelease) memberList() *clientv3.MemberListResponse {
	var list *clientv3.MemberListResponse
	r.waitUntil(func() string {
		var err error
		list, err = r.client.MemberList(peers.WithTimeout(r.t))
		return problem(err)
	})
	return list
}

// waitForSize waits until the cluster has exactly `count` voting members, each in a ready pod.
func (r *nodeRelease) waitForSize(count int) {
	r.t.Helper()
	r.waitUntil(func() string {
		set := r.get("statefulset", r.set)
		status, want := set.at("status"), fmt.Sprint(count)
		if status.at("observedGeneration").text() != set.at("metadata", "generation").text() ||
			status.at("replicas").text() != want || status.at("readyReplicas").text() != want ||
			status.at("updatedReplicas").text() != want ||
			status.at("currentRevision").text() != status.at("updateRevision").text() {
			return status.text()
		}
		list, err := r.client.MemberList(peers.WithTimeout(r.t))
		if err != nil || len(list.Members) != count {
			return fmt.Sprint(list, err)
		}
		for _, member := range list.Members {
			if member.IsLearner {
				return member.Name + " is a learner"
			}
			if _, err := r.etcdctl(member.Name, "endpoint", "health"); err != nil {
				return err.Error()
			}
		}
		return ""
	})
}

func (r *nodeRelease) etcdctl(pod string, args ...string) (string, error) {
	// The pods in Bitnami's layout have a script that supplies the credentials.
	const etcdctl = `ctl=/opt/bitnami/scripts/etcd/ctl.sh; [ -e $ctl ] || ctl=etcdctl; exec $ctl "$@"`
	return r.try("", "kubectl", append([]string{"exec", pod, "--", "sh", "-c", etcdctl, "sh"}, args...)...)
}

// containers returns the container IDs of the first `count` pods, which change with every restart.
func (r *nodeRelease) containers(count int) (ids []string) {
	for ordinal := range count {
		status := r.get(fmt.Sprint("pod/", r.set, "-", ordinal)).at("status", "containerStatuses", "0")
		ids = append(ids, status.at("containerID").text())
	}
	return ids
}

// resize runs `change`, and checks that it restarts no pod that stays.
func (r *nodeRelease) resize(from, to int, change func()) {
	r.t.Helper()
	before := r.containers(min(from, to))
	change()
	r.waitForSize(to)
	expectEqual(r.t, "containers that stay", r.containers(min(from, to)), before)
}

func (r *nodeRelease) scale(from, to int) {
	r.t.Helper()
	r.resize(from, to, func() { peers.Must(r.t, r.upgrade(replicas(to))) })
}

// deleteRecreated deletes objects that the StatefulSet recreates, and waits until the old ones are
// gone. kubectl 1.34 can mistake a new object for the old one, and then waits forever.
func (r *nodeRelease) deleteRecreated(objects ...string) {
	r.t.Helper()
	r.awaitDeletion(objects, func() { r.kubectl(append([]string{"delete", "--wait=false"}, objects...)...) })
}

// restoreBackup follows the manual, and waits until the old pods are gone.
func (r *nodeRelease) restoreBackup() {
	r.t.Helper()
	r.awaitDeletion([]string{"pods", "--selector", r.selector}, func() { r.follow("Restore a backup") })
}

// uninstall removes the release, and waits until its pods are gone. Helm 4.2's own --wait can fail
// long before its timeout, while the StatefulSet is still terminating.
func (r *nodeRelease) uninstall() {
	r.t.Helper()
	r.awaitDeletion([]string{"pods", "--selector", r.selector}, func() { r.must("", "helm", "uninstall", "kvorum") })
}

// awaitDeletion runs `remove`, and waits until the objects that existed before it are gone.
func (r *nodeRelease) awaitDeletion(objects []string, remove func()) {
	r.t.Helper()
	getUIDs := append([]string{"get", "--ignore-not-found", "--no-headers", "--output=custom-columns=UID:.metadata.uid"}, objects...)
	old := strings.Fields(r.kubectl(getUIDs...))
	remove()
	r.waitUntil(func() string {
		current := r.kubectl(getUIDs...)
		for _, uid := range old {
			if strings.Contains(current, uid) {
				return "the object " + uid + " still exists"
			}
		}
		return ""
	})
}

func (r *nodeRelease) loseVolume(pod string) {
	r.addVolumes(1)
	r.deleteRecreated("pvc/data-"+pod, "pod/"+pod)
}

// step runs `change` while it writes new keys. It then checks that every pod has all keys in
// `acknowledged`, to which it adds those of this step.
func (r *nodeRelease) step(name string, acknowledged *[]string, change func()) {
	r.t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	client, began, before := r.client, time.Now(), len(*acknowledged)
	longestGap := make(chan time.Duration, 1)
	go func() {
		last, longest := began, time.Duration(0)
		for i, tick := 0, time.Tick(50*time.Millisecond); ctx.Err() == nil; i++ {
			<-tick
			key := fmt.Sprintf("%d/%d", began.UnixNano(), i)
			attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
			_, err := client.Put(attempt, key, "value")
			cancel()
			longest = max(longest, time.Since(last))
			if err == nil {
				*acknowledged, last = append(*acknowledged, key), time.Now()
			}
		}
		longestGap <- longest
	}()
	change()
	stop()
	gap := <-longestGap
	r.t.Logf("%s: %v, %d acknowledged writes, at most %v between two", name,
		time.Since(began).Round(time.Second), len(*acknowledged)-before, gap.Round(time.Millisecond))
	if len(*acknowledged) == before {
		r.t.Fatal("no write was acknowledged")
	}
	r.expectKeys(*acknowledged)
}

func (r *nodeRelease) expectKeys(keys []string) {
	r.t.Helper()
	pods := r.get("pods", "--selector", r.selector).at("items").items()
	if len(pods) == 0 {
		r.t.Fatal("no pod matches ", r.selector)
	}
	for _, pod := range pods {
		name, stored := pod.at("metadata", "name").text(), map[string]bool{}
		r.waitUntil(func() string {
			out, err := r.etcdctl(name, "get", "", "--prefix", "--keys-only")
			for _, key := range strings.Fields(out) {
				stored[key] = true
			}
			return problem(err)
		})
		for _, key := range keys {
			if !stored[key] {
				r.t.Fatalf("%s has lost the acknowledged write %s", name, key)
			}
		}
	}
}

// newNodeRelease creates the namespace for a release.
func newNodeRelease(t *testing.T, name, set, selector string) *nodeRelease {
	if os.Getenv("KVORUM_NODE_STATE") == "" {
		t.Skip("this test needs a Kubernetes node; run ./dev compat helm")
	}
	r := &nodeRelease{namespace: newNamespace(t, os.Getenv("KUBECONFIG"), name), set: set, selector: selector,
		dir: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(r.kubectl("get", "pods,pvc,events"))
			t.Log(r.try("", "kubectl", "logs", "--selector=app.kubernetes.io/name", "--prefix", "--tail=25"))
		}
		r.kubectl("delete", "namespace", name, "--wait=false")
	})
	return r
}

// installOnNode installs a release with generated certificates and a generated root password.
func installOnNode(t *testing.T, name string, count int) *nodeRelease {
	r := newNodeRelease(t, name, "kvorum", "app.kubernetes.io/component=member")
	r.addVolumes(5)
	r.install(count)
	return r
}

func (r *nodeRelease) install(count int) {
	r.t.Helper()
	r.installChart(chart, count)
}

func (r *nodeRelease) installChart(chart string, count int, args ...string) {
	r.t.Helper()
	args = append(args, replicas(count), "--set=auth.rbac.create=true,resources.requests.cpu=50m")
	_, err := r.upgradeTo(chart, args...)
	peers.Must(r.t, err)
	r.client = r.connect("kvorum-root-tls")
	r.waitForSize(count)
}

func TestOnNodeLifeCycle(t *testing.T) {
	r := installOnNode(t, "life-cycle", 3)
	r.waitUntil(func() string {
		_, err := r.try("", "kubectl", "exec", "kvorum-0", "--", "kvorumctl", "status")
		return problem(err)
	})
	var keys []string
	for sizes := []int{3, 5, 3, 5, 3, 1, 3}; len(sizes) > 1; sizes = sizes[1:] {
		r.step(fmt.Sprint("scale from ", sizes[0], " to ", sizes[1]), &keys, func() { r.scale(sizes[0], sizes[1]) })
	}
	r.step("volume loss", &keys, func() {
		r.loseVolume("kvorum-0")
		r.waitForSize(3)
	})
	r.step("rolling upgrade", &keys, func() {
		before := r.containers(3)
		peers.Must(t, r.upgrade("--set=extraEnvVars[0].name=ETCD_SNAPSHOT_COUNT", "--set-string=extraEnvVars[0].value=5000"))
		r.waitForSize(3)
		for ordinal, id := range r.containers(3) {
			expectEqual(t, "the pod was replaced", id != before[ordinal], true)
		}
	})
	r.step("growth and rollback", &keys, func() {
		r.scale(3, 4)
		r.resize(4, 3, func() { r.must("", "helm", "rollback", "kvorum") })
	})

	peers.Must(t, r.upgrade(replicas(0)))
	r.kubectl("wait", "--for=delete", "pods", "--selector=app.kubernetes.io/component=member", "--timeout=3m")
	peers.Must(t, r.upgrade(replicas(3)))
	r.waitForSize(3)
	r.expectKeys(keys)

	r.uninstall()
	r.install(3)
	r.expectKeys(keys)
}

// follow runs the first shell block under a heading of docs/helm.md.
func (r *nodeRelease) follow(heading string) {
	r.t.Helper()
	r.runBlock(peers.CodeBlocks(r.t, "helm.md", heading)[0])
}

func (r *nodeRelease) runBlock(block string) {
	r.t.Helper()
	peers.Must(r.t, r.tryBlock(block))
}

func (r *nodeRelease) tryBlock(block string) error {
	const inNamespace = `kubectl() { command kubectl -n "$0" "$@"; }; helm() { command helm -n "$0" "$@"; }; `
	cmd := exec.Command("bash", "-c", inNamespace+strings.ReplaceAll(block, "deploy/helm/kvorum", chart), r.name)
	cmd.Dir = r.dir
	_, err := output(cmd)
	return err
}

func (r *nodeRelease) waitForLog(pod, text string) {
	r.t.Helper()
	r.waitUntil(func() string {
		if log, _ := r.try("", "kubectl", "logs", pod); !strings.Contains(log, text) {
			return pod + " has not logged " + text
		}
		return ""
	})
}

// This test follows the recovery procedures of docs/helm.md.
func TestOnNodeRecovery(t *testing.T) {
	r := installOnNode(t, "recovery", 1)
	_, err := r.client.Put(peers.WithTimeout(t), "saved", "value")
	peers.Must(t, err)
	keys := []string{"saved"}
	r.follow("Connect")
	_, err = r.connect("app-tls").Get(peers.WithTimeout(t), "saved")
	expectError(t, err, "permission denied") // The handshake succeeds, but the user has no role.
	r.follow("Back up")

	r.loseVolume("kvorum-0")
	r.waitForLog("kvorum-0", `"cluster_exists"`)
	r.restoreBackup()
	r.waitForSize(1)
	r.step("growth after a restore", &keys, func() { r.scale(1, 3) })

	r.follow("Back up")
	_, err = r.client.Delete(peers.WithTimeout(t), "saved")
	peers.Must(t, err)
	r.restoreBackup()
	r.waitForSize(3)
	r.expectKeys(keys)

	r.addVolumes(1)
	r.awaitDeletion([]string{"pvc/data-kvorum-2", "pod/kvorum-2"}, func() {
		// As the page says, the deletion can time out although it has succeeded.
		if err := r.tryBlock(peers.CodeBlocks(t, "helm.md", "Replace a volume")[0]); err != nil {
			expectError(t, err, "timed out")
		}
	})
	r.waitForSize(3)
	r.expectKeys(keys)

	before, err := r.client.Get(peers.WithTimeout(t), "saved")
	peers.Must(t, err)
	r.addVolumes(2)
	r.deleteRecreated("pvc/data-kvorum-0", "pvc/data-kvorum-1", "pod/kvorum-0", "pod/kvorum-1")
	r.waitForLog("kvorum-0", "quorum_lost")
	expectError(t, r.upgrade(replicas(1), impatient), "The scale-down is refused")
	steps := peers.CodeBlocks(t, "helm.md", "Recover from quorum loss")
	r.runBlock(steps[0])
	for _, pod := range []string{"kvorum-0", "kvorum-1", "kvorum-2"} {
		r.waitForLog(pod, "diagnosticMode is enabled")
	}
	for _, step := range steps[1:] {
		r.runBlock(step)
	}
	r.waitForSize(3)
	r.expectKeys(keys)
	after, err := r.client.Get(peers.WithTimeout(t), "saved")
	peers.Must(t, err)
	expectEqual(t, "bump of the recovery", after.Header.Revision-before.Header.Revision, int64(1_000_000_000))
}

// Both installations run without --wait.
func TestOnNodeEmptyVolumesCreateAClusterOnlyInANewInstallation(t *testing.T) {
	r := installOnNode(t, "empty-volumes", 3)
	loseAllVolumes := func() {
		r.t.Helper()
		_, err := r.client.Put(peers.WithTimeout(t), "key", "value")
		peers.Must(t, err)
		r.addVolumes(3)
		// A pod that was created beside a running member would join it.
		peers.Must(t, r.upgrade(replicas(0)))
		r.kubectl("wait", "--for=delete", "pods", "--selector", r.selector, "--timeout=3m")
		r.kubectl("delete", "pvc", "--all")
		peers.Must(t, r.upgrade(replicas(3), noHooks))
		for ordinal := range 3 {
			r.waitForLog(fmt.Sprint("kvorum-", ordinal), `"cluster_exists"`)
		}
	}
	loseAllVolumes()

	r.uninstall()
	r.kubectl("delete", "pvc", "--all")
	r.addVolumes(3)
	r.install(3)
	read, err := r.client.Get(peers.WithTimeout(t), "key")
	peers.Must(t, err)
	expectEqual(t, "keys of the new cluster", read.Count, int64(0))
	loseAllVolumes()
}
