package kvorumctl

// These tests cause the errors of both tools that advise a command, and run that command.

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"kvorum/tests/compat/peers"
)

// refusalOf runs a command that must fail, and returns its error.
func refusalOf(t *testing.T, program string, args ...string) string {
	t.Helper()
	got := run(t, program, nil, "", args...)
	if got.code == 0 {
		t.Fatalf("%q has succeeded: %+v", args, got)
	}
	return got.stderr
}

func expectSuccess(t *testing.T, program string, args ...string) {
	t.Helper()
	if got := run(t, program, nil, "", args...); got.code != 0 {
		t.Fatalf("%q: %+v", args, got)
	}
}

func TestRemediesForAnEtcdMember(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{etcd, ours}).Members
	entry := endpoints(m[0])
	peers.MustValue(m[0].Client(t).Put(peers.WithTimeout(t), "/kept", "1"))(t)
	locked := refusalOf(t, peers.Kvorumutl(t), "usage", "--timeout=100ms", m[0].DataDir+"/member/snap/db")
	file := saveQuotedSnapshot(t, locked, "etcdctl", m[0])
	refusal := refusalOf(t, kvorumctlPath(t), "usage", entry)
	expectPart(t, runQuoted(t, refusal, "kvorumutl usage", placeholders{"FILE": file}), "/kept")

	refusal = refusalOf(t, kvorumctlPath(t), "drain", "m2", entry)
	repeatQuoted(t, refusal, "etcdctl member remove", placeholders{"ID": hexID(t, m[1])}, entry)
	awaitCure(t, "even-voters", m[0])
}

func TestRemediesForACompactedDelete(t *testing.T) {
	t.Parallel()
	r := newRestoreTarget(t, ours)
	entry := endpoints(r.server)
	put := r.put("k", "v")
	snapshot := r.saveSnapshot()
	deleted := r.delete("k")
	refusal := r.run(fmt.Sprint("--deleted-at=", put), "k").stderr
	expectPart(t, runQuoted(t, refusal, "kvorumctl history", nil, "k", entry), fmt.Sprint("--deleted-at ", deleted))

	peers.MustValue(r.client.Compact(peers.WithTimeout(t), deleted))(t)
	notice := run(t, kvorumctlPath(t), nil, "", "history", "k", entry).stdout
	dir := t.TempDir()
	archive := filepath.Join(dir, "backup.tar.gz")
	peers.MustValue(run(t, "tar", []string{"PATH=" + os.Getenv("PATH")}, "", "-czf", archive, "-C",
		filepath.Dir(snapshot), "backup.db"), nil)(t)
	restore := func(file string) result {
		return tryQuoted(t, notice, "kvorumctl restore-keys", placeholders{"FILE": file, "KEY": "k"}, "--yes", entry)
	}
	runQuoted(t, restore(archive).stderr, "tar", placeholders{"FILE": archive}, "-C", dir)
	restore(filepath.Join(dir, "backup.db"))
	r.expectData(map[string]string{"k": "v"})
}

func TestRemediesForAStoppedMember(t *testing.T) {
	t.Parallel()
	utl, m := peers.Kvorumutl(t), startWithKey(t, 1).Members[0]
	m.Stop()
	expectKept(t, saveQuotedSnapshot(t, refusalOf(t, utl, "usage", m.DataDir), "kvorumutl", m))

	migrate := words("migrate --target-version=3.6 --data-dir=" + m.DataDir)
	m.AddFlags(regexp.MustCompile(`start kvorum on this directory with (--[-\w]+)`).
		FindStringSubmatch(refusalOf(t, utl, migrate...))[1])
	m.Start()
	m.Stop()
	expectSuccess(t, utl, migrate...)
}

func TestACrashedSurvivorNeedsNoRemedy(t *testing.T) {
	t.Parallel()
	utl, members := peers.Kvorumutl(t), startWithKey(t, 2).Members
	m, file := members[0], filepath.Join(t.TempDir(), "saved.db")
	// This entry carries the commit index of the first key into the WAL.
	peers.MustValue(m.Client(t).Put(peers.WithTimeout(t), "later", "1"))(t)
	m.Kill()
	members[1].Kill()
	expectSuccess(t, utl, "snapshot", "save", file, "--data-dir", m.DataDir)
	expectKept(t, file)
}

func TestRemediesForATornManifest(t *testing.T) {
	t.Parallel()
	utl, m := peers.Kvorumutl(t), startWithKey(t, 1).Members[0]
	m.Stop()
	manifest := peers.MustValue(filepath.Glob(m.DataDir + "/member/store-*/MANIFEST-*"))(t)[0]
	// The header of a record of 1,024 bytes was written, but its contents were not.
	torn := slices.Concat(peers.MustValue(os.ReadFile(manifest))(t), []byte("crc!\x00\x04\x01"), make([]byte, 1024))
	peers.Must(t, os.WriteFile(manifest, torn, 0o600))
	refusal := refusalOf(t, utl, "defrag", "--data-dir", m.DataDir)
	runQuoted(t, refusal, "kvorumutl check", nil, m.DataDir)

	expectPart(t, refusal, "Start kvorum on this directory and stop it")
	m.Start()
	m.Stop()
	expectSuccess(t, utl, "defrag", "--data-dir", m.DataDir)
}

func TestRemediesForADirectoryThatEtcdHasUsed(t *testing.T) {
	t.Parallel()
	utl, m := peers.Kvorumutl(t), startWithKey(t, 1, "--snap-db-on-stop").Members[0]
	m.Stop()
	reference := peers.StartReference(t, "--name=m1", "--data-dir="+m.DataDir)
	peers.MustValue(reference.Client(t).Put(peers.WithTimeout(t), "later", "1"))(t)
	reference.Stop()
	save := []string{"snapshot", "save", filepath.Join(t.TempDir(), "saved.db"), "--data-dir", m.DataDir}
	refusal := refusalOf(t, utl, save...)
	expectSuccess(t, utl, "snapshot", "restore", m.DataDir+"/member/snap/db", "--data-dir", t.TempDir()+"/data",
		regexp.MustCompile(`restore it with (\S+)`).FindStringSubmatch(refusal)[1])

	expectPart(t, refusal, "start kvorum there, and stop it")
	m.Start()
	m.Stop()
	expectSuccess(t, utl, save...)
}

func TestRemedyForTheWrongTool(t *testing.T) {
	t.Parallel()
	m := startWithKey(t, 1).Members[0]
	refusal := refusalOf(t, kvorumctlPath(t), "get", "/kept")
	expectPart(t, runQuoted(t, refusal, "etcdctl get", nil, "/kept", endpoints(m)), "/kept")
}
