package runbooks

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

var timelineName = regexp.MustCompile(`\d{8}T\d{6}Z-\w+`)

const listKeys = `etcdctl get '' --prefix --keys-only | xargs echo keys:`

// awaitBackedUp waits until the backup has the current revision, and returns its timeline and the time.
func (s *operatorShell) awaitBackedUp() (timeline, now string) {
	s.t.Helper()
	const current = `revision=$(etcdctl get greeting -w fields | awk '/^"Revision"/ {print $3}') &&
		kvorumctl status | grep "^Backup: .* revision $revision of timeline"`
	peers.Eventually(s.t, func() string {
		out, ok := s.paste(current, timelineName.String())
		if timeline = timelineName.FindString(out); !ok {
			return "the backup lacks the current revision:\n" + out
		}
		return ""
	})
	return timeline, s.m.Run(workstation, `echo -n "$(date -u +%FT%T.%NZ)"`)
}

// expectRestored requires three voters with exactly these keys, a bumped revision and a new timeline.
func (s *operatorShell) expectRestored(keys, oldTimeline string) (timeline string) {
	s.t.Helper()
	s.await(`. cluster/admin.env && etcdctl endpoint health --cluster && etcdctl member list | grep -c ', started, .*, false$'`,
		`(?m)^3\nblock exited with 0\.`)
	s.repeat(s.block("restore.md", "After the restore", 1), `Backup: .* revision [1-9]\d{9} of`)
	s.expect(listKeys, "keys: "+keys+"\n")
	if timeline, _ = s.awaitBackedUp(); timeline == oldTimeline {
		s.t.Fatalf("the restored cluster continues the timeline %s", timeline)
	}
	return timeline
}

func TestBackUpAndReturnToAnEarlierPoint(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	shell.follow(shell.block("backup.md", "Restore drill", 1), "")
	m.Run(1, "echo BACKUP_DIR=/srv/backups >>/etc/default/kvorum-backup")
	for range 2 {
		shell.follow(shell.block("backup.md", "Schedule snapshots", 1), "saved /srv/backups/kvorum-")
	}
	shell.run(`ssh 10.0.0.1 'cat $(ls /srv/backups/*.tar.gz | tail -n 1)' >archive.tar.gz`)

	keys := shell.block("backup.md", "Encryption", 1)
	m.Run(2, "rm /etc/kvorum/backup-keys")
	shell.follow(keys, "Replaced in /etc/kvorum: backup-keys")
	shell.follow(keys.with("options", "--new-backup-key"), `(?s)(backup-keys\n.*needs no restart.*){3}`)

	// The keys are deleted twice, and return from a revision and from the backup.
	const confirmation = `\[y/N\]`
	shell.run("etcdctl put /app/config 1")
	shell.follow(shell.block("backup.md", "Snapshots", 1), "TOTAL KEYS")
	shell.run("etcdctl put /app/routes 1")
	shell.run("etcdctl del --prefix /app/")
	shell.follow(shell.block("restore-keys.md", "From a revision", 1), "--deleted-at 5")
	shell.follow(shell.block("restore-keys.md", "From a revision", 2).with("revision", "5").answering(confirmation, "y"), "2 created")
	first, before := shell.awaitBackedUp()
	shell.run("etcdctl del --prefix /app/")
	shell.awaitBackedUp()
	for range 2 {
		shell.follow(shell.block("restore-keys.md", "From the continuous backup", 1).with("time", before), "to revision 7 ")
	}
	shell.follow(shell.block("restore-keys.md", "From a snapshot", 1).answering(confirmation, "y"), "2 created")

	// Without a snapshot, the cluster keeps running.
	restore := shell.block("restore.md", "On existing hosts", 1)
	shell.refused(restore, "backup.db")
	shell.run("etcdctl put lost 1")
	shell.awaitBackedUp()

	create := shell.block("restore.md", "Get a snapshot from the continuous backup", 1)
	shell.refused(create, "is not restorable")
	shell.follow(create.with("options", "--to-time "+before), "to revision 7 ")
	shell.refused(create.with("options", ""), "already exists")
	shell.run("head -c -32 backup.db >truncated.db")
	shell.refused(restore.with("file", "truncated.db"), "snapshot missing hash")
	shell.run("etcdctl endpoint health")
	// This volume cannot be renamed.
	m.Run(3, "mount --bind /var/lib/kvorum/data /var/lib/kvorum/data; mkdir /var/lib/kvorum/data/lost+found")
	shell.follow(restore, `(?s)(Restored restore.db.*){3}`)
	timeline := shell.expectRestored("/app/config /app/routes greeting", first)
	for n := 1; n <= 3; n++ {
		m.Run(n, "ls /var/lib/kvorum/before-*/{member/STORE,audit.log}; test ! -e restore.db")
	}
	shell.run("rm backup.db")
	shell.refused(create.with("options", ""), "the backup has several timelines, so --timeline is required")
	shell.follow(shell.block("restore.md", "List the timelines", 1), "(?s)"+first+".*"+timeline)

	// The second run uses the same file, and so repeats the cluster ID.
	for range 2 {
		shell.follow(restore.with("file", "archive.tar.gz"), `(?s)(Restored restore.db.*){3}`)
		timeline = shell.expectRestored("greeting", timeline)
	}
}

// eraseHosts leaves the hosts as a new operating system would.
func eraseHosts(m *machines.Machines, hosts ...int) {
	for _, n := range hosts {
		m.Run(n, `kill -9 "$(cat /var/lib/kvorum.pid)"
			rm -r /var/lib/kvorum* /etc/kvorum /etc/default/kvorum* /etc/systemd/system/kvorum* /usr/local/* ./*`)
	}
}

func TestRestoreOnOtherHosts(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 8)
	first, before := shell.awaitBackedUp()
	shell.run("etcdctl put later 1")
	shell.awaitBackedUp()

	shell.follow(shell.block("restore.md", "Restore into a second cluster", 1).with("time", before), "Started r3")
	shell.await("(. second/admin.env && "+listKeys+")", "keys: greeting\n")
	shell.expect(listKeys, "keys: greeting later\n")
	eraseHosts(m, 6, 7, 8)

	// Two hosts are reinstalled, and the third has lost only its data.
	eraseHosts(m, 1, 2)
	m.Run(3, "systemctl stop kvorum; rm -r /var/lib/kvorum/data")
	shell.follow(shell.block("restore.md", "Recover from a total loss", 1), "Started m2")
	shell.follow(shell.block("restore.md", "Recover from a total loss", 2).answering(`\[y/N\]`, "y"),
		"The point of no return has passed")
	second := shell.expectRestored("greeting later", first)

	eraseHosts(m, 1, 2, 3)
	shell.follow(shell.block("restore.md", "Get a snapshot from the continuous backup", 1).
		with("options", "--to-revision 2 --timeline "+first), "to revision 2 ")
	move := shell.block("restore.md", "On new hosts", 1)
	shell.follow(move, "Started m3")
	shell.expectRestored("greeting", second)
	shell.expect("etcdctl member list", `m3, https://10\.0\.0\.8:2380`)
	shell.follow(move, `(?s)(Kept the data.*){3}`)
}

func TestRestoreFromTheTimersArchive(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	shared := m.Run(0, `echo -n "$PWD/backups"`)
	m.Run(1, "BACKUP_DIR="+shared+" kvorum-backup; etcdctl put lost 1")
	archive := m.Run(0, "echo -n "+shared+"/kvorum-*.tar.gz")
	steps := peers.CodeBlocks(t, "restore.md", "Without kvorum-deploy")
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

// A cluster that was set up by hand gets the continuous backup, and is restored after the loss of all data.
func TestDisasterRecoveryByHand(t *testing.T) {
	t.Parallel()
	target, err := os.MkdirTemp("", "backup-") // The user kvorum cannot enter t.TempDir().
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(target) })
	m := startThree(t, 3)
	m.Run(1, "chown kvorum: "+target)
	set := func(block, variable, value string) string {
		return regexp.MustCompile(variable+`=\S+`).ReplaceAllLiteralString(block, variable+"="+value)
	}
	url := "file://" + target
	operator := m.Run(0, `openssl rand -hex 32 >keys; echo -n "$PWD"`)
	awaitBackup := func(revision int) (timeline string) {
		t.Helper()
		peers.Eventually(t, func() string {
			out, _ := m.Try(1, fmt.Sprintf("kvorumctl status | grep '^Backup: .* revision %d of'", revision))
			if timeline = timelineName.FindString(out); timeline == "" {
				return fmt.Sprintf("the backup lacks revision %d", revision)
			}
			return ""
		})
		return timeline
	}

	settings := set(peers.CodeBlocks(t, "backup.md", "Enable the continuous backup")[0], "ETCD_BACKUP_URL", url)
	m.Each("install -D -g kvorum -m 0640 " + operator + "/keys /etc/kvorum/backup-keys\n" +
		"cat >>/etc/default/kvorum <<END\n" + settings + "END\nsystemctl restart kvorum")
	timeline := awaitBackup(2)

	m.Each("systemctl stop kvorum; rm -r /var/lib/kvorum")
	m.MustPaste(0, set(peers.CodeBlocks(t, "restore.md", "Choose the point to restore")[0], "url", url)+
		set(peers.CodeBlocks(t, "restore.md", "Create the snapshot")[0], "timeline", timeline))
	steps := peers.CodeBlocks(t, "restore.md", "Without kvorum-deploy")
	for n := 1; n <= 3; n++ {
		m.Run(n, "cp "+operator+"/backup.db .")
		m.MustPaste(n, on(n, steps[1]))
		m.MustPaste(n, steps[2])
	}
	if awaitBackup(1000000002) == timeline {
		t.Errorf("the restored cluster continues the timeline %s", timeline)
	}
	m.Each(healthy)
	expectMembers(t, m, 3, "m1", "m2", "m3")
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
