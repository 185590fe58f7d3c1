package cluster

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/cluster/delay"
	"kvorum/tests/compat/peers"
)

const (
	ballastKeys       = 200
	ballastValueBytes = 30_000
	ballastBytes      = ballastKeys * ballastValueBytes
	limitedRate       = 2 << 20
)

var shortLog = []string{"--snapshot-count=50", "--snapshot-catchup-entries=10"}

// writeBallast writes incompressible values, and so many that a new member needs a snapshot.
func writeBallast(t testing.TB, client *clientv3.Client) (lastKey string) {
	t.Helper()
	value := make([]byte, ballastValueBytes)
	for i := range ballastKeys {
		rand.Read(value)
		lastKey = fmt.Sprint("ballast/", i)
		if _, err := client.Put(peers.WithTimeout(t), lastKey, string(value)); err != nil {
			t.Fatal(err)
		}
	}
	return lastKey
}

// addLearner adds a member to a single-member cluster, and launches it.
func addLearner(t *testing.T, c *peers.Cluster, program peers.Program) *peers.Server {
	t.Helper()
	m := c.NewMember(program, c.Members[0])
	memberAdd(t, c.Members[0], m, "--learner")
	m.Launch()
	return m
}

// awaitSeries waits until a series, given with its labels, has a positive value.
func awaitSeries(t testing.TB, m *peers.Server, series string) {
	t.Helper()
	peers.Eventually(t, func() string {
		if metric(t, m, regexp.QuoteMeta(series)) == 0 {
			return series + " is 0 on " + m.Name
		}
		return ""
	})
}

func TestCheckpointResumesAfterCutConnections(t *testing.T) {
	var proxy *delay.Proxy // That of the member that was named last.
	site := func(int) peers.Site {
		return peers.Site{Front: func(addr string) string {
			proxy = delay.NewProxy(t, addr, 0)
			return proxy.Addr
		}}
	}
	c := peers.StartClusterAt(t, site, programs{ourProgram},
		append(slices.Clone(shortLog), fmt.Sprint("--snapshot-send-rate=", limitedRate))...)
	leader := c.Members[0]
	last := writeBallast(t, leader.Client(t))
	m := addLearner(t, c, ourProgram)
	for _, bytes := range []int64{ballastBytes / 4, ballastBytes / 2} {
		peers.Eventually(t, func() string {
			if proxy.Requests.Received() < bytes {
				return "the transfer has not advanced"
			}
			return ""
		})
		proxy.Cut()
	}
	m.WaitReady()
	awaitValue(t, m, last)
	awaitSeries(t, leader, `kvorum_snapshots_sent_total{format="checkpoint"}`)
	awaitSeries(t, leader, "kvorum_snapshot_resumes_total")
	// Each restart from the beginning would cost at least a quarter more.
	if sent := proxy.Requests.Received(); sent > ballastBytes*5/4 {
		t.Errorf("the leader has sent %d bytes for %d bytes of values", sent, ballastBytes)
	}
	m.Kill()
	m.Start()
	awaitValue(t, m, last)
}

func TestSnapshotSendRateLimitsBothFormats(t *testing.T) {
	for flag, format := range map[string]string{"auto": "checkpoint", "bbolt": "bbolt"} {
		t.Run(format, func(t *testing.T) {
			c := peers.StartCluster(t, programs{ourProgram}, append(slices.Clone(shortLog),
				"--snapshot-send-format="+flag, fmt.Sprint("--snapshot-send-rate=", limitedRate))...)
			leader := c.Members[0]
			last := writeBallast(t, leader.Client(t))
			m := addLearner(t, c, ourProgram)
			m.WaitReady()
			awaitValue(t, m, last)
			awaitSeries(t, leader, fmt.Sprintf(`kvorum_snapshots_sent_total{format=%q}`, format))
			const duration = "etcd_network_snapshot_send_total_duration_seconds_sum"
			awaitSeries(t, leader, duration)
			took := time.Duration(metric(t, leader, duration) * float64(time.Second))
			if least := time.Second * ballastBytes / limitedRate * 9 / 10; took < least {
				t.Errorf("the transfer took %v, but the limit requires %v", took, least)
			}
		})
	}
}

func TestSnapshotsToAndFromOtherPrograms(t *testing.T) {
	const checkpoint = `kvorum_snapshots_sent_total{format="checkpoint"}`
	for name, p := range map[string]struct {
		sender, recipient peers.Program
		senderSeries      string
	}{
		"ToEtcd":           {ourProgram, etcd, `kvorum_snapshot_fallbacks_total{reason="unsupported"}`},
		"FromEtcd":         {etcd, ourProgram, "etcd_network_snapshot_send_total_duration_seconds_count"},
		"ToFormerKvorum":   {ourProgram, peers.FormerKvorumProgram, checkpoint},
		"FromFormerKvorum": {peers.FormerKvorumProgram, ourProgram, checkpoint},
	} {
		t.Run(name, func(t *testing.T) {
			c := peers.StartCluster(t, programs{p.sender}, shortLog...)
			last := writeBallast(t, c.Members[0].Client(t))
			m := addLearner(t, c, p.recipient)
			m.WaitReady()
			awaitValue(t, m, last)
			awaitSeries(t, m, "etcd_network_snapshot_receive_success")
			awaitSeries(t, c.Members[0], p.senderSeries)
		})
	}
}

func TestFormerKvorumOpensAnInstalledCheckpoint(t *testing.T) {
	peers.FormerKvorum(t)
	c := peers.StartCluster(t, programs{ourProgram}, shortLog...)
	last := writeBallast(t, c.Members[0].Client(t))
	m := addLearner(t, c, ourProgram)
	m.WaitReady()
	awaitSeries(t, c.Members[0], `kvorum_snapshots_sent_total{format="checkpoint"}`)
	m.Kill()
	c.Run(m, peers.FormerKvorumProgram)
	m.Start()
	awaitValue(t, m, last)
}

// The recipient finds the damage first. The sender then reads its records for a bbolt file, and exits.
func TestDamagedBlockOfTheSenderIsNotInstalled(t *testing.T) {
	c := peers.StartCluster(t, programs{ourProgram}, shortLog...)
	leader := c.Members[0]
	writeBallast(t, leader.Client(t))
	etcdctl(t, leader, "defrag") // It flushes the memtables.
	tables, _ := filepath.Glob(filepath.Join(leader.DataDir, "member/store-*/*.sst"))
	for _, path := range tables {
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := file.Stat(); err == nil && info.Size() > 10*ballastValueBytes {
			file.WriteAt([]byte("damage"), info.Size()/2)
		}
		file.Close()
	}
	m := addLearner(t, c, ourProgram)
	if code := leader.WaitExit(); code != 1 || leader.Logged("the RocksDB backend is damaged") == 0 {
		t.Errorf("the sender has exited with %d", code)
	}
	if m.LoggedPart("checksum mismatch") == 0 || m.Logged("applying snapshot") > 0 {
		t.Errorf("%s has not rejected the checkpoint", m.Name)
	}
	m.Kill()
}
