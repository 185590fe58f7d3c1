package healing

// These tests verify that a leftover --force-new-cluster spares a serving majority.

import (
	"crypto/sha256"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

const (
	forceNewCluster = "--force-new-cluster"
	forceRefusal    = "a quorum of the other voters is serving"
	// The systemd unit does not restart a member after this exit code.
	forceRefusalCode = 78
)

// fileHashes returns the hash of each file in the data directory.
func (m *member) fileHashes() map[string][sha256.Size]byte {
	m.t.Helper()
	hashes := map[string][sha256.Size]byte{}
	peers.Must(m.t, filepath.WalkDir(m.DataDir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		contents, err := os.ReadFile(path)
		hashes[path] = sha256.Sum256(contents)
		return err
	}))
	return hashes
}

func (m *member) expectPreflightRefusesForce(want bool) {
	m.t.Helper()
	out, passed := m.Preflight()
	if _, removed, _ := strings.Cut(out, "a start removes all other members: "); !strings.Contains(removed, "), ") {
		m.t.Errorf("--preflight of %s does not name the two other members:\n%s", m.Name, out)
	}
	if passed == want || strings.Contains(out, forceRefusal) != want {
		m.t.Errorf("--preflight of %s: want a refusal: %t, got:\n%s", m.Name, want, out)
	}
}

// expectForceRefused launches the stopped member, which must exit and leave its files unchanged.
func (m *member) expectForceRefused() {
	m.t.Helper()
	before := m.fileHashes()
	m.Launch()
	if code := m.WaitExit(); code != forceRefusalCode || m.LoggedPart(forceRefusal) == 0 ||
		m.LoggedPart("before any other member is stopped") == 0 {
		m.t.Fatalf("%s has exited with code %d: %s", m.Name, code, m.LastLine(`"level":"fatal"`))
	}
	if !maps.Equal(before, m.fileHashes()) {
		m.t.Errorf("the refusal has changed the files of %s", m.Name)
	}
}

// The other voters are not in the member's --initial-cluster.
func TestLeftoverForceSparesAGrownCluster(t *testing.T) {
	t.Parallel()
	c, _ := newBackedUpCluster(t, 1, "--max-learners=2")
	first := c.members[0]
	first.Stop()
	first.AddFlags(forceNewCluster)
	first.Start()
	launch(c.newMember(), c.newMember())
	awaitVoters(t, c.members...)
	first.expectPreflightRefusesForce(true)

	first.Kill() // It leads, so the others are still electing a leader at its next start.
	first.expectForceRefused()
	c.members[1].put("key", "meanwhile")
	first.AddFlags(forceNewCluster + "=false")
	first.Start()
	first.expectValue("key", "meanwhile")
	awaitVoters(t, c.members...)
}

func TestForceIsRefusedOnlyWhileTheOthersServe(t *testing.T) {
	t.Parallel()
	for name, others := range map[string]peers.Program{
		"Kvorum": peers.KvorumProgram, "Etcd": peers.EtcdProgram,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// With etcd, the forced start is also the conversion of etcd's directory.
			c := newClusterAt(t, mainCA(t).Site, []peers.Program{others, others, others},
				"--peer-client-cert-auth", "--snapshot-count=5").start()
			m := c.members[0]
			for range 8 {
				m.put("key", "value")
			}
			m.Stop()
			c.members[1].put("other key", "meanwhile")
			m.Becomes(peers.KvorumProgram)
			m.AddFlags(forceNewCluster)
			m.expectPreflightRefusesForce(true)
			m.expectForceRefused()

			c.members[2].Kill()
			m.expectPreflightRefusesForce(false)
			for range 2 {
				m.Start()
				awaitVoters(t, m)
				m.expectValue("key", "value")
				m.Stop()
			}
		})
	}
}
