package healing

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// With these flags, no member is replaced as dead during a test.
var drainFlags = []string{"--auto-join", "--auto-join-size=3", "--auto-join-replace-after=1h"}

// script is a shell script that runs in the background.
type script struct {
	*exec.Cmd
	output strings.Builder
	t      *testing.T
}

// shell starts a script as if on the member's host, with that member as the only endpoint.
func (m *member) shell(text string, variables ...string) *script {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), 3*peers.WaitTimeout)
	m.t.Cleanup(cancel)
	s := &script{Cmd: exec.CommandContext(ctx, "sh", "-c", text), t: m.t}
	s.Env = append(variables, "PATH="+filepath.Dir(peers.Kvorum(m.t))+":"+os.Getenv("PATH"),
		"ETCD_NAME="+m.Name, "ETCD_DATA_DIR="+m.DataDir, "ETCDCTL_ENDPOINTS="+m.URL())
	s.Stdout, s.Stderr, s.WaitDelay = &s.output, &s.output, rpcTimeout
	peers.Must(m.t, s.Start())
	return s
}

func (m *member) drain(args string, variables ...string) *script {
	m.t.Helper()
	return m.shell("exec kvorumctl drain "+args, variables...)
}

func (s *script) expect(code int, text string) {
	s.t.Helper()
	if err := s.Wait(); s.ProcessState.ExitCode() != code || !strings.Contains(s.output.String(), text) {
		s.t.Fatalf("%v: %v; want exit code %d and %q in:\n%s", s.Args, err, code, text, &s.output)
	}
	s.t.Log(s.output.String())
}

// The shell blocks of the manual's recipe.
const (
	terminationHook = iota
	healthCheck
)

func (m *member) runRecipe(block int) *script {
	m.t.Helper()
	page, err := os.ReadFile("../../../docs/auto-join.md")
	peers.Must(m.t, err)
	_, section, _ := strings.Cut(string(page), "## Renew the hosts")
	text := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1)[block][1]
	return m.shell(strings.ReplaceAll(text, "http://127.0.0.1:2381", m.URL()))
}

func (c *cluster) startSpare(flags ...string) *member {
	c.t.Helper()
	spare := c.newMember(flags...)
	spare.Launch()
	spare.awaitWaiting("cluster_full")
	return spare
}

func TestDrainOfAllHostsAtOnceByTheManual(t *testing.T) {
	t.Parallel()
	c, target := newBackedUpCluster(t, 3, drainFlags...)
	c.members[0].putBackedUp("key", "old")
	timelines, _ := filepath.Glob(target + "/v1/*")
	for range 3 {
		spare := c.startSpare()
		spare.runRecipe(healthCheck).expect(0, "")
		spare.runRecipe(terminationHook).expect(0, "")
	}
	old, fresh := c.members[:3], c.members[3:]
	writes := startLoad(t, c.members...)
	var hooks []*script
	for _, m := range old {
		hooks = append(hooks, m.runRecipe(terminationHook))
	}
	for _, hook := range hooks {
		hook.expect(0, "has been removed")
	}
	awaitVoters(t, fresh...)
	writes.stopAndCheck(fresh...)
	fresh[0].putBackedUp("key", "new")
	if now, _ := filepath.Glob(target + "/v1/*"); len(now) == 0 || !slices.Equal(now, timelines) {
		t.Errorf("the backup had %v, and now has %v", timelines, now)
	}
	for _, m := range old {
		if code := m.WaitExit(); code != 0 || len(m.files("replaced-*")) != 0 {
			t.Fatalf("%s exited with code %d: %s", m.Name, code, m.LastLine(`"msg"`))
		}
		m.runRecipe(terminationHook).expect(0, "")
	}
}

func TestDrainRefusesToLowerTheRedundancyAndSurvivesInterruptions(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, drainFlags...).start()
	leader, followers := c.leader()
	victim, other := followers[0], followers[1]
	id := fmt.Sprintf("%x", victim.id())
	unchanged := leader.membershipChange()
	victim.drain("nobody").expect(1, "no current member")
	victim.drain(id).expect(1, "no spare is waiting")
	spare := c.startSpare()
	other.Stop() // SIGTERM is a restart, even with a spare.
	victim.drain(id).expect(1, "("+other.Name+") does not respond")
	peers.Must(t, os.WriteFile(filepath.Join(other.DataDir, "member/REMOVED"), nil, 0o600))
	other.Start()
	if len(other.files("member/REMOVED")) != 0 {
		t.Error("a voter has kept the marker that ends the termination hook")
	}
	consistently(t, electionTimeout, unchanged)

	interrupted := victim.drain(id)
	spare.awaitLog("auto-join is joining the cluster", 0)
	peers.Must(t, interrupted.Process.Kill())
	interrupted.expect(-1, "")
	leader.Kill()
	leader.Start()
	victim.drain(victim.Name).expect(0, "Member "+id+" has been removed")
	awaitVoters(t, leader, other, spare)
	other.drain(id+" -w json").expect(0, `{"removed":"`+id+`"}`)
}

func TestDrainOutlivesItsEndpointWhichThenStaysOut(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, drainFlags...).start()
	victim, others := c.leader()
	spare := c.startSpare()
	drain := victim.drain(victim.Name)
	spare.awaitLog("auto-join is joining the cluster", 0)
	victim.Kill()
	drain.expect(0, "has been removed")
	victim.Launch()
	if code := victim.WaitExit(); code != 0 {
		t.Errorf("the drained member exited with code %d", code)
	}
	awaitVoters(t, append(others, spare)...)
}

func TestDrainOfASingleMemberNeedsRootAndIsAuditedElsewhere(t *testing.T) {
	t.Parallel()
	ca := mainCA(t)
	c := newClusterAt(t, ca.Site, kvorums(1), "--auto-join", "--auto-join-bootstrap", "--client-cert-auth").start()
	first := c.members[0]
	first.enableAuth()
	change(t, first.UserAdd, &pb.AuthUserAddRequest{Name: "app", Password: "secret"}, "already exists")
	root := []string{
		"ETCDCTL_CACERT=" + ca.Path("members/m1/ca.pem"), "ETCDCTL_CERT=" + ca.Path("clients/root/client.pem"),
		"ETCDCTL_KEY=" + ca.Path("clients/root/client-key.pem"),
	}
	first.drain(first.Name, root...).expect(1, "would lower the redundancy")

	auditLog := filepath.Join(t.TempDir(), "audit")
	second := c.newMember("--audit-log="+auditLog, "--audit-log-strict")
	second.Launch()
	awaitVoters(t, first, second)
	first.drain(first.Name+" --user=app:secret", root...).expect(1, "permission denied")
	first.drain(first.Name, root...).expect(0, "has been removed")
	awaitVoters(t, second)
	second.Stop()
	records, err := os.ReadFile(auditLog)
	peers.Must(t, err)
	if !regexp.MustCompile(`"change".*"user":"root".*"MemberRemove".*"reason":"drained"`).Match(records) {
		t.Errorf("the audit log lacks the drain:\n%s", records)
	}
}

func TestDrainNamesALeaderThatCannotDrain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	unable, other := c.members[0], c.members[1]
	unable.Stop()
	unable.AddFlags("--auto-join=false")
	unable.Start()
	leader, _ := c.leader()
	change(t, leader.MoveLeader, &pb.MoveLeaderRequest{TargetID: unable.id()}, "not leader")
	unable.drain(other.Name).expect(1, "the endpoint runs etcd")
	other.drain(other.Name).expect(1, "the leader runs etcd")
}

func TestSparesAndMembersOfDifferentReleases(t *testing.T) {
	t.Parallel()
	const former, current = peers.FormerKvorumProgram, peers.KvorumProgram
	for name, p := range map[string]struct{ members, spare peers.Program }{
		"Upgrade": {former, current}, "Rollback": {current, former},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			peers.FormerKvorum(t)
			c := newClusterAt(t, plainSite, slices.Repeat([]peers.Program{p.members}, 3), drainFlags...).start()
			leader, followers := c.leader()
			spare := c.newMember()
			spare.Becomes(p.spare)
			spare.Launch()
			spare.awaitWaiting("cluster_full")
			leader.drain(leader.Name).expect(0, "has been removed")
			awaitVoters(t, append(followers, spare)...)
		})
	}
}
