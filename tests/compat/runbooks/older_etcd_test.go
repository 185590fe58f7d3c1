package runbooks

import (
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

func TestMigrateFromEtcd34AndBack(t *testing.T) {
	t.Parallel()
	m := startMigrationFrom(t, peers.Former(t, "3.4"))
	m.inPlace()
	members := m.Run(0, endpoints+"etcdctl member list")
	m.Each(peers.CodeBlocks(t, "migrate.md", "Check a member")[0])
	m.refused(script(t), "Route: in place, with all members stopped", `Follow "From etcd 3.4"`, "Nothing was changed.")

	steps := peers.CodeBlocks(t, "migrate.md", "From etcd 3.4")
	m.Run(1, steps[0])
	if said, err := m.Try(1, steps[1]); err == nil || strings.Count(said, "is running etcd 3.4.") != 2 {
		t.Errorf("want an obstacle for each running member: %v\n%s", err, said)
	}
	for _, step := range steps {
		m.Each(step)
	}
	m.Each(healthy)
	m.expectEqual(m.Run(0, peers.CodeBlocks(t, "migrate.md", "In place")[1]))
	m.expectRuns("kvorum")
	if after := m.Run(0, endpoints+"etcdctl member list"); after != members {
		t.Errorf("the members were\n%sand are\n%s", members, after)
	}

	for _, step := range peers.CodeBlocks(t, "migrate.md", "Back to etcd 3.4") {
		m.Each(step)
	}
	m.Each(healthy)
	m.expectRuns("etcd")
}

func TestScriptFromEtcd35(t *testing.T) {
	t.Parallel()
	m := startMigrationFrom(t, peers.Former(t, "3.5.16"))
	m.inPlace()
	m.Run(1, "echo ETCD_ENABLE_V2=true >>/etc/default/etcd; systemctl restart etcd")
	const v2 = "curl --fail --silent --noproxy '*' http://10.0.0.1:2379/v2/keys/leader "
	m.Run(0, again(v2+"-X PUT -d value=m1"))
	m.refused(script(t), "Route: rolling, in place", "the cluster has 1 v2 key(s)", "the member has 1 v2 key,",
		"Nothing was changed.")
	m.Run(0, v2+"-X DELETE; "+endpoints+"etcdctl endpoint health")
	m.Run(0, forReal(script(t), "--no-backup"))
	m.expectRuns("kvorum")
}

func TestTakeOverTheEtcdOfDebian(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"3.4", "3.5.16"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			m := machines.New(t, 1)
			m.Install("etcd", peers.Former(t, release))
			m.Install("take-over-etcd", filepath.Join(peers.SourceRoot(), "deploy", "debian", "take-over-etcd"))
			const read = "etcdctl get kept; etcdctl member list\n"
			m.Run(1, "echo ETCD_DATA_DIR=/var/lib/etcd/default >/etc/default/etcd; systemctl start etcd\n"+
				versionDecided+"etcdctl put kept 1")
			want := m.Run(1, read+"systemctl stop etcd")

			m.Run(1, "printf 'ETCD_PEER_%s_FILE=/missing.pem\\n' CERT KEY >>/etc/default/etcd\n"+
				"echo ETCD_LISTEN_PEER_URLS=https://127.0.0.1:2380 >>/etc/default/etcd")
			if said, err := m.Try(1, "take-over-etcd"); err == nil || !strings.Contains(said, "/missing.pem") {
				t.Errorf("want the obstacle: %v\n%s", err, said)
			}
			m.Run(1, "test ! -s /etc/default/kvorum; sed -i /_PEER_/d /etc/default/etcd; take-over-etcd")
			if got := m.Run(1, "rm -r /var/lib/etcd; systemctl start kvorum\n"+read); got != want {
				t.Errorf("got\n%swant\n%s", got, want)
			}
		})
	}
}
