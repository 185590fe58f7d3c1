// Package audit tests --audit-log on real members, through their clients and their files.
package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) { peers.RunTests(m.Run) }

// Every value and password in these tests contains secret, and no log may.
const secret = "s3cr3t"

type keyOp struct {
	Op, Key, Lease string
	KeyBase64      []byte `json:"key_base64"`
	RangeEnd       string `json:"range_end"`
}

func (o keyOp) String() string {
	return strings.TrimSuffix(o.Op+" "+o.Key+string(o.KeyBase64)+".."+o.RangeEnd, "..")
}

type record struct {
	Type, User, Certificate, Address, Method, Result, Lease, Role, Action, Reason string

	TargetUser    string `json:"target_user"`
	Revision      int64
	FirstRevision int64 `json:"first_revision"`
	LastRevision  int64 `json:"last_revision"`
	Keys          []keyOp
}

// String joins the fields that do not vary between runs.
func (r record) String() string {
	text := fmt.Sprintln(r.Type, r.User, r.Method, r.Result, r.TargetUser, r.Role, r.Action, r.Lease, r.Keys)
	return strings.TrimSuffix(strings.Join(strings.Fields(text), " "), " []")
}

func newLogPath(t *testing.T) string { return filepath.Join(t.TempDir(), "audit.log") }

// readLog returns the complete lines of the rotated files and the current file, oldest first.
func readLog(t *testing.T, path string) (records []record) {
	t.Helper()
	for _, name := range append(peers.MustValue(filepath.Glob(path+".*"))(t), path) {
		for line := range bytes.Lines(peers.MustValue(os.ReadFile(name))(t)) {
			if bytes.Contains(line, []byte(secret)) {
				t.Fatalf("the log contains a secret: %s", line)
			}
			var r record
			if json.Unmarshal(line, &r) == nil {
				records = append(records, r)
			}
		}
	}
	return records
}

func startCluster(t *testing.T, size int, flags ...string) (*peers.Cluster, []string) {
	var paths []string
	var programs []peers.Program
	for range size + 1 { // The last is for a member that joins later.
		paths = append(paths, newLogPath(t))
		programs = append(programs, peers.KvorumProgram)
	}
	site := func(i int) peers.Site {
		return peers.Site{Flags: []string{"--audit-log=" + paths[i]}, User: "root", Password: secret}
	}
	return peers.StartClusterAt(t, site, programs[:size], append(flags, "--bcrypt-cost=4")...), paths
}

// enableAuth creates root, and users who may read and write the keys under "/".
func enableAuth(t *testing.T, client *clientv3.Client, users ...string) {
	t.Helper()
	ctx := peers.WithTimeout(t)
	peers.MustValue(client.RoleAdd(ctx, "writer"))(t)
	peers.MustValue(client.RoleGrantPermission(ctx, "writer", "/", "0", clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	for _, user := range users {
		peers.MustValue(client.UserAdd(ctx, user, secret))(t)
		peers.MustValue(client.UserGrantRole(ctx, user, "writer"))(t)
	}
	peers.MustValue(client.UserAdd(ctx, "root", secret))(t)
	peers.MustValue(client.UserGrantRole(ctx, "root", "root"))(t)
	peers.MustValue(client.AuthEnable(ctx))(t)
}

func login(t *testing.T, m *peers.Server, user string) *clientv3.Client {
	t.Helper()
	client := peers.MustValue(clientv3.New(clientv3.Config{
		Endpoints: []string{m.URL()}, Username: user, Password: secret, Logger: zap.NewNop(),
	}))(t)
	t.Cleanup(func() { client.Close() })
	return client
}

type object = map[string]any

// post sends a request to the JSON gateway, with forged address headers, and returns the response.
func post(t *testing.T, client *http.Client, url, token string, body object) string {
	t.Helper()
	encoded := bytes.NewReader(peers.MustValue(json.Marshal(body))(t))
	request := peers.MustValue(http.NewRequestWithContext(peers.WithTimeout(t), "POST", url, encoded))(t)
	request.Header.Set("X-Forwarded-For", "forged")
	request.Header.Set("Grpc-Metadata-X-Forwarded-For", "forged")
	if token != "" {
		request.Header.Set("Authorization", token)
	}
	response := peers.MustValue(client.Do(request))(t)
	defer response.Body.Close()
	return string(peers.MustValue(io.ReadAll(response.Body))(t))
}

func expectPart(t *testing.T, got any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), part) {
		t.Errorf("want %q in %v", part, got)
	}
}

// follow returns a function that requires exactly these records after those of its last call.
func follow(t *testing.T, path string) func(want ...string) []record {
	seen := 0
	return func(want ...string) (fresh []record) {
		t.Helper()
		peers.Eventually(t, func() string {
			if fresh = readLog(t, path)[seen:]; len(fresh) < len(want) {
				return fmt.Sprintf("got %q, want %q", fresh, want)
			}
			return ""
		})
		fresh = fresh[:len(want)]
		if fmt.Sprintf("%q", fresh) != fmt.Sprintf("%q", want) {
			t.Fatalf("got %q, want %q", fresh, want)
		}
		seen += len(want)
		return fresh
	}
}
