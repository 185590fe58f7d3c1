// Package usage tests `kvorumctl usage`, `kvorumutl usage` and --prefix-quota against real members.
package usage

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) { peers.RunTests(m.Run) }

var threeMembers = []peers.Program{peers.KvorumProgram, peers.KvorumProgram, peers.KvorumProgram}

// recordOverhead is the size of a record beyond its encoded KeyValue, as docs/space.md states it.
const recordOverhead = 33

type count struct{ Keys, LiveBytes int64 }

type prefixUsage struct {
	count
	Prefix                  []byte
	HistoryBytes, Revisions int64
	Children                []prefixUsage
}

type keyUsage struct {
	KeyText                            string
	LiveBytes, HistoryBytes, Revisions int64
}

type quotaUsage struct {
	PrefixText            string
	LimitBytes, UsedBytes int64
}

type report struct {
	Revision, CompactRevision, DBSizeInUse, OtherBytes int64
	Total                                              prefixUsage
	LargestKeys, MostRevisedKeys                       []keyUsage
	Quotas                                             []quotaUsage
}

func value(bytes int) string { return strings.Repeat("v", bytes) }

// usageCommand returns `kvorumctl usage` for a member.
func usageCommand(t *testing.T, m *peers.Server, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl"),
		"usage", "--endpoints="+m.URL(), "--dial-timeout=20s", "--command-timeout=60s")
	cmd.Args, cmd.Env = append(cmd.Args, args...), []string{}
	return cmd
}

func reportOf(t *testing.T, cmd *exec.Cmd) (r report) {
	t.Helper()
	cmd.Args = append(cmd.Args, "-w", "json")
	if out, err := cmd.CombinedOutput(); err != nil || json.Unmarshal(out, &r) != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return r
}

func measure(t *testing.T, m *peers.Server, args ...string) report {
	t.Helper()
	return reportOf(t, usageCommand(t, m, args...))
}

// measureSnapshot saves a snapshot of a member, and runs `kvorumutl usage` on it.
func measureSnapshot(t *testing.T, m *peers.Server, args ...string) report {
	t.Helper()
	file := filepath.Join(t.TempDir(), "snapshot.db")
	peers.MustValue(exec.Command(peers.Tool(t, "etcdctl"), "--endpoints="+m.URL(), "snapshot", "save", file).Output())(t)
	return reportOf(t, exec.Command(peers.Kvorumutl(t), append([]string{"usage", file}, args...)...))
}

func expectFailure(t *testing.T, cmd *exec.Cmd, code int, part string) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), part) {
		t.Errorf("%v: want exit code %d and %q, got %v: %s", cmd, code, part, err, out)
	}
}

// expectEqualToRangeRead compares a report of depth 1 with a count of the keys at its revision.
func expectEqualToRangeRead(t *testing.T, client *clientv3.Client, r report) {
	t.Helper()
	prefix := string(r.Total.Prefix)
	want := map[string]count{prefix: {}}
	read := peers.MustValue(client.Get(peers.WithTimeout(t), prefix, clientv3.WithPrefix(), clientv3.WithRev(r.Revision)))(t)
	for _, kv := range read.Kvs {
		groups := []string{prefix}
		if child, _, found := strings.Cut(string(kv.Key[len(prefix):]), "/"); found {
			groups = append(groups, prefix+child+"/")
		}
		for _, group := range groups {
			want[group] = count{want[group].Keys + 1, want[group].LiveBytes + int64(proto.Size(kv)) + recordOverhead}
		}
	}
	got := map[string]count{prefix: r.Total.count}
	for _, child := range r.Total.Children {
		if child.count != (count{}) {
			got[string(child.Prefix)] = child.count
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("at revision %d, usage reports\n%v\nbut a range read gives\n%v", r.Revision, got, want)
	}
}

// fetch returns the status code and the body of an HTTP response, as in "200 {}".
func fetch(t *testing.T, method, url, body string) string {
	t.Helper()
	request := peers.MustValue(http.NewRequestWithContext(peers.WithTimeout(t), method, url, strings.NewReader(body)))(t)
	response := peers.MustValue(http.DefaultClient.Do(request))(t)
	defer response.Body.Close()
	return strconv.Itoa(response.StatusCode) + " " + string(peers.MustValue(io.ReadAll(response.Body))(t))
}

func expectContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %s in %s", part, text)
		}
	}
}

func followerOf(t *testing.T, seats []peers.Seat) (follower, leader peers.Seat) {
	t.Helper()
	if leader = peers.LeaderAmong(t, seats); leader == seats[0] {
		return seats[1], leader
	}
	return seats[0], leader
}
