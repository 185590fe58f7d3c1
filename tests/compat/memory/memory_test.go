// Package memory takes a member through the phases of its life under a real memory limit. The tests
// need root and cgroup v1, and log the peak of each phase.
package memory

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) { peers.RunTests(m.Run) }

const (
	containerBytes = 256 << 20
	limitBytes     = containerBytes * 8 / 10 // As in the Helm chart.
	keys           = 400_000
	missedPuts     = 1000 // More than a leader retains or has in flight.
	keysPerTxn     = 1000
)

// confined is a member that runs in a cgroup.
type confined struct {
	*peers.Server
	t     *testing.T
	group peers.MemoryCgroup
	limit int64
}

func confine(t *testing.T, group peers.MemoryCgroup, server *peers.Server) confined {
	return confineTo(t, group, server, limitBytes)
}

func confineTo(t *testing.T, group peers.MemoryCgroup, server *peers.Server, limit int64) confined {
	server.Wrap(group.Enter()...)
	server.AddFlags(fmt.Sprint("--memory-limit-bytes=", limit))
	return confined{Server: server, t: t, group: group, limit: limit}
}

func (m confined) must(_ any, err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// endPhase checks the peak since the start of the process or the previous call.
func (m confined) endPhase(name string) {
	m.t.Helper()
	if kills := m.group.OOMKills(); kills != 0 {
		m.t.Fatalf("%s: %d OOM kills", name, kills)
	}
	peak := m.PeakMemory()
	m.t.Logf("%s: %d MiB", name, peak>>20)
	if peak > m.limit*11/10 {
		m.t.Errorf("%s exceeds the limit by more than 10 %%", name)
	}
	m.must(nil, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", m.Pid()), []byte("5"), 0))
}

// load writes the keys, which have 100 bytes, in scattered order.
func load(t *testing.T, client *clientv3.Client) {
	for first := 0; first < keys; first += keysPerTxn {
		var puts []clientv3.Op
		for i := first; i < first+keysPerTxn; i++ {
			key := fmt.Sprintf("/%099d", i*7919%keys)
			puts = append(puts, clientv3.OpPut(key, key))
		}
		write(t, client, puts...)
	}
}

// write repeats the transaction until it succeeds, and returns its revision.
func write(t *testing.T, client *clientv3.Client, ops ...clientv3.Op) (revision int64) {
	t.Helper()
	peers.Eventually(t, func() string {
		response, err := client.Txn(peers.WithTimeout(t)).Then(ops...).Commit()
		if err != nil {
			return err.Error()
		}
		revision = response.Header.Revision
		return ""
	})
	return revision
}

func (m confined) expectKeys() {
	m.t.Helper()
	client := m.Client(m.t)
	peers.Eventually(m.t, func() string {
		ctx := peers.WithTimeout(m.t)
		got, err := client.Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil || got.Count != keys {
			return fmt.Sprint(got, err)
		}
		return ""
	})
}

func TestCatchUpBySnapshot(t *testing.T) {
	senders := map[string]peers.Program{"checkpoint": peers.KvorumProgram, "bbolt": peers.EtcdProgram}
	for format, sender := range senders {
		t.Run(format, func(t *testing.T) {
			group := peers.NewMemoryCgroup(t, containerBytes)
			c := peers.StartCluster(t, []peers.Program{sender, sender, peers.KvorumProgram},
				"--max-txn-ops=1000", "--snapshot-count=100", "--snapshot-catchup-entries=100")
			m := confine(t, group, c.Members[2])
			m.Stop()
			m.Start()
			client := c.Members[0].Client(t)
			load(t, client)
			m.expectKeys()
			m.endPhase("load")
			m.Stop()
			m.Start()
			m.endPhase("restart")

			m.catchUp("catch-up at a start", client, m.Stop, m.Launch)

			local := m.Client(t)
			lease, err := local.Grant(t.Context(), 3600)
			m.must(lease, err)
			write(t, local, clientv3.OpPut("leased", "", clientv3.WithLease(lease.ID)))
			watch := local.Watch(t.Context(), "outage", clientv3.WithCreatedNotify())
			<-watch
			disconnect := func() {
				m.Pause()
				// A leader that has just sent a snapshot would retain its entries.
				for _, other := range c.Members[:2] {
					other.Kill()
					other.Launch()
				}
			}
			m.catchUp("catch-up while running", client, disconnect, m.Resume)
			for events, ctx := 0, peers.WithTimeout(t); events < missedPuts; {
				select {
				case response := <-watch:
					m.must(nil, response.Err())
					events += len(response.Events)
				case <-ctx.Done():
					t.Fatalf("the watch has received only %d events", events)
				}
			}
			m.must(local.KeepAliveOnce(t.Context(), lease.ID))
			m.must(local.Revoke(t.Context(), lease.ID))
			if got, err := local.Get(t.Context(), "leased"); err != nil || got.Count != 0 {
				t.Errorf("the key has outlived its lease: %v, %v", got, err)
			}
		})
	}
}

// catchUp makes the member miss so many writes that it needs a snapshot.
func (m confined) catchUp(phase string, other *clientv3.Client, leave, rejoin func()) {
	m.t.Helper()
	leave()
	for range missedPuts {
		write(m.t, other, clientv3.OpPut("outage", ""))
	}
	installed := m.Logged("applied snapshot")
	rejoin()
	peers.Eventually(m.t, func() string {
		if m.Logged("applied snapshot") == installed && m.group.OOMKills() == 0 {
			return "no snapshot was installed"
		}
		return ""
	})
	m.endPhase(phase)
	m.expectKeys()
}

func TestMaintenanceAndRestore(t *testing.T) {
	group := peers.NewMemoryCgroup(t, containerBytes)
	m := confine(t, group, peers.StartKvorum(t, "--max-txn-ops=1000", "--snap-db-on-stop"))
	client := m.Client(t)
	load(t, client)
	load(t, client)
	m.Kill()
	m.Start()
	m.endPhase("start after a kill")

	client, ctx := m.Client(t), t.Context()
	m.must(client.HashKV(ctx, m.Addr, 0))
	m.must(pb.NewMaintenanceClient(client.ActiveConnection()).Hash(ctx, &pb.HashRequest{}))
	m.endPhase("hashes")
	m.must(client.Compact(ctx, write(t, client), clientv3.WithCompactPhysical()))
	m.endPhase("compaction")
	m.must(client.Defragment(ctx, m.Addr))
	m.endPhase("defragmentation")
	file, err := os.Create(filepath.Join(t.TempDir(), "snapshot.db"))
	m.must(file, err)
	defer file.Close()
	snapshot, err := client.SnapshotWithVersion(ctx)
	m.must(snapshot, err)
	m.must(io.Copy(file, snapshot.Snapshot))
	m.endPhase("snapshot")
	m.Stop()
	m.must(os.Stat(filepath.Join(m.DataDir, "member/snap/db")))

	m.runUtl("check", m.DataDir)
	m.must(nil, os.RemoveAll(m.DataDir))
	m.runUtl("snapshot", "restore", file.Name(), "--data-dir", m.DataDir)
	m.Start()
	m.expectKeys()
	m.endPhase("start after a restore")
}

func (m confined) runUtl(args ...string) {
	m.t.Helper()
	line := slices.Concat(m.group.Enter(), []string{peers.Kvorumutl(m.t)}, args)
	cmd := exec.Command(line[0], line[1:]...)
	if output, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("kvorumutl %q: %v\n%s", args, err, output)
	}
	usage := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	m.t.Logf("kvorumutl %s: at most %d MiB", args[0], usage.Maxrss>>10)
}

// The member accepts only as many keys on a lease as it can delete at once.
func TestLeaseExpiry(t *testing.T) {
	group := peers.NewMemoryCgroup(t, containerBytes)
	m := confine(t, group, peers.StartKvorum(t, "--max-txn-ops=1000"))
	m.Stop()
	m.Start()
	client := m.Client(t)
	lease, err := client.Grant(t.Context(), 3)
	m.must(lease, err)
	renewing, stopRenewing := context.WithCancel(t.Context())
	defer stopRenewing()
	m.must(client.KeepAlive(renewing, lease.ID))
	leased := 0
	for ; ; leased += keysPerTxn {
		var puts []clientv3.Op
		for i := leased; i < leased+keysPerTxn; i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/%0149d", i), "", clientv3.WithLease(lease.ID)))
		}
		_, err = client.Txn(peers.WithTimeout(t)).Then(puts...).Commit()
		if err != nil {
			break
		}
	}
	if !errors.Is(err, rpctypes.ErrTooManyRequests) || leased < 120_000 {
		t.Fatalf("after %d keys: %v", leased, err)
	}
	m.endPhase(fmt.Sprint("load of ", leased, " keys"))

	expectNoKeys := func() {
		peers.Eventually(t, func() string {
			got, err := client.Get(peers.WithTimeout(t), "/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			if group.OOMKills() == 0 && (err != nil || got.Count != 0) {
				return fmt.Sprint(got, err)
			}
			return ""
		})
	}
	stopRenewing()
	expectNoKeys()
	write(t, client, clientv3.OpDelete("none")) // It follows the commit of the expiry.
	m.endPhase("expiry")
	m.Kill()
	m.Start()
	expectNoKeys()
	m.endPhase("start after the expiry")
}

// etcd takes snapshots by the number of entries, so its WAL can exceed the container.
func TestMigrationWithALongWAL(t *testing.T) {
	group := peers.NewMemoryCgroup(t, containerBytes)
	server := peers.StartReference(t)
	client, value := server.Client(t), strings.Repeat("v", 1<<20)
	for range 300 {
		write(t, client, clientv3.OpPut("large", value))
	}
	server.Stop()
	server.Becomes(peers.KvorumProgram)
	m := confine(t, group, server)
	m.Start()
	m.endPhase("start after a migration")
}
