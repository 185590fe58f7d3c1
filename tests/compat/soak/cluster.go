package soak

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	tracepb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"

	"kvorum/tests/compat/peers"
)

const rootUser, password = "root", "soak"

// member is a server whose process other goroutines may observe while the operator restarts it.
type member struct {
	*peers.Server
	plainAddr string           // A second client port, without TLS.
	client    *clientv3.Client // It is logged in as root. A guest has none.

	process atomic.Pointer[os.Process] // It is nil unless the member is supposed to run.
	serving atomic.Bool                // Clients choose only among serving members.
}

// cluster is three members with every optional feature, and the services that they use.
type cluster struct {
	t         *testing.T
	servers   *peers.Cluster
	members   []*member
	authority *peers.Authority
	backupDir string

	plainAddrs []string // The ports without TLS, in the order of servers.Members.
}

// startCluster returns when the members serve and require authentication. It calls onTrace for each
// batch of spans that they export.
func startCluster(t *testing.T, s settings, onTrace func()) *cluster {
	c := &cluster{t: t, authority: peers.NewAuthority(t), backupDir: t.TempDir()}
	programs := []peers.Program{peers.KvorumProgram, peers.KvorumProgram, peers.KvorumProgram}
	c.servers = peers.NewClusterAt(t, c.site, programs, c.flags(s, startCollector(t, onTrace))...)
	for i := range programs {
		c.members = append(c.members, c.newMember(i))
		c.members[i].start()
	}
	ctx, cancel := context.WithTimeout(t.Context(), taskTimeout)
	defer cancel()
	for _, m := range c.members {
		if err := m.awaitReady(ctx); err != nil {
			t.Fatalf("%s did not start: %v", m.Name, err)
		}
		m.client = m.Client(t)
		m.serving.Store(true)
	}
	admin := c.members[0].client
	if err := errors.Join(
		errorOf(admin.UserAdd(ctx, rootUser, password)),
		errorOf(admin.UserGrantRole(ctx, rootUser, "root")),
		errorOf(admin.RoleAdd(ctx, readerRole)),
		errorOf(admin.RoleGrantPermission(ctx, readerRole, podPrefix,
			clientv3.GetPrefixRangeEnd(podPrefix), clientv3.PermissionType(clientv3.PermRead))),
		errorOf(admin.AuthEnable(ctx)),
	); err != nil {
		t.Fatalf("enabling authentication: %v", err)
	}
	return c
}

// site returns the settings of a new member. Guests share the certificates of m3.
func (c *cluster) site(index int) peers.Site {
	site := c.authority.Site(min(index, 2))
	c.plainAddrs = append(c.plainAddrs, peers.FreeAddr(c.t))
	site.Listen = []string{"http://" + c.plainAddrs[index]}
	site.User, site.Password = rootUser, password
	site.Enter = []string{"setsid"} // Ctrl-C must reach only the test, which still needs the members.
	return site
}

func (c *cluster) flags(s settings, collectorAddr string) []string {
	keyFile := filepath.Join(c.t.TempDir(), "backup-keys")
	key := make([]byte, 32)
	rand.Read(key)
	if err := os.WriteFile(keyFile, fmt.Appendf(nil, "%x\n", key), 0o600); err != nil {
		c.t.Fatal(err)
	}
	flags := []string{
		fmt.Sprint("--election-timeout=", s.electionTimeout.Milliseconds()),
		fmt.Sprint("--heartbeat-interval=", s.electionTimeout.Milliseconds()/10),
		"--bcrypt-cost=4", "--snapshot-catchup-entries=500", "--max-wals=4",
		"--auto-join", "--auto-maintenance", "--auto-compaction-retention=1m",
		"--memory-limit-bytes=2147483648", "--prefix-quota=" + eventPrefix + "=100MB",
		"--snap-db-on-stop", "--enable-pprof", "--metrics=extensive",
		"--watch-progress-notify-interval=5s",
		"--backup-url=file://" + c.backupDir, "--backup-key-file=" + keyFile,
		fmt.Sprint("--backup-retention=", s.backupRetention),
		fmt.Sprint("--backup-base-interval=", s.backupRetention),
		"--audit-log-strict", "--audit-log-read-prefixes=" + coldPrefix, "--audit-log-max-files=3",
		fmt.Sprint("--audit-log-max-bytes=", s.auditFileBytes),
		"--enable-log-rotation", `--log-rotation-config-json={"maxsize":1,"maxbackups":1}`,
		"--enable-distributed-tracing", "--distributed-tracing-sampling-rate=20000",
		"--distributed-tracing-address=" + collectorAddr,
		"--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true," +
			"LeaseCheckpoint=true,LeaseCheckpointPersist=true",
		fmt.Sprint("--corrupt-check-time=", s.checkInterval),
		fmt.Sprint("--compact-hash-check-time=", s.checkInterval),
	}
	if exec.Command(peers.Kvorum(c.t), "--check-config", "--enable-console").Run() != nil {
		c.t.Log("this build has no web console")
		return flags
	}
	return append(flags, "--enable-console")
}

func (c *cluster) newMember(index int) *member {
	m := &member{Server: c.servers.Members[index], plainAddr: c.plainAddrs[index]}
	m.AddFlags("--audit-log="+filepath.Join(m.dir(), "audit", "audit.log"),
		"--log-outputs=stderr,"+filepath.Join(m.dir(), "server.log"))
	return m
}

// newGuest returns a further member, which joins by itself when it is started.
func (c *cluster) newGuest() *member {
	c.servers.NewMember(peers.KvorumProgram, c.servers.Members[:len(c.members)]...)
	return c.newMember(len(c.servers.Members) - 1)
}

// checkConsistency returns an error if the members differ at their last revision or have an alarm.
// The caller retries, because a member may lag.
func (c *cluster) checkConsistency(ctx context.Context) error {
	var first *pb.HashKVResponse
	for _, m := range c.members {
		response, err := pb.NewMaintenanceClient(m.client.ActiveConnection()).
			HashKV(ctx, &pb.HashKVRequest{})
		if err != nil {
			return fmt.Errorf("hashing %s: %w", m.Name, err)
		}
		if first == nil {
			first = response
		}
		if response.Hash != first.Hash || response.Header.Revision != first.Header.Revision {
			return fmt.Errorf("%s has hash %d at revision %d, but m1 has %d at %d", m.Name,
				response.Hash, response.Header.Revision, first.Hash, first.Header.Revision)
		}
	}
	alarms, err := c.members[0].client.AlarmList(ctx)
	if err == nil && len(alarms.Alarms) > 0 {
		return fmt.Errorf("alarms are active: %v", alarms.Alarms)
	}
	return err
}

// dir returns the directory that holds the member's data directory, audit log and server log.
func (m *member) dir() string { return filepath.Dir(m.DataDir) }

// start starts the process and does not wait for it to serve.
func (m *member) start() {
	m.Launch()
	process, _ := os.FindProcess(m.Pid()) // It cannot fail on Unix.
	m.process.Store(process)
}

func (m *member) awaitReady(ctx context.Context) error {
	return retry(ctx, func() error {
		return errorOf(m.fetch(ctx, http.MethodGet, "/readyz", "", ""))
	})
}

// stop sends the signal and waits for the exit. It kills the process when the context expires.
func (m *member) stop(ctx context.Context, signal syscall.Signal) error {
	m.serving.Store(false)
	defer m.Kill()
	process := m.process.Swap(nil)
	if err := process.Signal(signal); err != nil {
		return err
	}
	return retry(ctx, func() error {
		if isRunning(process) {
			return fmt.Errorf("%s is still running", m.Name)
		}
		return nil
	})
}

// exitedByItself returns true if the member is supposed to run but does not.
func (m *member) exitedByItself() bool {
	process := m.process.Load()
	return process != nil && !isRunning(process) && m.process.Load() == process
}

func isRunning(process *os.Process) bool { return process.Signal(syscall.Signal(0)) == nil }

// collector is an OpenTelemetry collector that discards its spans.
type collector struct {
	tracepb.UnimplementedTraceServiceServer
	onTrace func()
}

func (c collector) Export(
	context.Context, *tracepb.ExportTraceServiceRequest,
) (*tracepb.ExportTraceServiceResponse, error) {
	c.onTrace()
	return &tracepb.ExportTraceServiceResponse{}, nil
}

// startCollector returns the address of a new collector.
func startCollector(t *testing.T, onTrace func()) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	tracepb.RegisterTraceServiceServer(server, collector{onTrace: onTrace})
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

func errorOf[T any](_ T, err error) error { return err }

// pause waits for the duration. It returns false if the context has expired.
func pause(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err() == nil
}

// retry repeats the attempt until it succeeds or the context expires. It returns the last error
// that the expiry did not cause.
func retry(ctx context.Context, attempt func() error) error {
	err := attempt()
	for err != nil && pause(ctx, retryInterval) {
		if next := attempt(); next == nil || ctx.Err() == nil {
			err = next
		}
	}
	return err
}
