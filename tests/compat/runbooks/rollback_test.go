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

// sameSettings gives etcd the settings of the kvorum member that it replaces.
const sameSettings = "cp /etc/default/kvorum /etc/default/etcd"

func TestDowngradeByHand(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	m.Install("etcd", peers.Former(t, "3.6"))
	steps := peers.CodeBlocks(t, "migrate.md", "Downgrade to etcd 3.6")
	m.Run(1, steps[0])
	storage := strings.TrimSpace(steps[1]) + ` | awk -F '│' '$5 ~ / 3[.]6[.]0 /' | wc -l`
	m.Run(1, "until [ \"$("+storage+")\" = 3 ]; do sleep 0.2; done")
	m.Each(sameSettings)
	m.Each(steps[2])
	expectMembers(t, m, 1, "m1", "m2", "m3")
	if said := m.Run(1, "curl -s http://127.0.0.1:2379/version"); !strings.Contains(said, `"etcdserver":"3.6`) {
		t.Errorf("the version: %s", said)
	}
}
