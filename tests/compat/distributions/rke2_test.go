package distributions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/peers"
)

// rke2Config has the keys and value types of the file that k3s's ETCDConfig.ToConfigFile writes.
const rke2Config = `
advertise-client-urls: $client
client-transport-security:
  {cert-file: $certs/server.pem, key-file: $certs/server-key.pem,
   client-cert-auth: true, trusted-ca-file: $certs/ca.pem}
data-dir: $data
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 500
initial-advertise-peer-urls: $peer
initial-cluster: $name=$peer
initial-cluster-state: new
listen-client-http-urls: $http
listen-client-urls: $client
listen-metrics-urls: $metrics
listen-peer-urls: $peer
log-outputs: [stderr]
logger: zap
name: $name
peer-transport-security:
  {cert-file: $certs/peer.pem, key-file: $certs/peer-key.pem,
   client-cert-auth: true, trusted-ca-file: $certs/ca.pem}
snapshot-count: 10000
socket-options: {reuse-address: true, reuse-port: true}
`

// readOffline reads a key as RKE2 does before it starts etcd: with etcd's libraries, from a copy of the
// data directory. Releases since March 2026 no longer read the WAL.
func readOffline(t *testing.T, dataDir, key string) error {
	copied := filepath.Join(t.TempDir(), "member")
	defer os.RemoveAll(copied)
	if err := exec.Command("cp", "-r", filepath.Join(dataDir, "member"), copied).Run(); err != nil {
		return err
	}
	logger, path := zap.NewNop(), filepath.Join(copied, "snap", "db")
	if _, err := os.Stat(path); err != nil {
		return err
	}
	snapshots, err := wal.ValidSnapshotEntries(logger, filepath.Join(copied, "wal"))
	if err != nil {
		return err
	}
	_, err = snap.New(logger, filepath.Dir(path)).LoadNewestAvailable(snapshots)
	if err != nil && !errors.Is(err, snap.ErrNoSnapshot) {
		return err
	}
	file := backend.NewDefaultBackend(logger, path)
	defer file.Close()
	store := mvcc.NewStore(logger, file, &lease.FakeLessor{}, mvcc.StoreConfig{})
	defer store.Close()
	result, err := store.Range(t.Context(), []byte(key), nil, mvcc.RangeOptions{})
	if err == nil && len(result.KVs) != 1 {
		return fmt.Errorf("the bbolt file lacks %s", key)
	}
	return err
}

const bootstrapKey = "/bootstrap/0123456789ab"

// startAsRKE2 writes the configuration file, with `extra` lines at its end, and starts the member.
func startAsRKE2(m *member, extra string) *clientv3.Client {
	t := m.t
	t.Helper()
	config := m.expand(rke2Config) + extra
	if m.isKvorum() {
		var settings struct {
			Args []string `json:"etcd-arg"`
		}
		readSettings(t, "RKE2", 0, &settings)
		for _, arg := range settings.Args {
			config += strings.Replace(arg, "=", ": ", 1) + "\n"
		}
	}
	// RKE2 keeps its own files in the data directory.
	path := filepath.Join(m.dataDir, "config")
	peers.Must(t, os.WriteFile(path, []byte(config), 0o600))
	peers.Must(t, os.WriteFile(filepath.Join(m.dataDir, "name"), []byte(m.name), 0o600))
	return m.start(nil, "--config-file="+path)
}

func TestRKE2(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, m *member) {
		put(t, startAsRKE2(m, ""), bootstrapKey)
		probe := peers.MustValue(http.Get(m.metrics + "/health?serializable=true"))(t)
		probe.Body.Close()
		if probe.StatusCode != http.StatusOK {
			t.Errorf("the pod's probe returned %s", probe.Status)
		}
		m.stop(syscall.SIGTERM)
		peers.Must(t, readOffline(t, m.dataDir, bootstrapKey))

		// The file must also survive a crash of the next run.
		put(t, startAsRKE2(m, ""), "/registry/later")
		m.stop(syscall.SIGKILL)
		peers.Must(t, readOffline(t, m.dataDir, bootstrapKey))

		// This is the start of `rke2 server --cluster-reset`.
		expectKept(t, startAsRKE2(m, "force-new-cluster: true\n"), bootstrapKey)
	})
}

func TestRKE2RebootsRightAfterAConversion(t *testing.T) {
	t.Parallel()
	m := newMember(t, peers.Former(t, "3.6"), peers.NewAuthority(t), "m1")
	put(t, startAsRKE2(m, ""), bootstrapKey)
	m.stop(syscall.SIGTERM)
	m.binary = peers.Kvorum(t)
	expectKept(t, startAsRKE2(m, ""), bootstrapKey)
	m.stop(syscall.SIGKILL)
	peers.Must(t, readOffline(t, m.dataDir, bootstrapKey))
}

// refreshWindow is the time for which docs/snap-db.md allows the file to lack a write.
const refreshWindow = 10 * time.Second

// startWithPods starts kvorum, and writes the bootstrap key and 20 MB, so that a whole rewrite of the file takes time.
func startWithPods(t *testing.T, dataDir string) (*member, *clientv3.Client) {
	m := newMember(t, peers.Kvorum(t), peers.NewAuthority(t), "m1")
	m.dataDir = dataDir
	peers.Must(t, os.MkdirAll(dataDir, 0o700))
	client := startAsRKE2(m, "")
	put(t, client, bootstrapKey)
	for i := range 40 {
		key := fmt.Sprintf("/registry/kind%d/pod", i)
		peers.MustValue(client.Put(peers.WithTimeout(t), key, strings.Repeat("v", 500_000)))(t)
	}
	m.stop(syscall.SIGTERM)
	return m, startAsRKE2(m, "")
}

func newVolume(t *testing.T) *volumes.Volume {
	if err := volumes.Available(); err != nil {
		t.Skipf("cannot create a volume: %v", err)
	}
	return volumes.New(t)
}

// `rke2 token rotate` creates the key of the new token, and then deletes the old key.
func TestRKE2LosesPowerAfterATokenRotation(t *testing.T) {
	t.Parallel()
	const rotatedKey = "/bootstrap/ba9876543210"
	volume := newVolume(t)
	m, client := startWithPods(t, filepath.Join(volume.Root, "etcd"))
	put(t, client, rotatedKey)
	peers.MustValue(client.Delete(peers.WithTimeout(t), bootstrapKey))(t)
	<-time.After(refreshWindow)
	afterReboot := volume.Fail()
	m.stop(syscall.SIGKILL)
	m.dataDir = filepath.Join(afterReboot().Root, "etcd")
	peers.Must(t, readOffline(t, m.dataDir, rotatedKey))
	if readOffline(t, m.dataDir, bootstrapKey) == nil {
		t.Error("the bbolt file still has the old token's key")
	}
	expectKept(t, startAsRKE2(m, ""), rotatedKey)
}

// `rke2 server --cluster-reset --cluster-reset-restore-path` restores with etcd's library, starts the member, and
// stops it as soon as it serves.
func TestRKE2StopsRightAfterAClusterReset(t *testing.T) {
	t.Parallel()
	m, client := startWithPods(t, t.TempDir())
	stream := peers.MustValue(client.Snapshot(peers.WithTimeout(t)))(t)
	defer stream.Close()
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	peers.Must(t, os.WriteFile(snapshot, peers.MustValue(io.ReadAll(stream))(t), 0o600))
	m.stop(syscall.SIGTERM)
	m.dataDir = t.TempDir()
	run(t, exec.Command(peers.Tool(t, "etcdutl"), append(strings.Fields(m.expand(
		"snapshot restore --name=$name --initial-cluster=$name=$peer --initial-advertise-peer-urls=$peer")),
		"--data-dir="+m.dataDir, snapshot)...))

	// The stop could come at any moment, so the file must exist at all of them.
	ctx, stopChecks := context.WithCancel(t.Context())
	missing := make(chan error, 1)
	go func(path string) {
		var err error
		for ; err == nil && ctx.Err() == nil; <-time.After(2 * time.Millisecond) {
			_, err = os.Stat(path)
		}
		missing <- err
	}(filepath.Join(m.dataDir, "member", "snap", "db"))
	put(t, startAsRKE2(m, "force-new-cluster: true\n"), "rke2/apiaddresses")
	m.stop(syscall.SIGKILL)
	stopChecks()
	peers.Must(t, <-missing)
	peers.Must(t, readOffline(t, m.dataDir, bootstrapKey))

	expectKept(t, startAsRKE2(m, ""), bootstrapKey)
	m.stop(syscall.SIGTERM)
	peers.Must(t, readOffline(t, m.dataDir, "rke2/apiaddresses"))
}

func TestRKE2RebootsAfterAFullDisk(t *testing.T) {
	t.Parallel()
	volume := newVolume(t)
	m, client := startWithPods(t, filepath.Join(volume.Root, "etcd"))
	release := volume.FillBlocks()
	peers.Eventually(t, func() string {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _ = client.Delete(ctx, "/registry/kind0/pod") // A full disk may reject it.
		response := peers.MustValue(http.Get(m.metrics + "/metrics"))(t)
		defer response.Body.Close()
		metrics, _ := peers.ParseMetrics(string(peers.MustValue(io.ReadAll(response.Body))(t)))
		if metrics.Sum("kvorum_health_condition", `"snap_db_stale"`) == 0 {
			return "the member has not reported the stale file"
		}
		return ""
	})
	m.stop(syscall.SIGKILL)
	release()
	peers.Must(t, readOffline(t, m.dataDir, bootstrapKey))

	client = startAsRKE2(m, "")
	eventually(t, func(ctx context.Context) error {
		_, err := client.Put(ctx, "/registry/later", "kept")
		return err
	})
	<-time.After(refreshWindow)
	m.stop(syscall.SIGKILL)
	peers.Must(t, readOffline(t, m.dataDir, "/registry/later"))
}
