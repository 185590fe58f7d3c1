package runbooks

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

func TestRestoreFromTheTimersArchive(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	shared := m.Run(0, `echo -n "$PWD/backups"`)
	m.Run(1, "BACKUP_DIR="+shared+" kvorum-backup; etcdctl put lost 1")
	archive := m.Run(0, "echo -n "+shared+"/kvorum-*.tar.gz")
	steps := peers.CodeBlocks(t, "restore.md", "On existing hosts")
	for n := 1; n <= 3; n++ {
		m.MustPaste(n, steps[0])
	}
	m.Run(3, "rm -r /var/lib/kvorum") // A new host, on which the service has never run.

	// There is no backup.db. The data must stay in place, and no empty member may start.
	for _, n := range []int{1, 3} {
		for _, step := range steps[1:] {
			if out, ok := m.Paste(n, on(n, step)); ok {
				t.Fatalf("succeeded without a backup:\n%s\n%s", step, out)
			}
		}
	}
	m.Run(1, "test -d /var/lib/kvorum/data/member/wal")

	for n := 1; n <= 3; n++ {
		m.MustPaste(n, strings.Replace(on(n, steps[1]), "backup.db", archive, 1))
		m.MustPaste(n, steps[2])
	}
	m.Each(healthy)
	expectMembers(t, m, 3, "m1", "m2", "m3")
	if lost := m.Run(1, "etcdctl get lost"); lost != "" {
		t.Errorf("the cluster still has a write from after the backup: %s", lost)
	}
	m.Run(1, `etcdctl get lost -w json | grep -E '"revision":1[0-9]{9},'`)
}

// This test enables the continuous backup, undoes a delete, and recovers from the loss of all hosts.
func TestDisasterRecovery(t *testing.T) {
	t.Parallel()
	target, err := os.MkdirTemp("", "backup-") // The user kvorum cannot enter t.TempDir().
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(target) })
	m := startThree(t, 3)
	m.Run(1, "chown kvorum: "+target)
	set := func(block, variable, value string) string {
		return regexp.MustCompile(`\b`+variable+`=\S+`).ReplaceAllLiteralString(block, variable+"="+value)
	}
	url := "file://" + target
	operator := m.Run(0, `echo -n "$PWD"`)
	eventually := func(script string) {
		t.Helper()
		peers.Eventually(t, func() string {
			if out, err := m.Try(1, "url="+url+"\n"+script); err != nil {
				return script + "\n" + out
			}
			return ""
		})
	}
	awaitRevision := func(revision string) {
		t.Helper()
		eventually(`kvorumutl backup list "$url" | grep ' to ` + revision + `,'`)
	}

	enable := peers.CodeBlocks(t, "backup.md", "Enable the continuous backup")
	m.MustPaste(0, "cat >credentials <<END\n"+enable[0]+"END\n"+enable[1])
	if _, ok := m.Paste(0, enable[1]); ok {
		t.Fatal("repeating the step has replaced the key")
	}
	for n := 1; n <= 3; n++ {
		m.Run(n, "cp "+operator+"/{credentials,keys} .")
		m.MustPaste(n, set(enable[2], "url", url))
	}
	if out, ok := rollingRestart(t, m); !ok {
		t.Fatalf("the rolling restart failed:\n%s", out)
	}
	eventually(enable[3])

	m.Run(1, "etcdctl put /app/config 1")
	awaitRevision("3")
	before := m.Run(1, `echo -n "$(date -u +%FT%T.%NZ)"; etcdctl del /app/config >/dev/null`)
	awaitRevision("4")
	undo := strings.NewReplacer("--output", "--key-file keys --output", "--prefix", "--yes --prefix").Replace(
		peers.CodeBlocks(t, "restore-keys.md", "From the continuous backup")[0])
	m.MustPaste(1, set(set(undo, "url", url), "time", before))
	awaitRevision("5")

	m.Each(kill + "systemctl stop kvorum; rm -r /var/lib/kvorum /etc/kvorum ./*; : >/etc/default/kvorum")
	list := set(peers.CodeBlocks(t, "restore.md", "Choose the point to restore")[0], "url", url)
	timeline := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(m.MustPaste(0, list))
	m.MustPaste(0, list+set(peers.CodeBlocks(t, "restore.md", "Create the snapshot")[0], "timeline", timeline))
	steps := peers.CodeBlocks(t, "restore.md", "On new hosts")
	if _, ok := m.Paste(1, steps[1]); ok {
		t.Fatal("a member has started without the restored data")
	}
	for n := 1; n <= 3; n++ {
		m.Run(n, "cp "+operator+"/{backup.db,credentials,keys} .")
		m.MustPaste(n, set(on(n, steps[0]), "url", url))
		m.MustPaste(n, steps[1])
	}
	eventually(strings.TrimSpace(steps[2]) + " | grep '^Backup: .* revision 1000000005 of timeline' | grep -v " + timeline)
	expectMembers(t, m, 3, "m1", "m2", "m3")
	m.Run(2, "etcdctl get /app/config --print-value-only | grep -x 1")
}

func TestBackupDuringANospaceAlarm(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 1)
	m.Run(1, `echo ETCD_QUOTA_BACKEND_BYTES=262144 >>/etc/default/kvorum
		systemctl start kvorum
		etcdctl put kept 1
		while head -c 100000 /dev/zero | etcdctl put big; do :; done
		etcdctl alarm list | grep NOSPACE`)
	out := m.Run(1, "BACKUP_DIR=backups kvorum-backup")
	if !strings.Contains(out, "NOSPACE") || !strings.Contains(out, "saved /var/lib/here/backups/kvorum-") {
		t.Errorf("expected a warning and a backup:\n%s", out)
	}
}
