package cluster

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// startOlder returns a single-member cluster. Only that member gets the flags.
func startOlder(t *testing.T, older peers.Program, flags ...string) (*olderCluster, *peers.Server) {
	t.Helper()
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	t.Parallel()
	site := withLogin(func(int) peers.Site { return peers.Site{} })
	c := &olderCluster{t: t, Cluster: peers.NewClusterAt(t, site, programs{older}, cheapPasswords,
		"--strict-reconfig-check=false")}
	c.Members[0].AddFlags(flags...)
	c.Start()
	return c, c.Members[0]
}

// expectRefusal adds kvorum as a learner, which must exit with this error at every start. It must
// have changed nothing in the cluster. It is then removed again.
func (c *olderCluster) expectRefusal(text string) *peers.Server {
	c.t.Helper()
	first := c.Members[0]
	m := c.NewMember(ourProgram, first)
	learner := c.addLearner(m)
	for start := 1; start <= 2; start++ {
		before := m.LoggedPart(text)
		m.Launch()
		if code := m.WaitExit(); code != 1 || m.LoggedPart(text) == before {
			c.t.Fatalf("start %d: exit code %d without %q", start, code, text)
		}
	}
	for _, member := range c.expectSameMembers([]*peers.Server{first}, 2) {
		if member.ID == learner && member.Name != "" {
			c.t.Errorf("the refused member has published %v", member)
		}
	}
	if alarms, err := first.Client(c.t).AlarmList(peers.WithTimeout(c.t)); err != nil || len(alarms.Alarms) > 0 {
		c.t.Errorf("alarms %v, error %v", alarms, err)
	}
	c.remove(m, learner)
	return m
}

// forLogAndSnapshot runs a test in which a new member replays the Raft log, and one in which it
// receives a snapshot. The test calls `prepare` before it adds the member.
func forLogAndSnapshot(t *testing.T, test func(c *olderCluster, first *peers.Server, prepare func())) {
	t.Run("log", func(t *testing.T) {
		c, first := startOlder(t, peers.Etcd3516Program, "--enable-v2")
		test(c, first, func() {})
	})
	t.Run("snapshot", func(t *testing.T) {
		c, first := startOlder(t, peers.Etcd3516Program, "--enable-v2", "--snapshot-count=5")
		test(c, first, func() {
			writeMany(t, first.Client(t), "before/", 20, 10)
			first.Stop()
			first.Start()
		})
	})
}

func requestV2(t testing.TB, m *peers.Server, method, path string) {
	t.Helper()
	request, err := http.NewRequestWithContext(peers.WithTimeout(t), method, m.URL()+"/v2/"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s %s", method, path, response.Status, body)
	}
}

func awaitDiverged(t testing.TB, m *peers.Server, want float64) {
	t.Helper()
	peers.Eventually(t, func() string {
		if got := metric(t, m, `kvorum_health_condition\{condition="state_diverged"\}`); got != want {
			return fmt.Sprintf("state_diverged is %v", got)
		}
		return ""
	})
}

// With --enable-v2, every health check of etcd 3.5 is a v2 entry too.
func TestOlderEtcdWithV2KeysIsNotJoined(t *testing.T) {
	forLogAndSnapshot(t, func(c *olderCluster, first *peers.Server, prepare func()) {
		t := c.t
		requestV2(t, first, "PUT", "keys/service/leader?value=a&ttl=3600")
		requestV2(t, first, "PUT", "keys/service/config?value=b")
		prepare()
		m := c.expectRefusal("the cluster has 2 v2 keys, 0 v2 users and 0 v2 roles")
		requestV2(t, first, "DELETE", "keys/service?recursive=true")
		c.join(m, ourProgram)

		c.moveLeader(first)
		requestV2(t, first, "PUT", "keys/late?value=c")
		awaitDiverged(t, m, 1)
		requestV2(t, first, "DELETE", "keys/late")
		awaitDiverged(t, m, 0)

		c.moveLeader(m)
		first.WaitReady()
		writeMany(t, first.Client(t), "after/", 3, 10)
		peers.ExpectSameData(t, peers.Seats(t, c.Members...))
	})
}

func TestOlderEtcdWithAWriteOnlyUserIsNotJoined(t *testing.T) {
	peers.FullOnly(t)
	c, first := startOlder(t, peers.Etcd368Program)
	enableAuth(t, first)
	addUser(t, first, "logger", clientv3.PermWrite)
	m := c.expectRefusal("Upgrade every member to etcd 3.6.11 or later")
	_, err := first.Client(t).RoleGrantPermission(peers.WithTimeout(t), "logger", "work", "",
		clientv3.PermissionType(clientv3.PermReadWrite))
	if err != nil {
		t.Fatal(err)
	}
	c.join(m, ourProgram)
}

// The backend of a killed member may not show yet that the member has joined.
func TestVoterBesideOlderEtcdIsNotRefusedAfterAKill(t *testing.T) {
	peers.FullOnly(t)
	c, first := startOlder(t, peers.Etcd3516Program)
	enableAuth(t, first)
	m := c.NewMember(ourProgram, first)
	c.join(m, ourProgram)
	addUser(t, first, "logger", clientv3.PermWrite)
	m.Kill()
	m.Start()
	writeMany(t, m.Client(t), "after/", 3, 10)
}

func TestOlderEtcdWithADivergentLogIsNotJoined(t *testing.T) {
	peers.FullOnly(t)
	c, first := startOlder(t, peers.Etcd3516Program)
	enableAuth(t, first)
	addUser(t, first, "worker", clientv3.PermReadWrite)
	forbidden := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("other", "1")}, nil)
	if _, err := as(t, first, "worker").Txn(peers.WithTimeout(t)).Then(forbidden).Commit(); err != nil {
		t.Fatal(err)
	}
	c.expectRefusal("because older etcd does not check the permissions of a nested txn")
}

func TestEtcd34IsNotJoined(t *testing.T) {
	c, first := startOlder(t, peers.Etcd34Program)
	c.expectRefusal("Stop all members and convert them in place")
	writeMany(t, first.Client(t), "after/", 3, 10)
}

// An etcd 3.5 leader would replicate kvorum's first entry to the 3.4 member, which would panic.
func TestEtcd34IsNotHarmedByAFoundingMember(t *testing.T) {
	peers.FullOnly(t)
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	t.Parallel()
	c := peers.NewClusterAt(t, func(int) peers.Site { return peers.Site{} },
		programs{peers.Etcd3516Program, ourProgram, peers.Etcd34Program})
	relay, m, oldest := c.Members[0], c.Members[1], c.Members[2]
	awaitLog := func(text string) {
		t.Helper()
		peers.Eventually(t, func() string {
			if m.LoggedPart(text) == 0 {
				return fmt.Sprintf("%s has not logged %q", m.Name, text)
			}
			return ""
		})
	}
	const route = "Stop all members and convert them in place"
	relay.Launch()
	m.Launch()
	awaitLog("is unreachable and may run etcd 3.4")
	oldest.Launch()
	awaitLog(route)

	// etcd 3.4 applies all earlier entries before this write.
	m.Kill()
	client := oldest.Client(t)
	peers.Eventually(t, func() string {
		if _, err := client.Put(peers.WithTimeout(t), "after", ""); err != nil {
			return err.Error()
		}
		return ""
	})

	// A first start beside a running 3.4 member fails at once.
	m.AddFlags("--data-dir=" + t.TempDir())
	before := m.LoggedPart(route)
	m.Launch()
	if code := m.WaitExit(); code != 1 || m.LoggedPart(route) == before {
		t.Fatalf("exit code %d without %q", code, route)
	}
}

func TestDowngradeCancelEndsTheHoldAt35(t *testing.T) {
	c, first := startOlder(t, peers.Etcd3516Program)
	m := c.NewMember(ourProgram, first)
	c.join(m, ourProgram)
	c.moveLeader(m)
	if out, err := etcdctlTry(t, m, "downgrade", "cancel"); err == nil || !strings.Contains(out, "stays at version 3.5") {
		t.Fatalf("downgrade cancel beside etcd 3.5: %v, %s", err, out)
	}
	c.remove(first, id(t, first))
	m.Stop()
	m.Start() // This waits for cluster version 3.5.
	awaitStorage(t, m, "")
	etcdctl(t, m, "downgrade", "cancel")
	awaitStorage(t, m, "3.7.0")
}
