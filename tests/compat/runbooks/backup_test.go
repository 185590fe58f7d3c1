package runbooks

import (
	"strings"
	"testing"

	"kvorum/tests/compat/runbooks/machines"
)

func TestRestoreFromTheTimersArchive(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	shared := m.Run(0, `echo -n "$PWD/backups"`)
	m.Run(1, "BACKUP_DIR="+shared+" kvorum-backup; etcdctl put lost 1")
	archive := m.Run(0, "echo -n "+shared+"/kvorum-*.tar.gz")
	steps := blocks(t, "backup.md", "Restore")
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
