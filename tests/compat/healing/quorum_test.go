package healing

// Tests `kvorumutl recover-quorum`.

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// recoverQuorum runs the command, and expects its exit code and parts of its output.
func (m *member) recoverQuorum(flags string, code int, texts ...string) {
	m.t.Helper()
	args := append([]string{"recover-quorum", "--timeout=1m", "--data-dir", m.DataDir}, strings.Fields(flags)...)
	cmd := exec.CommandContext(m.t.Context(), peers.Kvorumutl(m.t), args...)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		m.t.Fatalf("%s: got %v; want the exit code %d:\n%s", m.Name, err, code, output)
	}
	for _, text := range texts {
		if !strings.Contains(string(output), text) {
			m.t.Fatalf("%s: the output lacks %q:\n%s", m.Name, text, output)
		}
	}
}

// recoveryDialogue takes the place of the tool, so that a test can act while the question is open.
type recoveryDialogue struct {
	net.Conn
	t *testing.T
}

func (m *member) awaitRecoveryQuestion() recoveryDialogue {
	m.t.Helper()
	dir, err := os.Open(filepath.Join(m.DataDir, "member"))
	peers.Must(m.t, err)
	defer dir.Close()
	address := &net.UnixAddr{Name: fmt.Sprintf("/proc/self/fd/%d/request.tmp", dir.Fd())}
	listener, err := net.ListenUnix("unixpacket", address)
	peers.Must(m.t, err)
	defer listener.Close()
	deadline := time.Now().Add(3 * time.Minute)
	peers.Must(m.t, listener.SetDeadline(deadline))
	conn, err := listener.Accept()
	peers.Must(m.t, err)
	m.t.Cleanup(func() { conn.Close() })
	peers.Must(m.t, conn.SetDeadline(deadline))
	d := recoveryDialogue{conn, m.t}
	d.send("Fknows-commit=true")
	d.send("Crecover-quorum")
	if packet := d.await("QE"); packet[0] != 'Q' {
		m.t.Fatalf("%s asked no question: %s", m.Name, packet)
	}
	return d
}

func (d recoveryDialogue) send(packet string) {
	_, err := d.Write([]byte(packet))
	peers.Must(d.t, err)
}

// await returns the next packet of one of these kinds.
func (d recoveryDialogue) await(kinds string) string {
	for packet := make([]byte, 4096); ; {
		size, err := d.Read(packet)
		peers.Must(d.t, err)
		if strings.IndexByte(kinds, packet[0]) >= 0 {
			return string(packet[:size])
		}
	}
}

// expectLiveDuring probes /livez, with a new connection each time, until the action returns.
func (m *member) expectLiveDuring(action func()) {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	stop := make(chan bool)
	defer func() { stop <- true }()
	go func() {
		for {
			if response, err := client.Get(m.URL() + "/livez"); err != nil {
				m.t.Errorf("/livez: %v", err)
			} else if response.Body.Close(); response.StatusCode != http.StatusOK {
				m.t.Errorf("/livez: %s", response.Status)
			}
			select {
			case <-stop:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	}()
	action()
}

func TestRecoverQuorumWithABump(t *testing.T) {
	t.Parallel()
	c, target := newBackedUpCluster(t, 3, "--max-learners=2")
	survivor, lost := c.leader()
	revision := survivor.putBackedUp("key", "kept")
	survivor.recoverQuorum("--yes", 1, "a quorum exists")
	for _, m := range lost {
		m.Kill()
	}
	survivor.recoverQuorum("--yes --bump-revision=0 --mark-compacted", 1, "--mark-compacted")
	survivor.recoverQuorum("", 1, lost[0].PeerURL+"): NOT COMPARED", lost[1].PeerURL+"): NOT COMPARED",
		"may be LOST", "not confirmed")
	survivor.expectLiveDuring(func() {
		survivor.recoverQuorum("--yes --bump-revision=1000 --mark-compacted", 0,
			fmt.Sprintf("at revision %d.", revision+1000))
	})
	survivor.recoverQuorum("--yes", 1, "a quorum exists")
	runTool(t, peers.Kvorumutl(t), "check", filepath.Join(survivor.DataDir, "before-recovery"))
	survivor.awaitFinding("replaced-copy")
	survivor.putBackedUp("after", "1")
	expectTimelines(t, target, 2)
	if _, restored := restoreSnapshot(t, "file://"+target, "--timeline=latest"); restored <= revision+1000 {
		t.Errorf("the backup ends at revision %d", restored)
	}

	survivor.expectUndisturbedBy(lost...)
	for _, m := range lost {
		peers.Must(t, os.RemoveAll(m.DataDir))
		m.Launch()
	}
	awaitVoters(t, c.members...)
	// A later start must not remove the members again.
	survivor.Stop()
	survivor.Launch()
	awaitVoters(t, c.members...)
	for _, m := range lost {
		m.expectValue("key", "kept")
		if m.hash() != survivor.hash() {
			t.Errorf("%s has other data", m.Name)
		}
	}
}

// expectUndisturbedBy starts former members together, and waits for their exit.
func (m *member) expectUndisturbedBy(former ...*member) {
	m.t.Helper()
	term := m.header().RaftTerm
	launch(former...)
	for _, other := range former {
		other.WaitExit()
	}
	m.put("undisturbed", "1")
	if m.header().RaftTerm != term || len(m.membership()) != 1 {
		m.t.Errorf("the former members have disturbed %s", m.Name)
	}
}

// The survivors restart without a quorum, and so never become ready.
func TestRecoverQuorumOnlyOnTheNewestSurvivor(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(4)).start()
	older, newer := c.members[0], c.members[1]
	older.Stop()
	newer.put("key", "newest")
	for _, m := range c.members[1:] {
		m.Stop()
	}
	older.Launch()
	question := older.awaitRecoveryQuestion()
	newer.Launch()
	newer.recoverQuorum("", 1, "not confirmed")
	question.send("Y")
	if outcome := question.await("SE"); !strings.Contains(outcome, newer.PeerURL+") has newer data") {
		t.Fatalf("the survivor that returned during the question was ignored: %s", outcome)
	}
	newer.recoverQuorum("--yes", 0, older.PeerURL+"): last term")
	newer.expectValue("key", "newest")
	older.WaitExit()
	newer.expectUndisturbedBy(older, c.members[2], c.members[3])
}

func TestRecoverQuorumComparesAMemberWhoseAdditionWasMissed(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3), "--strict-reconfig-check=false").start()
	leader, followers := c.leader()
	older := followers[0]
	older.Stop()
	added := c.newMember()
	retry(t, leader.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{added.PeerURL}})
	added.AddFlags(initialCluster(leader, older, followers[1], added), "--initial-cluster-state=existing")
	added.Launch()
	added.put("key", "newest")
	leader.Kill()
	followers[1].Kill()
	added.recoverQuorum("", 1, "not confirmed")
	older.Launch()
	older.awaitLog("added new remote peer", 0)
	older.recoverQuorum("--yes", 1, added.PeerURL+") has newer data")
	added.recoverQuorum("--yes", 0)
	added.expectValue("key", "newest")
}

func TestRecoverQuorumNeverSucceedsTwice(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(4)).start()
	leader, followers := c.leader()
	leader.put("key", "kept")
	one, other := followers[0], followers[1]
	for _, m := range followers {
		retry(t, m.Range, &pb.RangeRequest{Key: []byte("key")})
	}
	followers[2].Kill()
	leader.Kill()
	first, second := one.awaitRecoveryQuestion(), other.awaitRecoveryQuestion()
	first.send("Y")
	first.await("LE")
	second.send("Y")
	if a, b := first.await("SE"), second.await("SE"); a == "S" && b == "S" {
		t.Fatal("both runs have succeeded")
	}
}

func TestRecoverQuorumBesideEtcd(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, append(kvorums(3), peers.EtcdProgram)).start()
	survivor, etcd := c.members[0], c.members[3]
	survivor.put("key", "kept")
	c.members[1].Kill()
	c.members[2].Kill()
	survivor.recoverQuorum("--yes", 1, etcd.PeerURL+") is running, and may have newer data")
	etcd.Kill()
	survivor.recoverQuorum("--yes --bump-revision=1000 --mark-compacted", 0)

	peers.Must(t, os.RemoveAll(etcd.DataDir))
	retry(t, survivor.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{etcd.PeerURL}})
	etcd.AddFlags(initialCluster(survivor, etcd), "--initial-cluster-state=existing")
	etcd.Launch()
	etcd.put("after", "1")
	etcd.expectValue("key", "kept")
	if revision := etcd.header().Revision; revision < 1000 {
		t.Errorf("etcd is at revision %d", revision)
	}
}
