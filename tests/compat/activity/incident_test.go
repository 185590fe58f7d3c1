package activity

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// runUndo executes the first command that the output of `history` offers, in a shell.
func runUndo(t *testing.T, m *peers.Server, output string, environment ...string) {
	t.Helper()
	_, rest, found := strings.Cut(output, ", run:\n")
	if !found {
		t.Fatalf("there is no command in:\n%s", output)
	}
	line, _, _ := strings.Cut(rest, "\n")
	ctl := command(t, m)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", line+" --yes")
	shell.Dir = t.TempDir()
	shell.Env = append(append(ctl.Env, environment...), "PATH="+filepath.Dir(ctl.Path))
	if text, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, text)
	}
	if files := peers.MustValue(os.ReadDir(shell.Dir))(t); len(files) > 0 {
		t.Errorf("%s has created %v", line, files)
	}
}

func TestHistoryOfAPrefixByTimeAndUser(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--bcrypt-cost=4", "--audit-log="+filepath.Join(t.TempDir(), "audit.log"))
	enableAuth(t, m)
	root, alice, bob, ctx := logIn(t, m, "root"), logIn(t, m, "alice"), logIn(t, m, "bob"), t.Context()
	peers.MustValue(alice.Put(ctx, "/app/a", "v"))(t)
	lease := peers.MustValue(alice.Grant(ctx, 600))(t).ID
	peers.MustValue(alice.Put(ctx, "/app/leased", "v", clientv3.WithLease(lease)))(t)
	peers.MustValue(root.Put(ctx, "/other", "v"))(t)
	middle := time.Now().Format(time.RFC3339Nano)
	peers.MustValue(alice.Revoke(ctx, lease))(t)
	peers.MustValue(bob.Delete(ctx, "/app/", clientv3.WithPrefix()))(t)
	peers.MustValue(root.Delete(ctx, "/", clientv3.WithPrefix()))(t) // No key is left under /app/.

	const late, early = "6 delete-range bob, 5 lease-revoke alice", "3 put alice, 2 put alice"
	expectParts(t, run(t, m, 0, "history", "/app/", asRoot), "add --prefix")
	expectHistory(t, m, late+", "+early, "--prefix", "/app/", asRoot, "--since=2h")
	expectHistory(t, m, late, "--prefix", "/app/", asRoot, "--since="+middle)
	expectHistory(t, m, early, "--prefix", "/app/", asRoot, "--until="+middle)
	expectHistory(t, m, "7 delete-range root, 4 put root", "--prefix", "", asRoot, "--by-user=root")
	expectHistory(t, m, "7 delete-range root, "+late, asRoot, "--since="+middle)
	expectHistory(t, m, "6 delete-range bob", "/app/a", asRoot, "--since="+middle)
	expectHistory(t, m, "6 delete, 5 delete, 3 put, 2 put", "--prefix", "/app/", asAlice)
	expectParts(t, run(t, m, 10, "history", "--prefix", "/app/", asAlice, "--since=2h"), "WARNING: Only the root role")
	expectParts(t, run(t, m, 128, "history", "k", "--since=9"), "such as 09:00")

	output := run(t, m, 0, "history", "--prefix", "/app/", asRoot)
	expectParts(t, output, "/app/leased", "restore-keys --deleted-at 6 --user=root")
	if strings.Contains(output, password) {
		t.Errorf("the output has the password:\n%s", output)
	}
	runUndo(t, m, output, "ETCDCTL_PASSWORD="+password)
	if got := peers.MustValue(root.Get(ctx, "/", clientv3.WithPrefix()))(t).Kvs; len(got) != 1 || string(got[0].Key) != "/app/a" {
		t.Errorf("the undo has restored %v", got)
	}
}

func TestUndoRestoresExactlyTheKeysOfItsDelete(t *testing.T) {
	t.Parallel()
	audited := peers.StartKvorum(t, "--audit-log="+filepath.Join(t.TempDir(), "audit.log"))
	for _, m := range []*peers.Server{audited, peers.StartReference(t)} {
		client, ctx := m.Client(t), t.Context()
		expectKeys := func(want int64) {
			t.Helper()
			if got := peers.MustValue(client.Get(ctx, "/", clientv3.WithPrefix()))(t); got.Count != want {
				t.Fatalf("%s has %d keys, want %d", m.Name, got.Count, want)
			}
		}
		puts := []clientv3.Op{clientv3.OpPut("/a/later", "v")}
		var deletes []clientv3.Op
		for i := range 50 {
			key := fmt.Sprintf("/%c/%d", 'a'+i/25, i)
			puts, deletes = append(puts, clientv3.OpPut(key, "v")), append(deletes, clientv3.OpDelete(key))
		}
		peers.MustValue(client.Txn(ctx).Then(puts...).Commit())(t)
		peers.MustValue(client.Txn(ctx).Then(deletes...).Commit())(t)
		peers.MustValue(client.Delete(ctx, "/a/later"))(t)
		runUndo(t, m, run(t, m, 0, "history", "/", "--prefix", "--rev=3"))
		expectKeys(50)

		last := peers.MustValue(client.Delete(ctx, "/", clientv3.WithPrefix()))(t).Header.Revision
		run(t, m, 0, "restore-keys", "/a/1", "--from-revision=2", "--yes")
		expectKeys(1)
		run(t, m, 0, "restore-keys", "/a/2", "--deleted-at=3", "--yes")
		expectKeys(2)
		run(t, m, 0, "restore-keys", "/b/", "--prefix", "--deleted-at=3", "--yes")
		expectKeys(27)
		run(t, m, 0, "restore-keys", "--prefix", "/a/", "--from-revision=2", "--yes")
		expectKeys(51)
		expectParts(t, run(t, m, 1, "restore-keys", "--deleted-at=2"), "deleted none")
		expectParts(t, run(t, m, 1, "restore-keys", "--deleted-at=999"), "future revision")
		peers.MustValue(client.Compact(ctx, last))(t)
		expectParts(t, run(t, m, 1, "restore-keys", fmt.Sprint("--deleted-at=", last)), "--from-snapshot")
	}
}

func TestHistoryAfterTheRemovalOfAMember(t *testing.T) {
	t.Parallel()
	site := func(int) peers.Site {
		return peers.Site{Flags: []string{"--audit-log=" + filepath.Join(t.TempDir(), "audit.log")}}
	}
	m := peers.StartClusterAt(t, site, []peers.Program{ours, ours}, "--strict-reconfig-check=false").Members
	client, ctx := m[0].Client(t), t.Context()
	if status := peers.MustValue(client.Status(ctx, m[0].URL()))(t); status.Leader != status.Header.MemberId {
		m, client = []*peers.Server{m[1], m[0]}, m[1].Client(t)
	}
	gone := peers.MustValue(m[1].Client(t).Put(ctx, "/k", "v"))(t).Header.MemberId
	peers.MustValue(client.MemberRemove(ctx, gone))(t)
	m[1].WaitExit()
	afterwards := "--since=" + time.Now().Format(time.RFC3339Nano)
	peers.MustValue(client.Put(ctx, "/k", "v"))(t)
	expectHistory(t, m[0], "3 put, 2 put", "/", "--prefix")
	expectHistory(t, m[0], "3 put", afterwards)
	const warning = "WARNING: The audit logs of removed members"
	expectParts(t, run(t, m[0], 10, "history", "--since=1h"), warning)
	peers.MustValue(client.Compact(ctx, 3))(t)
	expectParts(t, run(t, m[0], 10, "history", "/", "--prefix"), warning)
	expectParts(t, run(t, m[0], 10, "history", "/k"), warning)
}

func TestCommandsAcceptTheHabitsOfEtcdctl(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t)
	run(t, m, 0, "usage", "/app/", "--prefix")
	run(t, m, 0, "top", "/app/", "--prefix", "--once", "--interval=100ms")
	expectParts(t, run(t, m, 1, "get", "k"), "`etcdctl get`")
	expectParts(t, run(t, m, 1, "backup", "list"), "`kvorumutl backup`")
	if output := run(t, m, 1, "history"); strings.Contains(output, "\n") {
		t.Errorf("want one line:\n%s", output)
	}
}

// They would race with gRPC's threads. The dynamic loader reports its own, which runs last.
func TestKvorumctlRunsNoExitHandlers(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl"), "version")
	cmd.Env = []string{"LD_DEBUG=files"}
	output := string(peers.MustValue(cmd.CombinedOutput())(t))
	expectParts(t, output, "kvorumctl version")
	if !strings.Contains(output, "calling init") {
		t.Skip("the program is linked statically")
	}
	if strings.Contains(output, "calling fini") {
		t.Error("the exit handlers have run")
	}
}

func TestHistoryQuotesItsUndoForAShell(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--bcrypt-cost=4")
	enableAuth(t, m) // Only the undo of a user who may not read all keys names any.
	client, ctx := logIn(t, m, "root"), t.Context()
	readWrite := clientv3.PermissionType(clientv3.PermReadWrite)
	for _, prefix := range []string{"a b'c\"\\$(>x)`>y`;*!/", "-\n\x1b'\xff7\u202e>z/"} {
		peers.MustValue(client.RoleGrantPermission(ctx, "app", prefix, clientv3.GetPrefixRangeEnd(prefix), readWrite))(t)
		peers.MustValue(client.Put(ctx, prefix+"1", "v"))(t)
		peers.MustValue(client.Put(ctx, prefix+"2", "v"))(t)
		peers.MustValue(client.Delete(ctx, prefix, clientv3.WithPrefix()))(t)
		output := run(t, m, 0, "history", asAlice, "--prefix", "--", prefix)
		expectParts(t, output, "2 keys under", "only the searched ones")
		runUndo(t, m, output, "ETCDCTL_PASSWORD="+password)
		if count := peers.MustValue(client.Get(ctx, prefix, clientv3.WithPrefix()))(t).Count; count != 2 {
			t.Errorf("%d keys are restored after:\n%s", count, output)
		}
	}
}

func TestHistoryNamesTheRecordsThatLogrotateHasTaken(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	m := peers.StartKvorum(t, "--audit-log="+path)
	client, ctx := m.Client(t), t.Context()
	for i, rotate := range []func() error{
		func() error { return os.Truncate(path, 0) },
		func() error { return os.Remove(path) },
		func() error { // The new file has the old size, so only its inode differs.
			size := peers.MustValue(os.Stat(path))(t).Size()
			if err := os.Rename(path, path+".1"); err != nil {
				return err
			}
			return os.WriteFile(path, []byte(strings.Repeat("\n", int(size))), 0o600)
		},
	} {
		key := fmt.Sprint("k", i)
		peers.MustValue(client.Put(ctx, key, "v"))(t)
		deleted := peers.MustValue(client.Delete(ctx, key))(t).Header.Revision
		last := peers.MustValue(client.Put(ctx, "other", "v"))(t).Header.Revision
		peers.MustValue(client.Compact(ctx, last))(t)
		peers.Eventually(t, func() string {
			if !strings.Contains(string(peers.MustValue(os.ReadFile(path))(t)), fmt.Sprint(`"compact_revision":`, last)) {
				return "the compaction is not recorded"
			}
			return ""
		})
		if err := rotate(); err != nil {
			t.Fatal(err)
		}
		expectParts(t, run(t, m, 10, "history", key, fmt.Sprint("--rev=", deleted)), "WARNING", "(file lost)")
	}
}

func TestHistoryOfAMemberThatLogsToStandardOutput(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--audit-log=/dev/stdout")
	peers.MustValue(m.Client(t).Put(t.Context(), "k", "v"))(t)
	expectParts(t, run(t, m, 0, "history", "k"), "standard output cannot be searched")
	expectParts(t, run(t, m, 0, "status"), "is healthy")
	m.Stop()
	if m.LoggedPart(`"keys":[{"op":"put","key":"k"}]}`) != 1 || m.LoggedPart(`"type":"stop"`) != 1 {
		t.Error("the output lacks a record")
	}
}

func TestStatusShowsAnIneffectiveSettingAndNoPassword(t *testing.T) {
	t.Parallel()
	const flag = "--prefix-quota=/a/=1MB /b/=1MB"
	m := peers.StartKvorum(t, flag, "--listen-metrics-urls=http://anna:hunter2@"+peers.FreeAddr(t))
	vars := peers.MustValue(http.Get(m.URL() + "/debug/vars"))(t).Body
	defer vars.Close()
	expectParts(t, string(peers.MustValue(io.ReadAll(vars))(t)), "--listen-metrics-urls=http://***@")
	peers.MustValue(m.Client(t).MemberAddAsLearner(t.Context(), []string{"http://anna:hunter2@" + peers.FreeAddr(t)}))(t)
	for _, format := range []string{"-w=table", "-w=json"} {
		output := run(t, m, 10, "status", format)
		expectParts(t, output, "Separate the entries with commas", "http://***@")
		if strings.Contains(output, "hunter2") {
			t.Errorf("the status has the password:\n%s", output)
		}
	}
	report, _ := exec.Command(peers.Kvorum(t), "--preflight", "--data-dir="+t.TempDir(), flag).Output()
	expectParts(t, string(report), "WARNING: --prefix-quota")
}
