// Package activity tests `kvorumctl top`, its RPC and `kvorumctl history` against real members.
package activity

import (
	"bytes"
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) { peers.RunTests(m.Run) }

const (
	ours     = peers.KvorumProgram
	password = "secret"
	asRoot   = "--user=root:" + password
	asAlice  = "--user=alice:" + password
)

// command returns a kvorumctl command for one endpoint, with timeouts that suit a loaded host.
func command(t *testing.T, m *peers.Server, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl"), args...)
	cmd.Env = []string{
		"ETCDCTL_ENDPOINTS=" + m.URL(), "ETCDCTL_DIAL_TIMEOUT=20s", "ETCDCTL_COMMAND_TIMEOUT=20s",
	}
	return cmd
}

// run requires the exit code `code`, and returns stdout and stderr together.
func run(t *testing.T, m *peers.Server, code int, args ...string) string {
	t.Helper()
	cmd := command(t, m, args...)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		t.Fatalf("kvorumctl %q: %v, want exit code %d\n%s", args, err, code, output)
	}
	return string(bytes.TrimSpace(output))
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return value
}

func expectParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

// enableAuth creates root, and the users alice and bob, who may read and write under /app/.
func enableAuth(t *testing.T, m *peers.Server) {
	t.Helper()
	client, ctx := m.Client(t), peers.WithTimeout(t)
	peers.MustValue(client.RoleAdd(ctx, "root"))(t)
	peers.MustValue(client.RoleAdd(ctx, "app"))(t)
	readWrite := clientv3.PermissionType(clientv3.PermReadWrite)
	peers.MustValue(client.RoleGrantPermission(ctx, "app", "/app/", "/app0", readWrite))(t)
	for user, role := range map[string]string{"root": "root", "alice": "app", "bob": "app"} {
		peers.MustValue(client.UserAdd(ctx, user, password))(t)
		peers.MustValue(client.UserGrantRole(ctx, user, role))(t)
	}
	peers.MustValue(client.AuthEnable(ctx))(t)
}

func logIn(t *testing.T, m *peers.Server, user string) *clientv3.Client {
	t.Helper()
	client := peers.MustValue(clientv3.New(clientv3.Config{
		Endpoints: []string{m.URL()}, Username: user, Password: password, TLS: m.ClientTLS(),
		DialTimeout: peers.CallTimeout, Logger: zap.NewNop(),
	}))(t)
	t.Cleanup(func() { client.Close() })
	return client
}
