package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// Two of three members are lost for good; the third goes on alone, with its data, and others are
// added to it. The operator sees the same on the way with either program.
func TestForceNewCluster(t *testing.T) {
	for name, flags := range map[string][]string{
		"WholeLog":              {"--snapshot-count=100000"},
		"LogBehindSnapshot":     {"--snapshot-count=20", "--snapshot-catchup-entries=5"},
		"WithoutStrictReconfig": {"--strict-reconfig-check=false"},
	} {
		if testing.Short() && name != "WholeLog" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			ours := forceNewCluster(t, ourProgram, flags)
			if testing.Short() {
				return
			}
			if theirs := forceNewCluster(t, etcd, flags); !slices.Equal(ours, theirs) {
				t.Errorf("what is to be seen:\n%s\n\nof the reference:\n%s", strings.Join(ours, "\n"),
					strings.Join(theirs, "\n"))
			}
		})
	}
}

// forceNewCluster goes through it with one program and returns what was to be seen.
func forceNewCluster(t *testing.T, program peers.Program, flags []string) []string {
	c := peers.StartCluster(t, programs{program, program, program}, flags...)
	writeMany(t, c.Client(t, c.Members...), "before/", 100, 100)
	kept, lost := follower(t, c)
	awaitValue(t, kept, "before/99")
	peers.Eventually(t, func() string {
		if program != etcd && metric(t, kept, "kvorum_applied_unsynced_entries") > 0 {
			return "the survivor has not synced all entries that it has applied"
		}
		return ""
	})
	keptID := id(t, kept)
	var seen []string
	see := func(when string) {
		t.Helper()
		seen = append(seen, when+": "+strings.Join(membersOf(t, kept, keptID), ", "))
	}
	for _, m := range lost {
		m.Kill()
	}
	// The reference drops what it does not know to be committed, acknowledged or not, if it is killed.
	end := kept.Kill
	if program == etcd {
		end = kept.Stop
	}
	end()

	kept.AddFlags("--force-new-cluster=true")
	kept.Start()
	see("forced")
	seen = append(seen, fmt.Sprint("said so: ", kept.Logged("forcing restart member")))
	expectBefore(t, kept)
	writeMany(t, kept.Client(t), "alone/", 20, 100)
	end()
	kept.Start() // a unit file that keeps the flag
	see("forced again")
	expect(t, kept, "alone/19", string(make([]byte, 100)))
	kept.Stop()
	kept.AddFlags("--force-new-cluster=false")
	kept.Start()
	see("started without it")

	// One of each program joins; the ids and URLs of the lost ones play no part.
	second := join(t, c, program, kept)
	third := join(t, c, ourProgram, kept, second)
	see("three again")
	for _, m := range []*peers.Server{kept, second, third} {
		expectBefore(t, m)
		writeMany(t, m.Client(t), "at "+m.Name+"/", 5, 100)
	}
	awaitEqual(t, kept, second, third)
	kept.Kill()
	peers.Eventually(t, func() string {
		if _, err := second.Client(t).Put(peers.WithTimeout(t), "without the first", "x"); err != nil {
			return err.Error()
		}
		return ""
	})
	return seen
}

// The raft log was put back from a copy that is older than the store. Nothing may be made of that, so
// that the right log still makes up for it.
func TestForceNewClusterOnAnOlderLogIsRefused(t *testing.T) {
	for _, s := range peers.StartBoth(t) {
		log := filepath.Join(s.DataDir, "member", "wal")
		older, right := filepath.Join(t.TempDir(), "older"), filepath.Join(s.DataDir, "right")
		writeMany(t, s.Client(t), "copied/", 5, 100)
		s.Stop()
		must(t, os.CopyFS(older, os.DirFS(log)))
		s.Start()
		writeMany(t, s.Client(t), "later/", 5, 100)
		s.Stop()

		must(t, os.Rename(log, right))
		must(t, os.CopyFS(log, os.DirFS(older)))
		s.AddFlags("--force-new-cluster=true")
		s.Launch()
		if code := s.WaitExit(); code == 0 || s.LoggedPart("exceeds the last WAL entry index") == 0 {
			t.Errorf("%s ends with %d", s.Name, code)
		}
		must(t, os.RemoveAll(log))
		must(t, os.Rename(right, log))
		s.Start()
		expect(t, s, "later/4", string(make([]byte, 100)))
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// membersOf returns what `member list` says of each member, with places named and the survivor's id.
func membersOf(t testing.TB, m *peers.Server, keptID uint64) []string {
	t.Helper()
	answer, err := m.Client(t).MemberList(peers.WithTimeout(t))
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, member := range answer.Members {
		text := fmt.Sprintf("started %v, learner %v, %d peer URLs, %d client URLs", member.Name != "",
			member.IsLearner, len(member.PeerURLs), len(member.ClientURLs))
		if member.ID == keptID {
			own := member.Name == m.Name && slices.Equal(member.PeerURLs, []string{m.PeerURL})
			text += fmt.Sprintf(", the survivor with its own name and URL %v", own)
		}
		list = append(list, text)
	}
	slices.Sort(list) // by no id
	return list
}

// expectBefore reads what was written before the members were lost.
func expectBefore(t testing.TB, m *peers.Server) {
	t.Helper()
	answer, err := m.Client(t).Get(peers.WithTimeout(t), "before/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		t.Fatal(err)
	}
	if answer.Count != 100 {
		t.Errorf("%s has %d of 100 keys", m.Name, answer.Count)
	}
}
