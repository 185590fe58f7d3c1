package kvorumctl

// These tests cause the findings about members and the quorum, and follow the printed remedies.

import (
	"os"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// addUnstarted adds a member whose own --initial-cluster is wrong, and does not start it.
func addUnstarted(t *testing.T, c *peers.Cluster, program peers.Program, asLearner bool) *peers.Server {
	t.Helper()
	client := c.Members[0].Client(t)
	m, add := c.NewMember(program), client.MemberAdd
	m.AddFlags("--initial-cluster-state=new")
	if asLearner {
		add = client.MemberAddAsLearner
	}
	peers.MustValue(add(peers.WithTimeout(t), []string{m.PeerURL}))(t)
	return m
}

// startAsAdvised starts an added member with the flags that the status prints.
func startAsAdvised(t *testing.T, voter, m *peers.Server) {
	t.Helper()
	remedy := awaitRemedy(t, "member-unstarted", "", endpoints(voter))
	for _, flag := range regexp.MustCompile(`--initial-cluster\S+`).FindAllString(remedy, -1) {
		m.AddFlags(strings.ReplaceAll(flag, "NAME", m.Name))
	}
	m.Start()
}

func TestRemedyStartsTheVoterThatCostTheQuorum(t *testing.T) {
	t.Parallel()
	for _, program := range []peers.Program{ours, etcd} {
		c := startWithKey(t, 1)
		first, second := c.Members[0], addUnstarted(t, c, program, false)
		awaitRemedy(t, "member-unstarted", "cannot be removed", endpoints(first))
		text := runStatus(t, endpoints(first)).stdout
		if strings.Contains(text, "member remove") ||
			!strings.HasSuffix(text, " has no quorum and cannot accept writes.\n") {
			t.Errorf("the status is:\n%s", text)
		}
		startAsAdvised(t, first, second)
		awaitCure(t, "no-quorum", first)
	}
}

func TestRemedyRecoversFromAVoterThatCannotStart(t *testing.T) {
	t.Parallel()
	c := startWithKey(t, 1)
	m := c.Members[0]
	addUnstarted(t, c, ours, false)
	remedy := awaitRemedy(t, "no-quorum", "recover-quorum", endpoints(m))
	runQuoted(t, remedy, "kvorumutl recover-quorum", placeholders{"DIR": m.DataDir}, "--yes")
	awaitCure(t, "member-unstarted", m)
}

func TestRemedyRemovesAnUnstartedMemberAndPromotesALearner(t *testing.T) {
	t.Parallel()
	c := startWithKey(t, 1)
	m := c.Members[0]
	addUnstarted(t, c, ours, true)
	runQuoted(t, awaitRemedy(t, "member-unstarted", "", endpoints(m)), "etcdctl member remove", nil, endpoints(m))
	awaitCure(t, "member-unstarted", m)

	startAsAdvised(t, m, addUnstarted(t, c, ours, true))
	repeatQuoted(t, awaitRemedy(t, "learner", "", endpoints(m)), "etcdctl member promote", nil, endpoints(m))
	awaitCure(t, "learner", m)
}

func TestRemedyRemovesSurplusVoters(t *testing.T) {
	t.Parallel()
	c := startWithKey(t, 4, "--auto-join")
	for _, m := range c.Members {
		m.Stop()
		m.AddFlags("--auto-join-size=3")
	}
	c.Start()
	first, id := c.Members[0], hexID(t, c.Members[3])
	c.Members[3].Kill()
	remedy := awaitRemedy(t, "size-above-target", "any dead voter", endpoints(first))
	repeatQuoted(t, remedy, "etcdctl member remove", placeholders{"ID": id}, endpoints(first))
	awaitCure(t, "size-above-target", first)
}

func raiseAlarm(t *testing.T, m *peers.Server, alarm pb.AlarmType) {
	t.Helper()
	client := m.Client(t)
	request := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: alarm, MemberID: idOf(t, m)}
	peers.MustValue(clientv3.RetryMaintenanceClient(client, client.ActiveConnection()).Alarm(peers.WithTimeout(t), request))(t)
}

func TestRemediesForAlarms(t *testing.T) {
	t.Parallel()
	c := startWithKey(t, 1)
	m := c.Members[0]
	disarm := func(code, part string) {
		t.Helper()
		runQuoted(t, awaitRemedy(t, code, part, endpoints(m)), "etcdctl alarm disarm", nil, endpoints(m))
		awaitCure(t, code, m)
	}
	raiseAlarm(t, m, pb.AlarmType_CORRUPT)
	disarm("alarm-corrupt", "No other member")

	startAsAdvised(t, m, addUnstarted(t, c, ours, true))
	raiseAlarm(t, m, pb.AlarmType_CORRUPT)
	remedy := awaitRemedy(t, "alarm-corrupt", "Ignore the error of a learner", endpoints(m))
	expectPart(t, tryQuoted(t, remedy, "etcdctl endpoint", nil, endpoints(m)).stdout, m.URL()+", ")
	disarm("alarm-corrupt", "")

	m = peers.StartCluster(t, []peers.Program{etcd}).Members[0] // kvorum rejects an unknown type.
	raiseAlarm(t, m, 9)
	disarm("alarm", "")
}

func TestRemediesWhileMembersAreDown(t *testing.T) {
	t.Parallel()
	m := startWithKey(t, 3).Members
	entry := endpoints(m[0])
	raiseAlarm(t, m[0], pb.AlarmType_NOSPACE)
	raiseAlarm(t, m[0], pb.AlarmType_CORRUPT)
	remedy := awaitRemedy(t, "alarm-corrupt", "replace the member", entry)
	expectCount(t, runQuoted(t, remedy, "etcdctl endpoint hashkv", nil, entry), "http://", 3)
	awaitRemedy(t, "alarm-nospace", "First resolve the CORRUPT alarm.", entry)
	runQuoted(t, remedy, "etcdctl alarm disarm", nil, entry)

	raiseAlarm(t, m[0], pb.AlarmType_NOSPACE)
	m[1].Kill()
	m[2].Kill()
	awaitRemedy(t, "alarm-nospace", "First restore the quorum.", entry)
	refusal := run(t, kvorumctlPath(t), nil, "", "usage", entry).stderr
	flag := regexp.MustCompile(`--consistency \w`).FindString(refusal)
	expectPart(t, run(t, kvorumctlPath(t), nil, "", words("usage "+flag, entry)...).stdout, "/kept")

	m[1].Start()
	remedy = awaitRemedy(t, "alarm-nospace", "continues with the others", entry)
	revision := placeholders{"REVISION": "2"}
	repeatQuoted(t, remedy, "etcdctl compact", revision, entry)
	got := tryQuoted(t, remedy, "etcdctl defrag", nil, entry, "--dial-timeout=2s", "--command-timeout=5s")
	expectCount(t, got.stdout, "Finished defragmenting", 2)
	runQuoted(t, remedy, "etcdctl alarm disarm", nil, entry)
	awaitCure(t, "alarm-nospace", m[0])
}

func TestRemedySavesTheOnlyCopyOfALostDirectory(t *testing.T) {
	t.Parallel()
	for size, part := range map[int]string{1: "the only voter cannot be replaced", 2: "keep the member's files"} {
		m := startWithKey(t, size).Members[0]
		peers.Must(t, os.RemoveAll(m.DataDir))
		expectKept(t, saveQuotedSnapshot(t, awaitRemedy(t, "directory-lost", part, endpoints(m)), "etcdctl", m))
	}
}

func TestRemedyCancelsADowngrade(t *testing.T) {
	t.Parallel()
	m := startWithKey(t, 1).Members[0]
	peers.MustValue(m.Client(t).Downgrade(peers.WithTimeout(t), clientv3.DowngradeEnable, "3.6"))(t)
	runQuoted(t, awaitRemedy(t, "downgrade", "", endpoints(m)), "etcdctl downgrade", nil, endpoints(m))
	awaitCure(t, "downgrade", m)
}

func TestRemedyChecksASetting(t *testing.T) {
	t.Parallel()
	const wrong, right = "--prefix-quota=/a/*=1MB", "--prefix-quota=/a/=1MB"
	m := startWithKey(t, 1, wrong).Members[0]
	remedy := awaitRemedy(t, "setting-ineffective", "", endpoints(m))
	checkWith := func(flag string) string {
		got := tryQuoted(t, remedy, "kvorum --check-config", nil, flag, "--data-dir="+m.DataDir)
		return got.stdout + got.stderr
	}
	expectPart(t, checkWith(wrong), "/a/*")
	expectCount(t, checkWith(right), "prefix-quota", 0)
}
