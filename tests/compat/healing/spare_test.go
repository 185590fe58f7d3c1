package healing

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

func TestOnlyASpareThatCouldTakeOverIsCountedAndReportsReadiness(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, drainFlags...).start()
	leader, _ := c.leader()
	address := fmt.Sprintf("@kvorum-spare-%d", os.Getpid())
	systemd, err := net.ListenPacket("unixgram", address)
	must(t, err)
	defer systemd.Close()
	notification := func(timeout time.Duration) string {
		must(t, systemd.SetReadDeadline(time.Now().Add(timeout)))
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
