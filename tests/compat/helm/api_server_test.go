package helm

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

// process is a program that runs until it exits, is stopped or the test ends.
type process struct {
	cmd    *exec.Cmd
	log    string
	exited chan struct{}
}

func start(t testing.TB, cmd *exec.Cmd) *process {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	peers.Must(t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	peers.Must(t, cmd.Start())
	p := &process{cmd, log.Name(), make(chan struct{})}
	go func() {
		cmd.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() {
		p.kill()
		if output := p.output(); t.Failed() {
			t.Logf("the end of the output of %s:\n%s", cmd.Path, output[max(0, len(output)-3000):])
		}
	})
	return p
}

func (p *process) kill() {
	p.cmd.Process.Kill()
	<-p.exited
}

func (p *process) output() string {
	output, _ := os.ReadFile(p.log)
	return string(output)
}

// startAPIServer runs kube-apiserver without controllers, and returns the path of a kubeconfig.
func startAPIServer(t testing.TB) string {
	t.Helper()
	cmd, kubeconfig := peers.KubeAPIServerCommand(t, peers.StartKvorum(t))
	server := start(t, cmd)
	peers.Eventually(t, func() string {
		if !strings.Contains(server.output(), "Serving securely") {
			return "kube-apiserver does not listen"
		}
		_, err := run(t, kubeconfig, "", "kubectl", "get", "--raw=/readyz")
		return problem(err)
	})
	return kubeconfig
}

// problem converts an error for peers.Eventually.
func problem(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// No kubelet runs the hooks' Jobs here.
const noHooks = "--no-hooks"

func TestWithAPIServer(t *testing.T) {
	kubeconfig := startAPIServer(t)
	subtest := func(name string, test func(*testing.T, namespace)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newNamespace(t, kubeconfig, name))
		})
	}
	for name, values := range variants {
		subtest(name, func(t *testing.T, n namespace) {
			manifest, err := template(t, values, "--namespace", n.name)
			peers.Must(t, err)
			n.validate(manifest)
		})
	}
	subtest("secrets", testSecretsSurvive)
	subtest("reissue", testRollbackAcrossAReissue)
	subtest("released", testUpgradeFromTheReleasedChart)
	subtest("class", testInstallationKeepsTheGlobalStorageClass)
	subtest("keys", testSecretsOfBitnamisChart)
	subtest("adoption", testAdoptionChecksTheOldRelease)
	subtest("adoption-tls", testAdoptionChecksTheCertificates)
	subtest("adoption-subchart", testDetachingASubchartDeletesNothing)
	subtest("addresses", testAddressesCannotChange)
	subtest("recovery", testValuesOfTheDisasterRecovery)
	subtest("bootstrap", testReinstallationBootstrapsOnlyWithoutVolumes)
}

// secrets returns the data of the release's Secrets by name.
func (n namespace) secrets() map[string]string {
	data := map[string]string{}
	for _, secret := range n.get("secrets", "--selector=app.kubernetes.io/name=kvorum").at("items").items() {
		data[secret.at("metadata", "name").text()] = secret.at("data").text()
	}
	return data
}

func testSecretsSurvive(t *testing.T, n namespace) {
	const auth = "--set=auth.rbac.create=true"
	peers.Must(t, n.upgrade(noHooks, auth))
	want := n.secrets()
	expectEqual(t, "number of Secrets", len(want), 6)

	peers.Must(t, n.upgrade(noHooks, replicas(5)))
	n.must("", "helm", "rollback", "kvorum", noHooks)
	n.must("", "helm", "uninstall", "kvorum", noHooks)
	peers.Must(t, n.upgrade(noHooks, auth))
	manifest, err := template(t, "", auth, noHooks, "--namespace", n.name)
	peers.Must(t, err)
	_, err = n.try(manifest, "kubectl", "apply", "--filename=-")
	expectError(t, err, "immutable")
	for name := range want {
		expectError(t, err, `Secret "`+name+`" is invalid`)
	}
	expectError(t, n.upgrade(noHooks, "--set=auth.rbac.rootPassword=other"), "user passwd root")
	const newName = "--set=auth.client.extraDnsNames={store.test}"
	expectError(t, n.upgrade(noHooks, newName), "delete the Secret")
	expectEqual(t, "Secrets", n.secrets(), want)

	n.kubectl("delete", "secret", "kvorum-server-tls")
	peers.Must(t, n.upgrade(noHooks, newName))
	got := n.secrets()
	for name := range want {
		expectEqual(t, name+" was reissued", got[name] != want[name], name == "kvorum-server-tls")
	}
}

// runBlock runs a shell block of the docs. No controller exists that could run hooks or restart pods.
func (n namespace) runBlock(block string) {
	n.t.Helper()
	const tools = `helm() { "$HELM" "$@" --namespace "$NAMESPACE" --no-hooks; }
kubectl() { [ "$1" = rollout ] || "$KUBECTL" "$@" --namespace "$NAMESPACE"; }
`
	cmd := exec.Command("bash", "-c", tools+block)
	cmd.Dir = peers.SourceRoot()
	cmd.Env = []string{"KUBECONFIG=" + n.kubeconfig, "HOME=" + n.t.TempDir(), "NAMESPACE=" + n.name,
		"HELM=" + peers.KubernetesTool(n.t, "helm"), "KUBECTL=" + peers.KubernetesTool(n.t, "kubectl")}
	_, err := output(cmd)
	peers.Must(n.t, err)
}

func testRollbackAcrossAReissue(t *testing.T, n namespace) {
	blocks := peers.CodeBlocks(t, "helm.md", "Reissue a certificate")
	reissue, rollBack := blocks[0], blocks[1]
	peers.Must(t, n.upgrade(noHooks, "--set=auth.peer.secureTransport=false,auth.rbac.create=true"))
	first := n.secrets()

	n.runBlock(reissue)
	for name, data := range n.secrets() {
		expectEqual(t, name+" was reissued", data != first[name], name == "kvorum-server-tls")
	}
	expectText(t, n.must("", "helm", "get", "notes", "kvorum"), "delete secret kvorum-server-tls\n")

	// The procedure must also work after a plain rollback has failed.
	_, err := n.try("", "helm", "rollback", "kvorum", "1", noHooks)
	expectError(t, err, `Secret "kvorum-server-tls" is invalid`)
	n.runBlock(rollBack)
	expectEqual(t, "Secrets after the rollback", n.secrets(), first)
	expectEqual(t, "immutable", n.get("secret/kvorum-server-tls").at("immutable").Value, true)

	notes, err := n.upgradeTo(chart, noHooks)
	peers.Must(t, err)
	expectEqual(t, "an upgrade reports a reissue", strings.Contains(notes, "delete secret"), false)
	expectEqual(t, "Secrets after the next upgrade", n.secrets(), first)
}

func testAddressesCannotChange(t *testing.T, n namespace) {
	peers.Must(t, n.upgrade(noHooks, plaintext))
	expectError(t, n.upgrade(noHooks, "--set=clusterDomain=other.test"), "peer URLs cannot change")
	expectError(t, n.upgrade(noHooks, "--set=fullnameOverride=other"), "an empty cluster")
}

func testReinstallationBootstrapsOnlyWithoutVolumes(t *testing.T, n namespace) {
	mayBootstrap := func() bool {
		return n.get("configmap/kvorum-members").at("data", "installation").text() !=
			n.get("configmap/kvorum-bootstrapped").at("data", "installation").text()
	}
	reinstall := func() {
		n.must("", "helm", "uninstall", "kvorum", noHooks)
		peers.Must(t, n.upgrade(noHooks, plaintext))
	}
	peers.Must(t, n.upgrade(noHooks, plaintext))
	hooks := parseObjects(t, n.must("", "helm", "get", "hooks", "kvorum"))
	n.must(hooks["ConfigMap/kvorum-bootstrapped"].text(), "kubectl", "create", "--filename=-")
	n.must(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-kvorum-2},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`,
		"kubectl", "create", "--filename=-")
	reinstall()
	expectEqual(t, "may bootstrap beside a volume", mayBootstrap(), false)

	n.kubectl("delete", "pvc/data-kvorum-2")
	peers.Must(t, n.upgrade(noHooks))
	expectEqual(t, "may bootstrap after an upgrade", mayBootstrap(), false)
	reinstall()
	expectEqual(t, "may bootstrap without volumes", mayBootstrap(), true)
}
