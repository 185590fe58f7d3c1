package runbooks

import (
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// A stopped member returns with its ID and its data, also after each startup error that its host can repair.
func TestMemberIsDown(t *testing.T) {
	t.Parallel()
	m, shell := deploy(t, 5)
	start, readLog := shell.block("health.md", "A member is down", 1), shell.block("health.md", "A member is down", 2)
	const list = "etcdctl member list"
	shell.run(list + " >members")

	m.Run(3, "systemctl stop kvorum")
	shell.await("etcdctl put missed yes", "OK")
	shell.refused(shell.block("kvorumctl.md", "status", 1), `(?s)m3 [^\n]* unreachable .*docs/health.md#a-member-is-down`)
	const back = `m3 [^\n]* (follower|leader) `
	shell.repeat(start, back)
	shell.expect("ETCDCTL_ENDPOINTS=https://10.0.0.3:2379 etcdctl get missed", "yes")

	for _, fault := range []struct{ cause, message, repair string }{
		{`kvorum --listen-peer-urls http://10.0.0.3:2380 >other.log 2>&1 </dev/null & echo $! >other.pid
			until ss -ltn | grep :2380; do kill -0 $!; sleep 0.1; done`,
			"bind: address already in use",
			`kill "$(cat other.pid)"; while ss -ltn | grep -E ':23(79|80)'; do sleep 0.1; done`},
		{"ip addr del 10.0.0.3/24 dev eth0", "bind: cannot assign requested address", "ip addr add 10.0.0.3/24 dev eth0"},
		{"chown -R root: /var/lib/kvorum/data", "cannot access data directory", "chown -R kvorum: /var/lib/kvorum"},
		{"chown root: /var/lib/kvorum/data/member/wal/*", "failed to open WAL", "chown -R kvorum: /var/lib/kvorum"},
		{"echo ETCD_QUOTA_BACKEND_BYTES=lots >>/etc/default/kvorum", "failed to verify flags",
			"sed -i /=lots/d /etc/default/kvorum"},
	} {
		m.Run(3, "systemctl stop kvorum\n"+fault.cause)
		shell.refused(start, `m3 [^\n]* unreachable `)
		shell.repeat(readLog, regexp.QuoteMeta(fault.message))
		m.Run(3, fault.repair)
		shell.repeat(start, back)
	}
	shell.run(list + " | cmp - members")
	shell.awaitVoters(3)
}

// The blocks of slow-cluster.md, tracing.md, kvorumctl.md and console.md, on a cluster that logs every request as slow.
func TestDiagnosticCommands(t *testing.T) {
	t.Parallel()
	tracing := strings.Fields(peers.CodeBlocks(t, "tracing.md", "Tracing")[0])
	m, shell := deploy(t, 5, append(tracing, "ETCD_WARNING_UNARY_REQUEST_DURATION=1ns", "ETCD_ENABLE_PPROF=true",
		"ETCD_SNAPSHOT_SEND_RATE=50MiB")...)
	m.Run(1, `grep -i 'tracing.*127.0.0.1:4317' /var/lib/kvorum.log`)
	shell.run("ETCDCTL_ENDPOINTS=https://10.0.0.1:2379 etcdctl put /app/config 1 && etcdctl del /app/config")

	shell.repeat(shell.block("slow-cluster.md", "Writes are slow", 1),
		`(?s) ms  etcd_disk_backend_commit.* ms  etcd_disk_wal_fsync.* ms  etcd_network_peer_round.* ms  etcd_server_apply`)
	shell.follow(shell.block("slow-cluster.md", "Writes are slow", 2), `"request stats".*KV/Put.*"certificate":"root"`)
	for range 2 {
		shell.follow(shell.block("slow-cluster.md", "Benchmark the disk", 1), "2300000 bytes")
	}
	shell.run("curl -fsS --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY -o profile " +
		"'https://10.0.0.1:2379/debug/pprof/profile?seconds=1' && test -s profile")
	shell.expect("curl -fsS http://10.0.0.1:2381/metrics", "kvorum_writes_total")

	const ctrlC = "\x03"
	shell.repeat(shell.block("kvorumctl.md", "status", 1), "has no known problem|is healthy")
	// Ctrl-C ends top with the status of a signal.
	shell.refused(shell.block("kvorumctl.md", "top", 1).answering("Per second", ctrlC), "3 of 3 members")
	shell.repeat(shell.block("kvorumctl.md", "history", 1), `(?s)/app/config [^\n]* root .*restore-keys .*--deleted-at`)
	shell.follow(shell.block("kvorumctl.md", "bug-report", 1), `kvorum-bug-report-.*\.tar\.gz`)
	shell.expect("tar -tzf kvorum-bug-report-*", `(?s)(members/\w+/metrics.txt.*){3}`)
	shell.follow(shell.block("console.md", "Open it", 1).answering("Press Ctrl-C", ctrlC),
		`http://127.0.0.1:8379/ui/#token=`)
}
