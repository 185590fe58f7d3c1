package healing

// These tests cover when a member gives up its files, and when it must not.

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// flushRandomValues writes a large value to each key and restarts the member, which moves the values
// to an SST file. It returns the value of "key".
func (m *member) flushRandomValues(keys []string) string {
	m.t.Helper()
	values := map[string][]byte{}
	for _, key := range keys {
		values[key] = make([]byte, 256<<10)
		rand.Read(values[key])
		m.put(key, string(values[key]))
	}
	m.Stop()
	m.Launch()
	m.id()
	return string(values["key"])
}

func TestDamagedBackendIsReplaced(t *testing.T) {
	t.Parallel()
	// A start reads the block of a lone value, which also holds other records, but not the block of a
	// value between two others.
	for name, keys := range map[string][]string{
		"FoundAtStart": {"key"}, "FoundWhileRunning": {"before", "key", "after"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3).start()
			_, followers := c.leader()
			m := followers[0]
			formerID := m.id()
			value := m.flushRandomValues(keys)
			if name == "FoundAtStart" {
				m.Stop()
			}
			d := m.invert("member/store-*/*.sst", value[100_000:100_032])
			if m.Running() {
				if response, err := once(m.Hash, &pb.HashRequest{}); err == nil {
					t.Fatalf("the member has hashed a damaged file: %v", response)
				}
				if code := m.WaitExit(); code != 1 {
					t.Fatalf("the member exited with code %d", code)
				}
			}
			m.Launch() // As a supervisor would.
			peers.Eventually(t, func() string {
				if !d.isIn(m.copyDir()) {
					return "the damaged file has not been moved aside"
				}
				return ""
			})
			awaitVoters(t, c.members...)
			if m.id() == formerID {
				t.Error("the member has its former ID")
			}
			m.expectValue("key", value)
			if m.metric("kvorum_auto_join_damaged_copy") != 1 {
				t.Error("the metric does not show the damaged copy")
			}
			peers.Must(t, os.RemoveAll(m.copyDir()))
			peers.Eventually(t, func() string {
				if m.metric("kvorum_auto_join_damaged_copy") != 0 {
					return "the metric still shows the deleted copy"
				}
				return ""
			})
		})
	}
}

func TestDamagedFilesStayUntilTheRemovalHasCommitted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	leader, followers := c.leader()
	damaged, down := followers[0], followers[1]
	d := damaged.stopAndDamageWAL()
	down.Kill()
	unchanged := leader.membershipChange()
	damaged.Launch()
	damaged.awaitLog("auto-join found damaged files; requesting the removal of this member", 0)
	consistently(t, silence*3/2, anyOf(serving(damaged), unchanged, func() string {
		if !d.isIn(damaged.DataDir) {
			return "the files were moved although the cluster has no quorum"
		}
		return ""
	}))
	down.Launch()
	awaitVoters(t, c.members...)
	if !d.isIn(damaged.copyDir()) {
		t.Error("the damaged file was not kept")
	}
}

func TestOnlyMemberKeepsItsDamagedFiles(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1, "--auto-join-bootstrap").start().members[0]
	d := m.stopAndDamageWAL()
	m.Launch()
	consistently(t, silence*3/2, anyOf(serving(m), func() string {
		if !d.isIn(m.DataDir) {
			return "the only copy of the data was moved"
		}
		return ""
	}))
}

func TestMemberStopsIfADamagedCopyExists(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	leader, followers := c.leader()
	m := followers[0]
	unchanged := leader.membershipChange()
	d := m.stopAndDamageWAL()
	earlier := filepath.Join(m.copyDir(), "member", "earlier")
	peers.Must(t, os.MkdirAll(earlier, 0o700))
	m.Launch()
	if code := m.WaitExit(); code != 1 || m.LoggedPart("already holds a damaged copy") == 0 {
		t.Errorf("the member exited with code %d: %s", code, m.LastLine(`"msg"`))
	}
	if _, err := os.Stat(earlier); err != nil || !d.isIn(m.DataDir) {
		t.Errorf("the earlier copy or the damaged file is gone: %v", err)
	}
	if why := unchanged(); why != "" {
		t.Error(why)
	}
}

func TestIOErrorIsNotTakenForDamage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3).start()
	_, followers := c.leader()
	m := followers[0]
	id := m.id()
	m.put("key", "value")
	m.Stop()
	for _, pattern := range []string{"member/wal/*.wal", "member/store-*/*.sst", "member/store-*/MANIFEST-*"} {
		// A symbolic link to itself cannot be opened, even by root.
		path, kept := m.files(pattern)[0], filepath.Join(t.TempDir(), "kept")
		peers.Must(t, os.Rename(path, kept))
		peers.Must(t, os.Symlink(path, path))
		m.Launch()
		if code := m.WaitExit(); code != 1 || m.hasCopy() {
			t.Fatalf("with an unreadable %s, the member exited with code %d or moved its files", pattern, code)
		}
		peers.Must(t, os.Rename(kept, path))
	}
	m.Launch()
	awaitVoters(t, c.members...)
	if m.id() != id {
		t.Error("the member has been replaced")
	}
}

func TestCorruptAlarmIsLeftToTheOperator(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "--auto-maintenance").start()
	leader, followers := c.leader()
	m := followers[0]
	unchanged := leader.membershipChange()
	leader.raise(pb.AlarmType_CORRUPT, m.id())
	m.Stop()
	m.Launch()
	consistently(t, silence*3/2, anyOf(unchanged, func() string {
		if m.hasCopy() || !leader.hasAlarm(pb.AlarmType_CORRUPT) {
			return "the member has moved its files, or the alarm was cleared"
		}
		return ""
	}))
}
