package runbooks

// Tests of configuration.md, service.md and the upgrades in install.md.

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

// restartingAll runs a block that must replace the process of every member, and keep the data.
func (s *operatorShell) restartingAll(b manualBlock) {
	s.t.Helper()
	processes := func() (pids []string) {
		for n := 1; n <= 3; n++ {
			pids = append(pids, s.m.Run(n, "cat /var/lib/kvorum.pid"))
		}
		return pids
	}
	before := processes()
	s.follow(b, "m3 may stop")
	for i, pid := range processes() {
		if pid == before[i] {
			s.t.Errorf("%v did not restart m%d", b, i+1)
		}
	}
	s.awaitVoters(3)
}

func TestSettings(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	check := shell.block("configuration.md", "Check a configuration", 1)
	shell.follow(check, "The configuration is valid")
	shell.expect("etcdctl --endpoints=10.0.0.1:2379 get greeting",
		"conflicting environment variable is shadowed by corresponding command-line flag")

	moveWAL := shell.block("service.md", "A dedicated WAL disk", 1)
	m.Run(1, "mkdir /srv/wal")
	shell.refused(moveWAL, "not a mountpoint")
	m.Run(1, "mount --bind /srv/wal /srv/wal")
	shell.follow(moveWAL, "m1 may stop")
	shell.refused(moveWAL, "File exists")
	m.Run(1, "rm -r /var/lib/kvorum/wal-before; ls /srv/wal/log/*.wal")
	shell.awaitVoters(3)

	change := shell.block("configuration.md", "Change a setting", 1)
	shell.refused(change.with("setting", "ETCD_QUOTA_BACKEND_BYTES=8G"), "the unit G is ambiguous")
	shell.run("sed -i '$d' cluster/settings.env && cat >>cluster/settings.env <<'END'\n" +
		peers.CodeBlocks(t, "service.md", "Logs")[0] + "END")
	shell.restartingAll(change)
	shell.await("kvorumctl status", `(?s)(/ 8\.6 GB.*){3}`)
	m.Run(1, "grep 'ready to serve' /var/lib/kvorum/log/etcd.log; test ! -e /var/lib/kvorum/data/member/wal")

	// The line of the quota is repeated, as after a second attempt.
	shell.run("echo ETCD_QUOTA_BACKEND_BYTES=8GiB >>cluster/settings.env")
	shell.restartingAll(change.with("setting", ""))
}

func TestUpgradeLoops(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	// Earlier releases wrote neither the members nor PATH. The trailing byte marks the new program.
	shell.run("sed -i '/PATH\\|KVORUM_MEMBERS/d' cluster/admin.env && mv kvorum previous")
	shell.follow(shell.block("production.md", "1. Write the bundles", 1), "OK")
	shell.run("echo >>kvorum/kvorum")
	check := shell.block("install.md", "Prepare an upgrade", 1)
	shell.follow(check, "The configuration is valid")
	m.Run(2, "cp /etc/default/kvorum settings && echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/default/kvorum")
	shell.refused(check.with("host", "10.0.0.2"), "--force-new-cluster")
	m.Run(2, "cp settings /etc/default/kvorum")
	expectServers := func(folder string) {
		t.Helper()
		shell.run(`for n in 1 2 3; do ssh 10.0.0.$n 'cat "/proc/$(</var/lib/kvorum.pid)/exe"' | cksum; done | ` +
			"uniq | cmp - <(cksum <" + folder + "/kvorum)")
	}
	shell.restartingAll(shell.block("install.md", "Upgrade", 1))
	expectServers("kvorum")

	// The new release has failed on m2.
	m.Run(2, "systemctl stop kvorum")
	for _, host := range []string{"10.0.0.2", "10.0.0.1", "10.0.0.3"} {
		shell.follow(shell.block("install.md", "Roll back", 1).with("host", host), "may stop")
	}
	shell.awaitVoters(3)
	expectServers("previous")

	// tests/deploy/production installs the real package.
	aptGet := filepath.Join(t.TempDir(), "apt-get")
	peers.Must(t, os.WriteFile(aptGet, []byte("#!/bin/sh\ngrep -qx package kvorum.deb && systemctl restart kvorum\n"), 0o755))
	m.Install("apt-get", aptGet)
	shell.run("echo package >kvorum_1_amd64.deb")
	shell.restartingAll(shell.block("install.md", "Upgrade the package", 1))

	shell.restartingAll(shell.block("configuration.md", "Rolling restart", 1))
}

// The server must print these errors as health.md quotes them. TestMemberIsDown causes further ones.
func TestErrorsAtStartup(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", "health.md"))
	peers.Must(t, err)
	_, section, _ := strings.Cut(string(page), "## Startup errors")
	section, _, _ = strings.Cut(section, "\n## ")

	m := machines.New(t, 1)
	m.Run(1, "systemctl start kvorum")
	for _, fault := range []struct{ command, message string }{
		{"ETCD_NAME=m1 kvorum --name m1", "conflicting environment variable is shadowed by corresponding command-line flag"},
		{"kvorum", "bind: address already in use"},
		{"kvorum --listen-peer-urls http://10.0.0.9:2380", "bind: cannot assign requested address"},
		{"kvorum --listen-peer-urls http://m1.test:2380", "expected IP in URL for binding"},
		{"kvorum --no-such-flag", "flag provided but not defined"},
		{"kvorum --name m1 --initial-cluster m2=http://localhost:2380 --check-config", "couldn't find local name"},
		{"kvorum --name m1 --initial-cluster m1=http://10.0.0.1:2380 --check-config",
			"but missing from --initial-advertise-peer-urls"},
	} {
		if !strings.Contains(section, "`"+fault.message+"`") {
			t.Errorf("the page does not quote %q", fault.message)
		}
		if out, err := m.Try(1, fault.command); err == nil || !strings.Contains(out, fault.message) {
			t.Errorf("%s did not fail with %q:\n%s", fault.command, fault.message, out)
		}
	}
}
