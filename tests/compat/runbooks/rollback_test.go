package runbooks

import (
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// startRollback starts three kvorum members and prepares etcd beside each.
func startRollback(t testing.TB) *migration {
	t.Helper()
	m := &migration{startThree(t, 3), t}
	m.Each(healthy + sameSettings)
	return m
}

func rollingRollback(t testing.TB) string {
	t.Helper()
	return strings.TrimSpace(peers.CodeBlocks(t, "migrate.md", "Roll back by replacement")[0])
}

// Each member returns to etcd by a different method.
func TestBackToEtcdByEachMethod(t *testing.T) {
	t.Parallel()
	m := startRollback(t)
	rolling := forReal(rollingRollback(t), "--no-backup")
	withoutReplace := strings.Replace(rolling, " --replace", "", 1)
	m.refused(withoutReplace, "runs kvorum, and", "add --replace", "Nothing was changed.")
	m.refused("curl() { return 127; }; export -f curl\n"+withoutReplace, "may run kvorum", "Nothing was changed.")
	m.expectRuns("kvorum")
	const plan = "ETCDCTL_ENDPOINTS=http://10.0.0.1:2379 kvorum-migrate --dry-run"
	m.Run(0, plan+" --stop 'systemctl stop kvorum' --start 'systemctl start kvorum'")
	m.refused(plan+" --stop 'docker rm -f kvorum' --start 'docker run --name kvorum images/etcd'", "add --replace")

	m.MustPaste(1, peers.CodeBlocks(t, "migrate.md", "Roll back in place")[0])
	m.Run(2, kill)
	m.MustPaste(2, peers.CodeBlocks(t, "migrate.md", "Roll back by export")[0])
	m.MustPaste(0, rolling+" m3")
	m.expectEqual(m.MustPaste(0, peers.CodeBlocks(t, "migrate.md", "In place")[1]))
	m.expectRuns("etcd")
	// A migration to kvorum does not require curl.
	if out := m.Run(0, "curl() { return 127; }; export -f curl\n"+plan); !strings.Contains(out, "warning: ") {
		t.Errorf("no warning that the program is unknown:\n%s", out)
	}
}

func TestBackToEtcdByReplacement(t *testing.T) {
	t.Parallel()
	peers.FullOnly(t)
	m := startRollback(t)
	m.MustPaste(0, rollingRollback(t))
	m.expectRuns("kvorum")
	m.MustPaste(0, forReal(rollingRollback(t)))
	m.expectRuns("etcd")
}
