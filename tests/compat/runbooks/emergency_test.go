package runbooks

import (
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

func TestFullQuota(t *testing.T) {
	t.Parallel()
	// Without automatic maintenance, only the page's steps can clear the alarm.
	_, shell := deploy(t, 5, "ETCD_QUOTA_BACKEND_BYTES=16MiB", "ETCD_AUTO_MAINTENANCE=false")
	step := func(n int) manualBlock { return shell.block("space.md", "The quota is exceeded", n) }
	usage, compact, disarm := step(1), step(2), step(3)
	fill := func(key string) {
		shell.expect(`for n in {1..60}; do head -c 1000000 /dev/urandom | etcdctl put `+key+` || break; done`,
			"database space exceeded")
		shell.await("etcdctl alarm list", "alarm:NOSPACE")
	}
	expectWrites := func() {
		shell.run(`etcdctl put small 1 && test -z "$(etcdctl alarm list)"`)
	}

	fill("/history/key")
	shell.follow(usage, "/history/")
	shell.follow(compact, "compacted revision")
	shell.refused(compact, "required revision has been compacted")
	shell.follow(disarm, "alarm:NOSPACE")
	shell.follow(disarm, "")
	expectWrites()

	fill("/live/$n")
	shell.follow(usage, "/live/")
	const keys = "etcdctl get /live/ --prefix | cksum"
	shell.run(keys + " >before")
	shell.follow(shell.block("configuration.md", "Change a setting", 1), "")
	shell.expect("etcdctl put small 1", "database space exceeded")
	shell.follow(disarm, "alarm:NOSPACE")
	expectWrites()
	shell.run(keys + " | cmp - before")
	shell.run("for n in {1..5}; do head -c 1000000 /dev/urandom | etcdctl put /more/$n; done")
	expectWrites()

	shell.follow(shell.block("space.md", "Disk space", 1), `(?s)Avail.*member/wal.*audit`)
}

func TestPrefixQuotasOfThePageAreValid(t *testing.T) {
	t.Parallel()
	m := machines.New(t, 1)
	for _, heading := range []string{"Quotas by prefix", "A quota for each child"} {
		setting := strings.TrimSpace(peers.CodeBlocks(t, "space.md", heading)[0])
		m.Run(1, "env "+setting+" kvorum --check-config")
	}
}

func TestRescueDamagedAndDeletedData(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	shell.follow(shell.block("corruption.md", "A CORRUPT alarm", 1), `(?s)(:2379, \d+, \d+.*){3}`)

	// expectKey requires the key in a snapshot on the workstation.
	expectKey := func(file, key string) {
		t.Helper()
		shell.expect("kvorumutl usage "+file+" "+key, `│ +`+key+` +│ +1 │`)
	}
	check := shell.block("corruption.md", "Symptoms", 1)
	save := shell.block("corruption.md", "Save a stopped member's data", 1)
	shell.run("etcdctl put marked DAMAGE-THIS-VALUE")
	shell.awaitKeyOnVoters("greeting", 1, 2, 3)
	shell.refused(check, "This member still serves")
	m.Run(3, "systemctl stop kvorum")
	shell.follow(check, "Last entry")
	m.Run(3, `cp -a /var/lib/kvorum/data /var/lib/kvorum/intact
		sed -i s/DAMAGE-THIS/damage-this/ /var/lib/kvorum/data/member/wal/*.wal`)
	shell.refused(check, "walpb: crc mismatch")
	m.Run(3, "mkdir /srv/empty")
	shell.refused(save.with("options", "--salvage"), "a snapshot could have weaker authentication")
	for _, options := range []string{"", "--wal-dir /srv/empty", "--salvage --discard-auth"} {
		shell.follow(save.with("options", options), "REVISION")
		expectKey("rescued-*.db", "marked")
		shell.expect("stat -c %a rescued-*.db; ssh 10.0.0.3 'stat -c %a /srv/*.db'", "600\n600\n")
		shell.run("rm rescued-*.db; ssh 10.0.0.3 'rm /srv/*.db'")
	}
	m.Run(3, "cd /var/lib/kvorum; rm -r data; mv intact data; systemctl start kvorum")

	// A moved directory is put back.
	m.Run(3, "mv /var/lib/kvorum/data /var/lib/kvorum/moved")
	shell.await("ssh 10.0.0.3 cat /var/lib/kvorum.log", "a directory of this member is lost")
	m.Run(3, "mv /var/lib/kvorum/moved /var/lib/kvorum/data")
	shell.await("ssh 10.0.0.3 cat /var/lib/kvorum.log", "the lost directory is back")

	// All directories are deleted, so the members' open files are the only copies.
	shell.await("etcdctl put last hello", "OK")
	shell.awaitKeyOnVoters("last", 1, 2, 3)
	for n := 1; n <= 3; n++ {
		m.Run(n, "rm -r /var/lib/kvorum/data")
	}
	shell.await("kvorumctl status", "deleted or replaced")
	out := shell.follow(shell.block("lost-directory.md", "Rescue the data", 1), `(?s)(REVISION.*){3}`)
	files := regexp.MustCompile(`Snapshot saved at (\S+)`).FindAllStringSubmatch(out, -1)
	if len(files) != 3 {
		t.Fatalf("the block did not save three snapshots:\n%s", out)
	}
	for _, file := range files {
		expectKey(file[1], "last")
	}
}
