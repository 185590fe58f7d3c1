package usage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// writeRandomly changes keys under /registry/, revokes a lease, and compacts a part of the history.
func writeRandomly(t *testing.T, client *clientv3.Client, random *rand.Rand) {
	t.Helper()
	lease := peers.MustValue(client.Grant(peers.WithTimeout(t), 600))(t).ID
	for range 80 {
		group := fmt.Sprintf("/registry/%s/", []string{"pods", "events", "configmaps", "\xff\x00"}[random.IntN(4)])
		key := fmt.Sprint(group, random.IntN(3), "/", random.IntN(4))
		op := clientv3.OpPut(key, value(random.IntN(2000)))
		switch random.IntN(8) {
		case 0:
			op = clientv3.OpDelete(key[:len(key)-1], clientv3.WithPrefix())
		case 1:
			op = clientv3.OpPut(key, "leased", clientv3.WithLease(lease))
		case 2:
			op = clientv3.OpTxn(nil, []clientv3.Op{op, clientv3.OpPut("/outside", key)}, nil)
		}
		peers.MustValue(client.Do(peers.WithTimeout(t), op))(t)
	}
	revision := peers.MustValue(client.Revoke(peers.WithTimeout(t), lease))(t).Header.Revision
	peers.MustValue(client.Compact(peers.WithTimeout(t), revision-random.Int64N(30), clientv3.WithCompactPhysical()))(t)
}

func startWithShortLog(t *testing.T) *peers.Cluster {
	return peers.StartCluster(t, threeMembers, "--snapshot-count=20", "--snapshot-catchup-entries=5",
		"--prefix-quota=/registry/=1GiB", "--prefix-quota-each=/registry/=40%")
}

// expectFullestChildQuotas checks that the child quotas count the largest children of the scan.
func expectFullestChildQuotas(t *testing.T, m *peers.Server, r report) {
	t.Helper()
	const (
		childLimit  = (2 << 30) * 40 / 100
		maxReported = 16
	)
	var counted, scanned []int64
	for _, quota := range r.Quotas {
		if quota.LimitBytes == childLimit {
			counted = append(counted, quota.UsedBytes)
		}
	}
	for _, child := range r.Total.Children {
		if child.LiveBytes > 0 {
			scanned = append(scanned, child.LiveBytes)
		}
	}
	slices.Sort(scanned)
	slices.Reverse(scanned)
	if !slices.Equal(counted, scanned[:min(len(scanned), maxReported)]) {
		t.Errorf("%s: the child quotas count %v, and the scan %v", m.Name, counted, scanned)
	}
}

// expectExact compares a member's usage with a range read, its quota, its status and its snapshot.
func expectExact(t *testing.T, m *peers.Server) {
	t.Helper()
	client := m.Client(t)
	r := measure(t, m, "/registry/")
	expectEqualToRangeRead(t, client, r)
	if r.Total.Keys == 0 || r.Quotas[0].UsedBytes != r.Total.LiveBytes {
		t.Errorf("%s: the quota counts %+v, and the scan %+v", m.Name, r.Quotas, r.Total.count)
	}
	expectFullestChildQuotas(t, m, r)
	peers.Eventually(t, func() string { // A follower may still be compacting.
		live, saved := measure(t, m, "--depth=3"), measureSnapshot(t, m, "--depth=3")
		live.Quotas, saved.Quotas = nil, nil
		// The metadata is 20 KiB for an empty database, three members and a few leases.
		metadata := peers.Status(client).GetDbSizeInUse() - live.Total.LiveBytes - live.Total.HistoryBytes
		if !reflect.DeepEqual(live, saved) || metadata != live.OtherBytes || metadata>>10 != 20 {
			return fmt.Sprintf("%s has %d bytes of metadata and\n%+v\nIts snapshot has\n%+v", m.Name, metadata, live, saved)
		}
		return ""
	})
}

func expectExactAfterChanges(t *testing.T, c *peers.Cluster) {
	random := rand.New(rand.NewPCG(1, 2))
	for range peers.Rounds(5) {
		follower, leader := followerOf(t, peers.Seats(t, c.Members...))
		writeRandomly(t, leader.Conn, random)
		follower.Kill()
		writeRandomly(t, leader.Conn, random)
		follower.Start()
		expectExact(t, follower.Server)
		if follower.Metrics(t).Sum("etcd_network_snapshot_receive_success", "") == 0 {
			t.Error("the follower caught up without a snapshot")
		}
		writeRandomly(t, leader.Conn, random)
		leader.Kill()
		leader.Start()
		peers.LeaderAmong(t, peers.Seats(t, c.Members...))
		for _, m := range c.Members {
			expectExact(t, m)
		}
	}
}

func TestUsageAfterWritesCompactionsRestartsAndSnapshots(t *testing.T) {
	t.Parallel()
	expectExactAfterChanges(t, startWithShortLog(t))
}

func TestUsageOfKubernetes(t *testing.T) {
	peers.FullOnly(t)
	c := startWithShortLog(t)
	m := c.Members[0]
	m.Stop()
	m.AddFlags("--prefix-quota=/registry/=1GiB,/registry/secrets/=10kB")
	m.Start()
	server, kubeconfig := peers.KubeAPIServerCommand(t, m)
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	stop := func() {
		server.Process.Kill()
		server.Wait()
	}
	defer stop()
	// kubectl returns the output of a failed command, or "".
	kubectl := func(line string) string {
		cmd := exec.Command(peers.KubernetesTool(t, "kubectl"), strings.Fields(line)...)
		cmd.Env = []string{"KUBECONFIG=" + kubeconfig, "HOME=" + server.Dir}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Sprintf("%v: %s", err, out)
		}
		return ""
	}
	peers.Eventually(t, func() string { return kubectl("get --raw=/readyz") })
	expectContains(t, kubectl("create secret generic large --from-literal=a="+value(20000)), "prefix quota exceeded")
	for _, line := range []string{
		"create secret generic small --from-literal=a=b", "create configmap large --from-literal=a=" + value(20000),
		"create deployment web --image=web", "scale deployment web --replicas=3", "delete secret small",
	} {
		if failure := kubectl(line); failure != "" {
			t.Fatal(failure)
		}
	}
	r := measure(t, m, "/registry/")
	expectEqualToRangeRead(t, m.Client(t), r)
	if r.Total.Keys < 100 {
		t.Errorf("Kubernetes has written only %d keys", r.Total.Keys)
	}
	t.Logf("\n%s", peers.MustValue(usageCommand(t, m, "/registry/", "--limit=3", "--top-keys=2").Output())(t))
	stop()
	expectExactAfterChanges(t, c)
}

func TestUsageOfEtcdSnapshots(t *testing.T) {
	t.Parallel()
	for _, program := range []peers.Program{peers.EtcdProgram, peers.Etcd35Program} {
		m := peers.StartCluster(t, []peers.Program{program}).Members[0]
		client := m.Client(t)
		writeRandomly(t, client, rand.New(rand.NewPCG(3, 4)))
		expectEqualToRangeRead(t, client, measureSnapshot(t, m, "/registry/"))
		expectFailure(t, usageCommand(t, m), 1, "kvorumutl usage")
	}
}

func TestUsageDuringNoSpaceAlarm(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--quota-backend-bytes=500000")
	client := m.Client(t)
	peers.MustValue(client.Put(peers.WithTimeout(t), "/calm/key", value(60000)))(t)
	for err := error(nil); !errors.Is(err, rpctypes.ErrNoSpace); {
		if err != nil {
			t.Fatal(err)
		}
		_, err = client.Put(peers.WithTimeout(t), "/runaway/key", value(50000))
	}
	r := measure(t, m)
	if first := r.Total.Children[0]; string(first.Prefix) != "/runaway/" || first.HistoryBytes/50000 != 7 ||
		r.LargestKeys[0].KeyText != "/runaway/key" || r.MostRevisedKeys[0].Revisions != 8 {
		t.Errorf("the report does not show the runaway key: %+v", r)
	}
	url := m.URL() + "/v3/kvorum/usage"
	expectContains(t, fetch(t, "POST", url, "{}"), "200 ", `"keys":"2"`)
	expectContains(t, fetch(t, "POST", url, `{"limit":2001}`), "400 ", "at most 2000")
	expectFailure(t, usageCommand(t, m, "--depth=17"), 128, "at most 16")
}

func TestUsageWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := peers.StartCluster(t, threeMembers[:2])
	m, client := c.Members[0], c.Members[0].Client(t)
	peers.MustValue(client.Put(peers.WithTimeout(t), "key", "v"))(t)
	c.Members[1].Kill()
	peers.Eventually(t, func() string {
		if m.Metrics(t)["etcd_server_has_leader"] != 0 {
			return "the member still has a leader"
		}
		return ""
	})
	expectFailure(t, usageCommand(t, m), 1, "--consistency s")
	expectFailure(t, usageCommand(t, c.Members[1], "--dial-timeout=100ms"), 2, c.Members[1].Addr)
	if r := measure(t, m, "--consistency=s"); r.Total.Keys != 1 {
		t.Errorf("want one key: %+v", r)
	}
}
