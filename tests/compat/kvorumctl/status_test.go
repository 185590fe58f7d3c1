package kvorumctl

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"kvorum/tests/compat/peers"
)

func TestMixedClusterFromHealthyToQuorumLoss(t *testing.T) {
	t.Parallel()
	c := peers.StartCluster(t, []peers.Program{ours, etcd, ours}, "--quota-backend-bytes=100000000")
	m := c.Members
	for _, entry := range m[:2] {
		r := awaitStatus(t, "voter voter voter: mixed-versions", endpoints(entry))
		for i, program := range []string{"kvorum", "etcd", "kvorum"} {
			s, isOurs := r.Members[i].Status, program == "kvorum"
			id := fmt.Sprintf("%x", peers.Status(m[i].Client(t)).Header.MemberId)
			if r.Members[i].ID != id || s.Program != program || s.DBSizeQuota != 100000000 ||
				s.DBSize == 0 || (s.DiskFree > 0) != isOurs || (s.KvorumVersion != "") != isOurs {
				t.Errorf("member %s, %s: %+v", id, r.Members[i].ID, s)
			}
		}
	}
	if table := runStatus(t, endpoints(m[0])).stdout; !strings.Contains(table, " etcd 3.7.5 │") {
		t.Errorf("the table lacks the etcd member:\n%s", table)
	}

	client := m[0].Client(t)
	alarms := clientv3.RetryMaintenanceClient(client, client.ActiveConnection())
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE,
		MemberID: peers.Status(client).Header.MemberId}
	peers.MustValue(alarms.Alarm(peers.WithTimeout(t), alarm))(t)
	r := awaitStatus(t, "voter voter voter: alarm-nospace mixed-versions", endpoints(m[1]))
	if !slices.Equal(r.Members[0].Alarms, []string{"NOSPACE"}) || len(r.Members[1].Alarms) != 0 {
		t.Errorf("only m1 should have the alarm: %+v", r.Members)
	}

	// A stopped process accepts connections and never responds.
	const oneDown = "voter voter unreachable: alarm-nospace member-unreachable quorum-at-risk mixed-versions"
	m[2].Pause()
	awaitStatus(t, oneDown, endpoints(m[2], m[0]), "--dial-timeout=2s").
		expectSummary(t, "no response within the dial timeout of 2s")
	m[2].Kill()
	awaitStatus(t, oneDown, endpoints(m[0])).expectSummary(t, m[2].URL()+": connection refused")

	// Only the etcd member remains, so the alarm is read from its text.
	m[0].Kill()
	r = awaitStatus(t,
		"unreachable leaderless unreachable: no-quorum alarm-nospace member-unreachable member-unreachable",
		endpoints(m...))
	if !slices.Equal(r.Members[0].Alarms, []string{"NOSPACE"}) {
		t.Errorf("m1 should have the alarm: %+v", r.Members)
	}
}

func TestEarlierPrograms(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"etcd 3.5": "etcd", "former kvorum": "kvorum"} {
		t.Run(name, func(t *testing.T) {
			program := peers.Etcd35Program
			if want == "kvorum" {
				program = peers.FormerKvorumProgram
			}
			c := peers.StartCluster(t, []peers.Program{program})
			if s := awaitStatus(t, "voter:", endpoints(c.Members...)).Members[0].Status; s.Program != want {
				t.Errorf("want %s: %+v", want, s)
			}
		})
	}
}

func TestLearnerWithAuthentication(t *testing.T) {
	t.Parallel()
	c := peers.StartCluster(t, []peers.Program{ours}, "--bcrypt-cost=4")
	voter := c.Members[0]
	learner := c.NewMember(ours, voter)
	peers.MustValue(voter.Client(t).MemberAddAsLearner(peers.WithTimeout(t), []string{learner.PeerURL}))(t)
	awaitStatus(t, "voter unstarted: member-unstarted", endpoints(voter))
	learner.Launch()
	awaitStatus(t, "voter learner: learner", endpoints(voter))
	awaitStatus(t, "voter learner: learner", endpoints(learner))

	// A learner rejects logins, but accepts the token of another member.
	enableAuth(t, voter)
	r := awaitStatus(t, "voter learner: learner", endpoints(learner, voter), "--user=guest:se:cret")
	if r.Members[1].Status.KvorumVersion == "" {
		t.Errorf("the learner was not described: %+v", r.Members[1].Status)
	}
}

func TestWrongAdvertisedURLsAndForeignEndpoints(t *testing.T) {
	t.Parallel()
	other := peers.StartKvorum(t)
	c := peers.NewClusterAt(t, func(int) peers.Site { return peers.Site{} },
		[]peers.Program{ours, ours, ours})
	m := c.Members
	m[1].AddFlags("--advertise-client-urls=" + m[0].URL())
	m[2].AddFlags("--advertise-client-urls=" + other.URL())
	c.Start()

	r := awaitStatus(t, "voter voter voter: member-relayed member-relayed", endpoints(m[0]))
	r.expectSummary(t, "this URL leads to member "+r.Members[0].ID)
	r.expectSummary(t, "this URL leads to another cluster")
	awaitStatus(t, "voter voter voter:", endpoints(m...))
	awaitStatus(t, "voter voter voter: different-cluster endpoint-failed",
		endpoints(m...), endpoints(other), "--endpoints="+peers.FreeAddr(t))
}

func TestEndpointThatConnectsButNeverResponds(t *testing.T) {
	t.Parallel()
	listener := peers.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	stalled := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, _ grpc.ServerStream) error {
		<-t.Context().Done()
		return nil
	}))
	go stalled.Serve(listener)
	t.Cleanup(stalled.Stop)
	m := peers.StartKvorum(t, "--bcrypt-cost=4")
	enableAuth(t, m)
	awaitStatus(t, "voter: endpoint-failed", "--endpoints="+listener.Addr().String(), endpoints(m),
		"--user=guest:se:cret", "--command-timeout=1500ms").
		expectSummary(t, "no response within the command timeout")
}

func TestNamesStayText(t *testing.T) {
	t.Parallel()
	c := peers.NewClusterAt(t, func(int) peers.Site { return peers.Site{} }, []peers.Program{ours})
	m := c.Members[0]
	const name = "a\x1b[2J\u009bb"
	m.AddFlags("--name="+name, "--initial-cluster="+name+"="+m.PeerURL)
	m.Launch()
	if got := awaitStatus(t, "voter:", endpoints(m)).Members[0].Name; got != name {
		t.Errorf("JSON has the name %q", got)
	}
	if table := runStatus(t, endpoints(m)).stdout; !strings.Contains(table, `│ a\x1b[2J\u009bb │`) {
		t.Errorf("the name is not escaped: %q", table)
	}
}

func TestCertificatesAndQuorumLossWithAuthentication(t *testing.T) {
	t.Parallel()
	ca := peers.NewAuthority(t)
	ca.Run("--days", "20", "renew", "members/m1/peer")
	ca.Run("--days", "3", "renew", "members/m2/server")
	c := peers.StartClusterAt(t, ca.Site, []peers.Program{ours, etcd},
		"--client-cert-auth", "--bcrypt-cost=4")
	m := c.Members
	enableAuth(t, m[0])
	byCertificate := append(tlsFlags(ca), endpoints(m[0]))
	byPassword := append(slices.Clone(byCertificate), "--user=guest:se:cret")

	const codes = "certificate-expiring certificate-expiring even-voters mixed-versions"
	for _, flags := range [][]string{byCertificate, byPassword} {
		r := awaitStatus(t, "voter voter: "+codes, flags...)
		r.expectSummary(t, "in --peer-cert-file of member m1 expires in")
		r.expectSummary(t, "in --cert-file of member m2 expires in")
	}

	// A login needs a quorum, but the certificate still identifies a user.
	m[1].Kill()
	for _, flags := range [][]string{byCertificate, byPassword} {
		awaitStatus(t, "leaderless unreachable: no-quorum member-unreachable certificate-expiring", flags...)
	}
}

func TestQuorumLossIsReportedWithoutALogin(t *testing.T) {
	t.Parallel()
	for _, program := range []peers.Program{ours, etcd} {
		c := peers.StartCluster(t, []peers.Program{program, ours}, "--bcrypt-cost=4")
		enableAuth(t, c.Members[0])
		c.Members[1].Kill()
		awaitStatus(t, ": no-quorum endpoint-failed", endpoints(c.Members[0]), "--user=root:se:cret",
			"--command-timeout=2s")
		c.Members[0].Kill()
	}
}

func TestTokenIsNotSentToAnAdvertisedURLWithoutTLS(t *testing.T) {
	t.Parallel()
	ca := peers.NewAuthority(t)
	site := func(i int) peers.Site {
		if i > 0 {
			return peers.Site{}
		}
		dir := ca.Path("members/m1")
		return peers.Site{ClientTLS: ca.Client("root"),
			Flags: []string{"--cert-file=" + dir + "/server.pem", "--key-file=" + dir + "/server-key.pem"}}
	}
	m := peers.StartClusterAt(t, site, []peers.Program{ours, ours}, "--bcrypt-cost=4").Members
	flags := append(tlsFlags(ca), endpoints(m[0]), "--user=root:se:cret")
	awaitStatus(t, "voter voter: even-voters", flags...)
	enableAuth(t, m[0])
	awaitStatus(t, "voter voter: even-voters member-relayed", flags...).
		expectSummary(t, "would be sent without TLS")
	awaitStatus(t, "voter voter: even-voters", append(flags, endpoints(m[1]))...)
}
