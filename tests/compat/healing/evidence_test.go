package healing

// Tests the evidence on which both recovery commands refuse, and the remedies that they print.

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

const (
	discardNewer     = " --discard-newer-data"
	backupIsNewer    = "the backup is newer than this member"
	backupIsWritten  = "the backup is still being written"
	certificateFails = ", but the TLS handshake fails"
)

// paste runs a script with the tools in its PATH, and returns all its output.
func paste(t *testing.T, script string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "bash", "-c", script)
	cmd.Dir = t.TempDir()
	tools := filepath.Dir(peers.Kvorum(t)) + ":" + filepath.Dir(peers.Tool(t, "etcdctl"))
	cmd.Env = append(os.Environ(), "PATH="+tools+":"+os.Getenv("PATH"))
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// runRecovery runs a recovery command, expects its outcome and parts of its output, and returns that.
func (m *member) runRecovery(command string, succeeds bool, texts ...string) string {
	m.t.Helper()
	output, err := paste(m.t, "kvorumutl "+command+" --timeout=1m --data-dir "+m.DataDir)
	m.t.Logf("$ kvorumutl %s\n%s", command, output)
	if (err == nil) != succeeds {
		m.t.Fatalf("%s: got %v; want success=%t", m.Name, err, succeeds)
	}
	for _, text := range texts {
		if !strings.Contains(output, text) {
			m.t.Fatalf("%s: the output lacks %q", m.Name, text)
		}
	}
	return output
}

// advisedScripts returns each run of indented lines.
func advisedScripts(output string) []string {
	return regexp.MustCompile(`(?m)(^  \S.*\n)+`).FindAllString(output, -1)
}

func mustPaste(t *testing.T, script string) {
	t.Helper()
	if output, err := paste(t, script); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, output)
	}
}

// outliveNewerMembers leaves one member running, which has missed a write that the backup has.
func (c *cluster) outliveNewerMembers() (survivor *member, revision int64) {
	leader, followers := c.leader()
	leader.putBackedUp("key", "old")
	survivor = followers[0]
	survivor.hash()
	survivor.Stop()
	revision = leader.putBackedUp("key", "new")
	leader.Kill()
	followers[1].Kill()
	survivor.Launch()
	return survivor, revision
}

func TestRecoverQuorumAdvisesANewerBackup(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"AutoJoin", "Manual", "ManualWithWALDirAndKey"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newClusterAt(t, plainSite, kvorums(3), "--backup-url="+newDirectoryTarget(t).url)
			keys := filepath.Join(t.TempDir(), "it's a key")
			peers.Must(t, os.WriteFile(keys, []byte(strings.Repeat("7", 64)+"\n"), 0o600))
			for _, m := range c.members {
				if name == "AutoJoin" {
					m.AddFlags("--auto-join", "--backup-bootstrap=empty")
				} else if name != "Manual" {
					m.AddFlags("--wal-dir="+filepath.Join(t.TempDir(), "the wal"), "--backup-key-file="+keys)
				}
			}
			survivor, revision := c.start().outliveNewerMembers()
			steps := advisedScripts(survivor.runRecovery("recover-quorum --yes --bump-revision=1000 --mark-compacted",
				false, backupIsNewer, fmt.Sprintf("(revision %d)", revision), discardNewer,
				"start them or repair the network", map[bool]string{true: "with --cluster-exists"}[name == "AutoJoin"]))

			survivor.Stop()
			// If the test runs as root, the server's user is another one.
			owner := os.Getuid()
			if owner == 0 {
				owner = 990
				peers.Must(t, os.Chown(filepath.Join(survivor.DataDir, "member"), owner, owner))
			}
			mustPaste(t, steps[0])
			if name == "AutoJoin" {
				survivor.AddFlags("--cluster-exists")
			} else {
				mustPaste(t, fmt.Sprintf("! find %s/member ! -uid %d | grep .", survivor.DataDir, owner))
			}
			survivor.Launch()
			if name == "AutoJoin" {
				survivor.awaitWaiting("cluster_exists")
				mustPaste(t, strings.TrimSpace(steps[1])+" --yes")
			}
			survivor.expectValue("key", "new")
			if got := survivor.header().Revision; got != revision+1000 {
				t.Errorf("the restored member is at revision %d; want %d", got, revision+1000)
			}
			survivor.putBackedUp("after", "1")
			runTool(t, peers.Kvorumutl(t), "check", survivor.files("before-recovery-*")[0])
			if name == "AutoJoin" {
				for _, m := range c.members {
					if m != survivor {
						m.wipe()
						m.Launch()
					}
				}
				awaitVoters(t, c.members...)
			}
		})
	}
}

func TestRecoverQuorumDiscardsANewerBackupOnRequest(t *testing.T) {
	t.Parallel()
	c, _ := newBackedUpCluster(t, 3)
	c.members[0].runRecovery("recover-quorum --yes"+discardNewer, false, "a quorum exists")
	survivor, revision := c.outliveNewerMembers()
	// The survivor may not have learned its timeline yet.
	survivor.Stop()
	peers.Must(t, os.RemoveAll(filepath.Join(survivor.DataDir, "member", "BACKUP")))
	survivor.Launch()
	survivor.runRecovery("recover-quorum --yes", false, backupIsNewer, "has not recorded that timeline")
	survivor.runRecovery("recover-quorum --yes"+discardNewer, true, "GIVES UP the acknowledged writes",
		fmt.Sprintf("(revision %d)", revision), "join by themselves")
	survivor.expectValue("key", "old")
}

func TestRecoverQuorumSeesTheTimelineOfAnotherRecoveredSurvivor(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3), "--backup-url="+newDirectoryTarget(t).url).start()
	first, others := c.leader()
	first.putBackedUp("key", "old")
	second := others[0]
	second.hash()
	peers.Eventually(t, func() string {
		if name, _ := os.ReadFile(filepath.Join(second.DataDir, "member", "BACKUP")); len(name) == 0 {
			return "the member has not recorded its timeline"
		}
		return ""
	})
	second.Stop()
	others[1].Kill()
	first.runRecovery("recover-quorum --yes", true)
	revision := first.putBackedUp("key", "new")
	first.Kill()
	second.Launch()
	second.runRecovery("recover-quorum --yes", false, backupIsNewer, fmt.Sprintf("(revision %d)", revision))
}

func TestRecoverQuorumPrintsNoOldAddressAfterAMove(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(2)).start()
	m, moved := c.members[0], "http://"+peers.FreeAddr(t)
	c.members[1].Kill()
	m.Kill()
	m.AddFlags("--listen-peer-urls="+moved, "--initial-advertise-peer-urls="+moved)
	m.Launch()
	if len(advisedScripts(m.runRecovery("recover-quorum --yes", true, "with their new peer URLs"))) > 0 {
		t.Error("the command advises the old addresses")
	}
}

// The isolated leader appends more entries than the majority commits.
func TestRecoverQuorumSeesThroughTheLongLogOfADeposedLeader(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 3, 3, "--backup-url="+newDirectoryTarget(t).url, "--election-timeout=2000")
	old, others := h.start().leader()
	old.putBackedUp("key", "old")
	h.isolate(old)
	done := make(chan error)
	for range 20 {
		go func() {
			_, err := once(old.Put, &pb.PutRequest{Key: []byte("uncommitted")})
			done <- err
		}()
	}
	for range 20 {
		<-done
	}
	others[0].putBackedUp("key", "new")
	h.cutPower(others...)
	output := old.runRecovery("recover-quorum --yes", false, backupIsNewer)
	var own, backedUp int
	indexes := regexp.MustCompile(`index (\d+)`).FindAllStringSubmatch(output, -1)
	_, err := fmt.Sscan(indexes[0][1]+" "+indexes[1][1], &own, &backedUp)
	if err != nil || own <= backedUp {
		t.Errorf("the log ends at %d, and the backup at %d (%v); want a longer log", own, backedUp, err)
	}
}

func TestRecoveriesRefuseBesideAMajorityThatWritesTheBackup(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 3, 3, "--backup-url="+newDirectoryTarget(t).url, "--auto-join", "--auto-join-insecure")
	leader, followers := h.start().leader()
	leader.putBackedUp("key", "value")
	writes := startLoad(t, leader)
	alone := followers[0]
	h.isolate(alone)
	output := alone.runRecovery("recover-quorum --yes", false, backupIsWritten, "Repair the network")
	if len(advisedScripts(output)) > 0 {
		t.Error("the command advises a restore beside a running cluster")
	}
	h.network.Heal()
	alone.put("rejoined", "1")

	h.isolate(alone)
	alone.wipe()
	alone.Launch()
	alone.awaitWaiting("peer_unreachable")
	alone.runRecovery("recover-from-backup --yes", false, backupIsWritten, "Repair the network")
	h.network.Heal()
	awaitVoters(t, h.members...)
	writes.stopAndCheck(h.members...)
}

// listenAt accepts connections until the test ends, and closes each at once or never responds.
func listenAt(t *testing.T, address string, closes bool) {
	listener, err := net.Listen("tcp", address)
	peers.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			if closes {
				conn.Close()
			}
			defer conn.Close()
		}
	}()
}

func TestRecoverQuorumIsNotBlockedByASilentBackup(t *testing.T) {
	t.Parallel()
	address := peers.FreeAddr(t)
	listenAt(t, address, false)
	c := newClusterAt(t, plainSite, kvorums(2), "--backup-url=s3://bucket/kvorum?endpoint=http://"+address).start()
	c.members[1].Kill()
	began := time.Now()
	c.members[0].runRecovery("recover-quorum --yes", true, "NOT COMPARED: the target does not respond")
	if took := time.Since(began); took > 30*time.Second {
		t.Errorf("the recovery took %v", took)
	}
}

func TestRecoverQuorumRefusesAPeerThatFailsOnACertificate(t *testing.T) {
	t.Parallel()
	ca, foreign := peers.NewAuthority(t), separatePeerCA(t)
	ca.Run("init", "elsewhere=192.0.2.1", "revoked=127.0.0.1", "stranger=127.0.0.1")
	ca.Run("revoke", "members/revoked/peer")
	dialsAs := func(ca *peers.Authority, name string) []string {
		dir := ca.Path("members/" + name)
		return []string{"--peer-client-cert-file=" + dir + "/peer.pem", "--peer-client-key-file=" + dir + "/peer-key.pem"}
	}
	c := newClusterAt(t, ca.Site, append(kvorums(2), peers.EtcdProgram), "--peer-client-cert-auth",
		"--peer-cert-allowed-cn=m1,m2,m3,elsewhere,revoked").start()
	m, others := c.members[0], c.members[1:]
	restart := func(flags ...string) {
		m.Kill()
		m.AddFlags(slices.Concat(ca.Site(0).Flags, dialsAs(ca, "m1"), []string{"--tls-max-version="}, flags)...)
		m.Launch()
	}
	// No leader may reach the member, as if the peers rejected its server certificate too.
	unreachable := "--listen-peer-urls=https://" + peers.FreeAddr(t)
	for _, flags := range [][]string{
		dialsAs(foreign, "m1"),
		append(dialsAs(foreign, "m1"), "--tls-max-version=TLS1.2"),
		dialsAs(ca, "stranger"),
		dialsAs(ca, "elsewhere"),
		dialsAs(ca, "revoked"),
		{"--peer-trusted-ca-file=" + foreign.Path("members/m1/ca.pem")},
	} {
		t.Log(flags)
		restart(append(flags, unreachable)...)
		m.runRecovery("recover-quorum --yes", false, "Correct the peer certificate",
			others[0].PeerURL+")"+certificateFails, others[1].PeerURL+")"+certificateFails)
	}
	m.runRecovery("recover-quorum"+discardNewer, false, "GIVES UP any data of the server at m2", "not confirmed")
	others[0].put("key", "kept")
	restart("--listen-peer-urls=" + m.PeerURL)
	m.hash()
	m.expectValue("key", "kept")

	for i, other := range others {
		other.Kill()
		listenAt(t, strings.TrimPrefix(other.PeerURL, "https://"), i == 0)
	}
	m.runRecovery("recover-quorum --yes", true)
}

func TestRecoverQuorumRefusesAPeerWithOtherTLSSettings(t *testing.T) {
	t.Parallel()
	const suites = "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_%[1]s,TLS_ECDHE_RSA_WITH_AES_%[1]s"
	c := newClusterAt(t, mainCA(t).Site, append(kvorums(2), peers.EtcdProgram), "--tls-max-version=TLS1.2",
		fmt.Sprintf(suites, "128_GCM_SHA256")).start()
	m := c.members[0]
	for _, flags := range [][]string{
		{fmt.Sprintf(suites, "256_GCM_SHA384")},
		{"--cipher-suites=", "--tls-min-version=TLS1.3", "--tls-max-version=TLS1.3"},
	} {
		m.Kill()
		m.AddFlags(flags...)
		m.Launch()
		m.runRecovery("recover-quorum --yes", false, "the TLS versions or the cipher suites",
			c.members[1].PeerURL+")"+certificateFails, c.members[2].PeerURL+")"+certificateFails)
	}
}

// etcd reads its key at each handshake, and keeps its quorum over the existing connections.
func TestRecoverQuorumRefusesAnEtcdPeerWithAnUnusableKey(t *testing.T) {
	t.Parallel()
	ca := mainCA(t)
	c := newClusterAt(t, ca.Site, append(kvorums(1), peers.EtcdProgram, peers.EtcdProgram))
	var keys []string
	for i, m := range c.members[1:] {
		key := peers.MustValue(os.ReadFile(ca.Path(fmt.Sprintf("members/m%d/peer-key.pem", i+2))))(t)
		keys = append(keys, filepath.Join(t.TempDir(), "peer-key.pem"))
		peers.Must(t, os.WriteFile(keys[i], key, 0o600))
		m.AddFlags("--peer-key-file=" + keys[i])
	}
	m := c.start().members[0]
	m.Kill()
	for _, key := range keys {
		peers.Must(t, os.Truncate(key, 0))
	}
	m.Launch()
	m.runRecovery("recover-quorum --yes", false, c.members[1].PeerURL+")"+certificateFails, "internal error")
}

func TestRecoverFromBackupRefusesAPeerThatFailsOnACertificate(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, mainCA(t).Site, kvorums(3), "--auto-join", "--client-cert-auth",
		"--peer-cert-allowed-cn=m1,m2,m3", "--backup-url="+newDirectoryTarget(t).url).start()
	leader, followers := c.leader()
	leader.putBackedUp("key", "value")
	m := followers[0]
	m.wipe()
	m.AddFlags(peerTLS(separatePeerCA(t), 0)...)
	m.Launch()
	m.awaitWaiting("peer_unreachable")
	m.runRecovery("recover-from-backup --yes", false, leader.PeerURL+certificateFails)
	m.runRecovery("recover-from-backup"+discardNewer, false, "GIVES UP any data", "not confirmed")
	m.Kill()
	m.AddFlags(peerTLS(mainCA(t), slices.Index(c.members, m))...)
	m.Launch()
	awaitVoters(t, c.members...)
}

func TestRecoverQuorumPrintsHowToRegrow(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3)).start()
	survivor, lost := c.leader()
	survivor.put("key", "kept")
	for _, m := range lost {
		m.wipe()
	}
	output := survivor.runRecovery("recover-quorum --yes", true)
	start := regexp.MustCompile(`^Start (\S+) with an empty data directory and (.*)`)
	exports := ""
	for line := range strings.Lines(output) {
		if match := start.FindStringSubmatch(line); match != nil {
			survivor.put("quorum", "is kept before the learner starts")
			m := lost[slices.IndexFunc(lost, func(m *member) bool { return m.Name == match[1] })]
			m.AddFlags(strings.Fields(match[2])...)
			m.Launch()
		} else if strings.HasPrefix(line, "  export ") {
			exports += line
		} else if strings.HasPrefix(line, "  ") {
			peers.Eventually(t, func() string {
				if output, err := paste(t, exports+line); err != nil {
					return fmt.Sprintf("%s: %v: %s", line, err, output)
				}
				return ""
			})
		}
	}
	awaitVoters(t, c.members...)
	for _, m := range lost {
		m.expectValue("key", "kept")
	}
}
