package healing

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

func TestOnlyASpareThatCouldTakeOverIsCountedAndReportsReadiness(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, drainFlags...).start()
	leader, _ := c.leader()
	address := fmt.Sprintf("@kvorum-spare-%d", os.Getpid())
	systemd, err := net.ListenPacket("unixgram", address)
	peers.Must(t, err)
	defer systemd.Close()
	notification := func(timeout time.Duration) string {
		peers.Must(t, systemd.SetReadDeadline(time.Now().Add(timeout)))
		buffer := make([]byte, 100)
		n, _, _ := systemd.ReadFrom(buffer)
		return string(buffer[:max(n, 0)])
	}
	launchNewcomer := func(flags ...string) *member {
		m := c.newMember(flags...)
		m.Wrap("env", "NOTIFY_SOCKET="+address)
		m.launchWithSeed(leader.PeerURL)
		return m
	}

	for reason, flag := range map[string]string{
		"settings_differ": "--initial-cluster-token=other",
		"url_unverified":  "--initial-advertise-peer-urls=" + c.newMember().PeerURL,
	} {
		rejected := launchNewcomer(flag)
		peers.Eventually(t, func() string {
			if summary := leader.awaitFinding("newcomer-rejected"); !strings.Contains(summary, rejected.Name+": "+reason) {
				return summary
			}
			return ""
		})
		if count, sent := leader.metric("kvorum_auto_join_newcomers"), notification(pollInterval); count != 0 || sent != "" {
			t.Errorf("%s: the leader counts %v spares, and the newcomer has sent %q", reason, count, sent)
		}
		rejected.Kill()
	}

	spare := launchNewcomer()
	if sent := notification(peers.WaitTimeout); sent != "READY=1" {
		t.Errorf("the spare has sent %q", sent)
	}
	if code, _ := spare.get("/readyz"); code != http.StatusServiceUnavailable {
		t.Errorf("/readyz of the spare has the status %d", code)
	}
	leader.awaitFinding("newcomer-waiting")
}

func TestASpareChecksWhatItsStartWillNeed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, drainFlags...).start()
	leader, followers := c.leader()
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	for name, source := range map[string]string{"cert": "server.pem", "key": "server-key.pem"} {
		text, err := os.ReadFile(mainCA(t).Path("members/m1/" + source))
		peers.Must(t, err)
		peers.Must(t, os.WriteFile(path(name), text, 0o600))
	}
	peers.Must(t, os.WriteFile(path("jwt"), []byte("a secret"), 0o600))
	// The link stands for a volume that is not mounted. Its permissions reveal no problem.
	peers.Must(t, os.Symlink(path("volume"), path("log")))
	spare := c.newMember("--audit-log="+path("log/kvorum/audit.log"),
		"--auth-token=jwt,sign-method=HS256,priv-key="+path("jwt"),
		"--listen-metrics-urls=https://"+c.newMember().Addr, "--cert-file="+path("cert"), "--key-file="+path("key"))
	spare.launchWithSeed(leader.PeerURL)

	expectRejected := func(cause string) {
		t.Helper()
		peers.Eventually(t, func() string {
			summary := leader.awaitFinding("newcomer-rejected")
			if !strings.Contains(summary, spare.Name+": cannot_start") || !strings.Contains(summary, cause) {
				return summary
			}
			return ""
		})
		if leader.metric("kvorum_auto_join_newcomers") != 0 || spare.metric("kvorum_auto_join_spare") != 0 {
			t.Fatalf("the newcomer counts as a spare despite %s", cause)
		}
	}
	expectRejected("--audit-log")
	peers.Must(t, os.Mkdir(path("volume"), 0o700))
	leader.awaitFinding("newcomer-waiting")
	if left, err := os.ReadDir(path("volume")); err != nil || len(left) > 0 {
		t.Fatalf("the check has left %v: %v", left, err)
	}
	snap := filepath.Join(spare.DataDir, "member/snap")
	peers.Must(t, os.Symlink(path("missing"), snap))
	expectRejected("--data-dir")
	peers.Must(t, os.Remove(snap))
	peers.Must(t, os.Rename(path("key"), path("moved")))
	expectRejected("--key-file")
	peers.Must(t, os.Rename(path("moved"), path("key")))
	peers.Must(t, os.Rename(path("jwt"), path("moved")))
	expectRejected("--auth-token")

	// A place becomes free, which the newcomer takes only after the repair.
	removed := followers[0].id()
	followers[0].Kill()
	change(t, leader.MemberRemove, &pb.MemberRemoveRequest{ID: removed}, "member not found")
	consistently(t, 3*electionTimeout, func() string {
		if leader.entryOf(spare) != nil {
			return "the newcomer has taken the place"
		}
		return ""
	})
	peers.Must(t, os.Rename(path("moved"), path("jwt")))
	awaitVoters(t, leader, followers[1], spare)
}
