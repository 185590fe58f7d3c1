package kvorumctl

import (
	"fmt"
	"regexp"
	"testing"

	"kvorum/tests/compat/peers"
)

// These match the nonzero series that etcd's two gRPC alerts select. The latency of etcd's own RPCs
// depends on the host, so only kvorum's are checked.
var (
	failedRPCs = regexp.MustCompile(`grpc_server_handled_total\{grpc_code="(Unknown|DeadlineExceeded|` +
		`ResourceExhausted|FailedPrecondition|Internal|Unavailable|DataLoss)".*\} [1-9]\d*`)
	timedOwnRPCs = regexp.MustCompile(`grpc_server_handling_seconds_count\{.*"kvorumpb\..*"unary"\} [1-9]\d*`)
)

// expectNoAlert checks that `use` adds nothing to the series of etcd's gRPC alerts on the members.
func expectNoAlert(t *testing.T, members []*peers.Server, use func()) {
	t.Helper()
	alerting := func() (series string) {
		for _, m := range members {
			text := m.MetricsText(t)
			series += fmt.Sprintln(m.Name, failedRPCs.FindAllString(text, -1), timedOwnRPCs.FindAllString(text, -1))
		}
		return series
	}
	before := alerting()
	use()
	if after := alerting(); after != before {
		t.Errorf("etcd's alerts saw\n%sand now see\n%s", before, after)
	}
}

func TestToolsFireNoAlertOnTheHealthyMembers(t *testing.T) {
	t.Parallel()
	m := startHidden(t, "http://"+silentAddr(t), plainSite, []peers.Program{ours, ours, ours},
		"--metrics=extensive")
	entry, dead := endpoints(m[0]), idOf(t, m[2])
	m[2].Kill()
	const degraded = "voter voter unreachable: member-unreachable quorum-at-risk"
	awaitStatus(t, degraded, entry, "--dial-timeout=3s")

	expectNoAlert(t, m[:2], func() {
		c := startConsole(t, entry)
		w := c.watchKey(m[0], created)
		c.call(m[0], "kv/txn", putRequest).expect(t, 200, `"succeeded":true`)
		peers.Must(t, w.body.Close())
		c.awaitWatchers(m[0], 0)
		c.call(m[0], "kvorum/relay", fmt.Sprintf(`{"member_id":"%d","traffic":{}}`, dead)).
			expect(t, 502, `"code":14`)
		for _, command := range []string{"status", "top --once --interval=200ms", "history k", "usage"} {
			args := words(command, entry, "--dial-timeout=3s", "--command-timeout=20s")
			if got := run(t, kvorumctlPath(t), nil, "", args...); got.stdout == "" {
				t.Errorf("%s: %+v", command, got)
			}
		}
	})
	text := m[0].MetricsText(t)
	expectCount(t, text, `_count{grpc_method="Ask",grpc_service="kvorumpb.Relay",grpc_type="kvorum:unary"}`, 1)
	expectCount(t, text, `_count{grpc_method="Txn",grpc_service="etcdserverpb.KV",grpc_type="unary"}`, 1)
}

func TestStatusFiresNoAlertOnAnEtcdLearner(t *testing.T) {
	t.Parallel()
	c := peers.StartCluster(t, []peers.Program{etcd})
	voter := c.Members[0]
	learner := c.NewMember(etcd, voter)
	peers.MustValue(voter.Client(t).MemberAddAsLearner(peers.WithTimeout(t), []string{learner.PeerURL}))(t)
	learner.Launch()
	status := func() { awaitStatus(t, "voter learner: learner", endpoints(voter)) }
	status()
	expectNoAlert(t, []*peers.Server{voter, learner}, status)
}
