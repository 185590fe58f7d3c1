package runbooks

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

var firstLine = regexp.MustCompile(`name=m\d address=10\.0\.0\.\d`)

// on gives commands the first line that they have on this machine.
func on(machine int, commands string) string {
	return firstLine.ReplaceAllString(commands, fmt.Sprintf("name=m%d address=10.0.0.%d", machine, machine))
}

// migration is a cluster of etcd on three machines, and kvorum installed beside it.
type migration struct {
	*machines.Machines

	t testing.TB
}

// etcdSettings are of etcd as it runs before, on one machine.
const etcdSettings = `
cat >/etc/default/etcd <<END
ETCD_NAME=m$n
ETCD_LISTEN_CLIENT_URLS=http://10.0.0.$n:2379,http://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.$n:2379
ETCD_LISTEN_PEER_URLS=http://10.0.0.$n:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.$n:2380
ETCD_INITIAL_CLUSTER=m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380
ETCD_INITIAL_CLUSTER_STATE=new
END
systemctl start --no-block etcd
`

const endpoints = "export ETCDCTL_ENDPOINTS=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379\n"

// versionDecided waits until the local etcd has a cluster version above 3.0, without which kvorum
// refuses its directory. A new cluster can lack it for 4 s, as when a member starts after the election.
var versionDecided = again(`curl --silent --noproxy '*' http://127.0.0.1:2379/version | grep '"etcdcluster":"3\.[1-9]'`)

func startMigration(t testing.TB) *migration {
	t.Helper()
	return startMigrationFrom(t, peers.Tool(t, "etcd"))
}

// startMigrationFrom is startMigration with the given etcd binary.
func startMigrationFrom(t testing.TB, etcd string) *migration {
	t.Helper()
	m := &migration{machines.New(t, 3), t}
	m.Install("etcd", etcd)
	prepare := peers.CodeBlocks(t, "migrate.md", "Prepare each host")
	for n := range 3 {
		number := string(rune('1' + n))
		m.Run(n+1, "n="+number+etcdSettings)
		m.Run(n+1, on(n+1, prepare[0]))
	}
	m.Run(0, endpoints+healthy+"etcdctl put kept 1")
	// The preflight check reads the version from the bbolt file, which a defragmentation commits.
	m.Each(versionDecided + "etcdctl defrag --command-timeout=60s")
	return m
}

// inPlace has kvorum start on etcd's directory.
func (m *migration) inPlace() { m.Each(peers.CodeBlocks(m.t, "migrate.md", "Prepare each host")[1]) }

var hashes = regexp.MustCompile(`(?m)^http\S+, (\d+), \d+$`)

// expectEqual wants three equal hashes in what was said.
func (m *migration) expectEqual(said string) {
	m.t.Helper()
	all := hashes.FindAllStringSubmatch(said, -1)
	if len(all) != 3 || all[0][1] != all[1][1] || all[0][1] != all[2][1] {
		m.t.Errorf("not three equal hashes:\n%s", said)
	}
}

// expectRuns wants all members to run one program, and to have what was written.
func (m *migration) expectRuns(program string) {
	m.t.Helper()
	m.Each("test -e /var/lib/" + program + ".pid && kill -0 $(cat /var/lib/" + program + ".pid)")
	if got := m.Run(0, endpoints+"etcdctl get kept --print-value-only; etcdctl member list"); !strings.HasPrefix(got, "1\n") ||
		strings.Count(got, "started") != 3 {
		m.t.Errorf("kept, and the members: %s", got)
	}
}

func TestMigrateInPlaceByHand(t *testing.T) {
	t.Parallel()
	m := startMigration(t)
	m.inPlace()
	steps := peers.CodeBlocks(t, "migrate.md", "In place")
	for n := range 3 {
		m.Run(n+1, steps[0])
		m.expectEqual(m.Run(0, steps[1]))
	}
	m.expectRuns("kvorum")
}

func TestMigrateBySnapshot(t *testing.T) {
	t.Parallel()
	m := startMigration(t)
	steps := peers.CodeBlocks(t, "migrate.md", "From a snapshot")
	m.Run(0, steps[0])
	m.Each("systemctl disable --now etcd; cp " + m.Run(0, "echo -n $PWD/backup.db") + " .")
	m.Each(steps[1])
	m.Run(0, endpoints+healthy)
	said := m.Run(0, steps[2])
	m.expectEqual(said)
	if file, _, _ := strings.Cut(said, ","); !strings.Contains(said, ":2379, "+file+", ") {
		t.Errorf("the members do not have the hash of the file:\n%s", said)
	}
	m.expectRuns("kvorum")
}
