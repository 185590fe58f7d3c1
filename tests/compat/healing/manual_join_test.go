package healing

// Tests members that are added without --auto-join.

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// followJoinAdvice starts the member, expects it to exit with `cause`, runs the commands of its
// advice at `at`, and starts it with the list that it has printed.
func (m *member) followJoinAdvice(at *member, cause string, commands int) {
	m.t.Helper()
	m.Launch()
	m.WaitExit()
	failures := m.Entries("bootstrap failed")
	advice := fmt.Sprint(failures[len(failures)-1]["error"])
	found := regexp.MustCompile("`etcdctl ([^`]*)`").FindAllStringSubmatch(advice, -1)
	if !strings.HasPrefix(advice, cause) || len(found) != commands {
		m.t.Fatalf("got %q; want %q and %d commands", advice, cause, commands)
	}
	m.t.Log(advice)
	for _, command := range found {
		args := append([]string{"--endpoints=" + at.URL()}, strings.Fields(command[1])...)
		if output, err := exec.CommandContext(m.t.Context(), peers.Tool(m.t, "etcdctl"), args...).CombinedOutput(); err != nil {
			m.t.Fatalf("%s: %v: %s", command[0], err, output)
		}
	}
	m.AddFlags(advice[strings.LastIndex(advice, "--initial-cluster="):])
	m.Launch()
	m.WaitReady()
}

func TestJoinAdviceCanBeFollowed(t *testing.T) {
	t.Parallel()
	const unequal = "error validating peerURLs: member count is unequal; "
	for name, test := range map[string]func(first, lost, joiner *member){
		"old list": func(first, lost, joiner *member) {
			retry(first.t, first.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{joiner.PeerURL}})
			joiner.followJoinAdvice(first, unequal, 0)
		},
		"not added": func(first, lost, joiner *member) { joiner.followJoinAdvice(first, unequal, 1) },
		"added at another URL": func(first, lost, joiner *member) {
			retry(first.t, first.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{lost.PeerURL}, IsLearner: true})
			joiner.AddFlags(initialCluster(first, joiner))
			joiner.followJoinAdvice(first, "error validating peerURLs: PeerURLs: no match found", 1)
		},
		"lost data": func(first, lost, joiner *member) {
			joiner.followJoinAdvice(first, unequal, 1)
			added := time.Now().Unix()
			joiner.Stop()
			// An ID is a hash of the URLs and the current second, and cannot be reused.
			peers.Eventually(first.t, func() string {
				if time.Now().Unix() == added {
					return "the member would get its former ID"
				}
				return ""
			})
			joiner.AddFlags("--data-dir="+first.t.TempDir(), initialCluster(first, lost, joiner))
			joiner.followJoinAdvice(first, unequal, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newClusterAt(t, plainSite, kvorums(1)).start()
			test(c.members[0], c.newMember(), c.newMember("--initial-cluster-state=existing"))
		})
	}
}

func TestLearnerThatCannotBeDialedIsNotPromoted(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(1)).start()
	leader := c.members[0]
	learner := c.newMember("--initial-cluster-state=existing", "--listen-peer-urls=http://"+peers.FreeAddr(t))
	id := retry(t, leader.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{learner.PeerURL}, IsLearner: true}).Member.ID
	learner.Launch()
	learner.WaitReady()
	leader.awaitFinding("link-down")
	var status struct{ Findings []struct{ Remedy string } }
	peers.Must(t, json.Unmarshal(leader.kvorumctl("status", "-w", "json"), &status))
	if remedies := fmt.Sprint(status.Findings); strings.Contains(remedies, "member promote") {
		t.Errorf("the status advises the promotion: %s", remedies)
	}
	promotion := &pb.MemberPromoteRequest{ID: id}
	if _, err := once(leader.MemberPromote, promotion); err == nil || !strings.Contains(err.Error(), "in sync with leader") {
		t.Fatalf("got %v; want the error for a learner that is not ready", err)
	}

	learner.Stop()
	learner.AddFlags("--listen-peer-urls=" + learner.PeerURL)
	learner.Launch()
	retry(t, leader.MemberPromote, promotion)
	awaitVoters(t, leader, learner)
}
