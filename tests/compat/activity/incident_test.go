package activity

import (
	"context"
	"fmt"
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
	if files := check(os.ReadDir(shell.Dir))(t); len(files) > 0 {
		t.Errorf("%s has created %v", line, files)
	}
}

func TestHistoryOfAPrefixByTimeAndUser(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--bcrypt-cost=4", "--audit-log="+filepath.Join(t.TempDir(), "audit.log"))
	enableAuth(t, m)
	root, alice, bob, ctx := logIn(t, m, "root"), logIn(t, m, "alice"), logIn(t, m, "bob"), t.Context()
	check(alice.Put(ctx, "/app/a", "v"))(t)
	lease := check(alice.Grant(ctx, 600))(t).ID
	check(alice.Put(ctx, "/app/leased", "v", clientv3.WithLease(lease)))(t)
	check(root.Put(ctx, "/other", "v"))(t)
	middle := time.Now().Format(time.RFC3339Nano)
	check(alice.Revoke(ctx, lease))(t)
	check(bob.Delete(ctx, "/app/", clientv3.WithPrefix()))(t)
	check(root.Delete(ctx, "/", clientv3.WithPrefix()))(t) // No key is left under /app/.

	const late, early = "6 delete-range bob, 5 lease-revoke alice", "3 put alice, 2 put alice"
	expectParts(t, run(t, m, 0, "history", "/app/", asRoot), "add --prefix")
	expectHistory(t, m, late+", "+early, "--prefix", "/app/", asRoot, "--since=2h")
	expectHistory(t, m, late, "--prefix", "/app/", asRoot, "--since="+middle)
	expectHistory(t, m, early, "--prefix", "/app/", asRoot, "--until="+middle)
	expectHistory(t, m, "7 delete-range root, 4 put root", "--prefix", "", asRoot, "--by-user=root")
	expectHistory(t, m, "6 delete-range bob", "/app/a", asRoot, "--since="+middle)
	expectHistory(t, m, "6 delete, 5 delete, 3 put, 2 put", "--prefix", "/app/", asAlice)
	expectParts(t, run(t, m, 10, "history", "--prefix", "/app/", asAlice, "--since=2h"), "WARNING: Only the root role")
	expectParts(t, run(t, m, 128, "history", "k", "--since=9"), "such as 09:00")

	output := run(t, m, 0, "history", "--prefix", "/app/", asRoot)
	expectParts(t, output, "/app/leased", "restore-keys --prefix /app/ --from-revision 5 --user=root")
	if strings.Contains(output, password) {
		t.Errorf("the output has the password:\n%s", output)
	}
	runUndo(t, m, output, "ETCDCTL_PASSWORD="+password)
	if got := check(root.Get(ctx, "/", clientv3.WithPrefix()))(t).Kvs; len(got) != 1 || string(got[0].Key) != "/app/a" {
		t.Errorf("the undo has restored %v", got)
	}
}

func TestHistoryQuotesItsUndoForAShell(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t)
	client, ctx := m.Client(t), t.Context()
	for _, prefix := range []string{"a b'c\"\\$(>x)`>y`;*!/", "-\n\x1b'\xff7\u202e>z/"} {
		check(client.Put(ctx, prefix+"1", "v"))(t)
		check(client.Put(ctx, prefix+"2", "v"))(t)
		check(client.Delete(ctx, prefix, clientv3.WithPrefix()))(t)
		output := run(t, m, 0, "history", "--prefix", "--", prefix)
		expectParts(t, output, "2 keys under")
		runUndo(t, m, output)
		if count := check(client.Get(ctx, prefix, clientv3.WithPrefix()))(t).Count; count != 2 {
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
			size := check(os.Stat(path))(t).Size()
			if err := os.Rename(path, path+".1"); err != nil {
				return err
			}
			return os.WriteFile(path, []byte(strings.Repeat("\n", int(size))), 0o600)
		},
	} {
		key := fmt.Sprint("k", i)
		check(client.Put(ctx, key, "v"))(t)
		deleted := check(client.Delete(ctx, key))(t).Header.Revision
		last := check(client.Put(ctx, "other", "v"))(t).Header.Revision
		check(client.Compact(ctx, last))(t)
		peers.Eventually(t, func() string {
			if !strings.Contains(string(check(os.ReadFile(path))(t)), fmt.Sprint(`"compact_revision":`, last)) {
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
	check(m.Client(t).Put(t.Context(), "k", "v"))(t)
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
	m := peers.StartKvorum(t, flag)
	check(m.Client(t).MemberAddAsLearner(t.Context(), []string{"http://anna:hunter2@" + peers.FreeAddr(t)}))(t)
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
