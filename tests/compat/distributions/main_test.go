// Package distributions checks the routes of docs/distributions.md. It runs envtest for real. For the
// other projects, it replays the settings and requests in their source, on kvorum and on etcd.
package distributions

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"sigs.k8s.io/yaml"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/peers"
)

const page = "distributions.md"

func TestMain(m *testing.M) {
	os.Exit(volumes.Run(filepath.Join(peers.SourceRoot(), "build", "volumes"), func() int {
		peers.RunTests(m.Run) // It exits.
		return 0
	}))
}

// onBoth runs a replay on etcd, which is the control, and on kvorum.
func onBoth(t *testing.T, replay func(t *testing.T, m *member)) {
	for name, binary := range map[string]string{"etcd": peers.Tool(t, "etcd"), "kvorum": peers.Kvorum(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			replay(t, newMember(t, binary, peers.NewAuthority(t), "m1"))
		})
	}
}

// readSettings parses a YAML block of the page into `settings`.
func readSettings(t *testing.T, heading string, block int, settings any) {
	t.Helper()
	peers.Must(t, yaml.Unmarshal([]byte(peers.CodeBlocks(t, page, heading)[block]), settings))
}

// member is a server that gets only a distribution's settings. A peers.Server would add its own flags.
type member struct {
	t                                    *testing.T
	binary, name, dataDir                string
	clientURL, peerURL, httpURL, metrics string
	authority                            *peers.Authority
	command                              *exec.Cmd
}

func newMember(t *testing.T, binary string, authority *peers.Authority, name string) *member {
	return &member{
		t: t, binary: binary, name: name, dataDir: t.TempDir(), authority: authority,
		clientURL: "https://" + peers.FreeAddr(t), peerURL: "https://" + peers.FreeAddr(t),
		httpURL: "https://" + peers.FreeAddr(t), metrics: "http://" + peers.FreeAddr(t),
	}
}

// isKvorum returns whether the member accepts the page's settings, which etcd lacks.
func (m *member) isKvorum() bool {
	return m.binary == peers.Kvorum(m.t) && !peers.OriginalUnderTest(m.t)
}

// expand replaces the variables in a template of settings with the member's paths and URLs.
func (m *member) expand(template string) string {
	values := map[string]string{
		"name": m.name, "data": m.dataDir, "certs": m.authority.Path("members/" + m.name),
		"client": m.clientURL, "peer": m.peerURL, "http": m.httpURL, "metrics": m.metrics,
	}
	return os.Expand(template, func(name string) string { return values[name] })
}

// start runs the server with exactly this environment, and waits until it serves serializable reads.
func (m *member) start(environment []string, flags ...string) *clientv3.Client {
	t := m.t
	t.Helper()
	log := peers.MustValue(os.Create(filepath.Join(t.TempDir(), "log")))(t)
	defer log.Close()
	m.command = exec.Command(m.binary, flags...)
	m.command.Env = append([]string{}, environment...)
	m.command.Stdout, m.command.Stderr = log, log
	m.command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	peers.Must(t, m.command.Start())
	t.Cleanup(func() {
		m.stop(syscall.SIGKILL)
		if text, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("the log of %s ends with:\n%s", m.name, text[max(0, len(text)-4096):])
		}
	})
	client := m.connect("root")
	eventually(t, func(ctx context.Context) error {
		_, err := client.Get(ctx, "health", clientv3.WithSerializable())
		return err
	})
	return client
}

// stop signals the server if it is running, and waits for its exit.
func (m *member) stop(signal syscall.Signal) {
	if m.command.ProcessState == nil {
		m.command.Process.Signal(signal)
		m.command.Wait()
	}
}

// connect returns a client that presents the certificate of `user`.
func (m *member) connect(user string) *clientv3.Client {
	client := peers.MustValue(clientv3.New(clientv3.Config{
		Endpoints: []string{m.clientURL}, TLS: m.authority.Client(user)(), Logger: zap.NewNop(),
	}))(m.t)
	m.t.Cleanup(func() { client.Close() })
	return client
}

// eventually repeats a request until it succeeds.
func eventually(t *testing.T, request func(context.Context) error) {
	t.Helper()
	peers.Eventually(t, func() string {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := request(ctx); err != nil {
			return err.Error()
		}
		return ""
	})
}

// put writes a key whose value is "kept".
func put(t *testing.T, client *clientv3.Client, key string) {
	t.Helper()
	peers.MustValue(client.Put(peers.WithTimeout(t), key, "kept"))(t)
}

// expectKept checks that a key has the value that put wrote.
func expectKept(t *testing.T, client *clientv3.Client, key string) {
	t.Helper()
	kvs := peers.MustValue(client.Get(peers.WithTimeout(t), key))(t).Kvs
	if len(kvs) != 1 || string(kvs[0].Value) != "kept" {
		t.Fatalf("reading %s returned %v", key, kvs)
	}
}

// run returns a command's standard output, and fails the test if the command fails.
func run(t *testing.T, command *exec.Cmd) string {
	t.Helper()
	output, err := command.Output()
	if exit, ok := err.(*exec.ExitError); ok {
		t.Fatalf("%v: %v\n%s%s", command.Args, err, output, exit.Stderr)
	}
	peers.Must(t, err)
	return string(output)
}
