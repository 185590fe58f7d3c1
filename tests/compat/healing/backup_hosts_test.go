package healing

// These tests replace the hosts of a cluster that has a continuous backup.

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// newClusterWithShortLog starts three members, whose replacements join by a snapshot. The first
// member is the preferred leader.
func newClusterWithShortLog(t *testing.T, target backupTarget) *cluster {
	c := newCluster(t, 3, "--backup-url="+target.url, "--auto-join-bootstrap",
		"--snapshot-count=5", "--snapshot-catchup-entries=1").withPriorities(2, 1, 1).start()
	c.members[0].awaitLeading()
	for _, m := range c.members {
		m.awaitMetric("kvorum_backup_revision", 1)
	}
	return c
}

func (m *member) awaitMetric(series string, want float64) {
	m.t.Helper()
	peers.Eventually(m.t, func() string {
		if got := m.metric(series); got != want {
			return fmt.Sprintf("%s of %s is %v; want %v", series, m.Name, got, want)
		}
		return ""
	})
}

// renew writes 32 revisions, and then starts the member without its data.
func (c *cluster) renew(m *member, flags ...string) {
	m.t.Helper()
	for i := range 32 {
		m.put("key", fmt.Sprint(i))
	}
	m.wipe()
	m.AddFlags(flags...)
	m.Launch()
	awaitVoters(m.t, c.members...)
}

func TestNewHostsWithoutTheBackupMountRaiseAnAlert(t *testing.T) {
	t.Parallel()
	c := newClusterWithShortLog(t, newDirectoryTarget(t))
	for _, m := range c.members {
		c.renew(m, "--backup-url="+newDirectoryTarget(t).url)
	}
	for _, m := range c.members {
		m.awaitMetric("kvorum_backup_timeline_vanished", 1)
	}
	c.members[0].awaitFinding("backup-timeline-vanished")
	c.members[0].awaitMetric("kvorum_backup_timelines_differ", 1)
}

func TestTimelineOutlivesALeaderThatIsReplacedDuringAnOutage(t *testing.T) {
	t.Parallel()
	target := newDirectoryTarget(t)
	c := newClusterWithShortLog(t, target)
	leader := c.members[0]
	target.stop()
	c.renew(leader)
	leader.awaitLeading()
	// Otherwise, the interim leader could continue the timeline before the new one looks for it.
	for _, m := range c.members[1:] {
		m.Kill()
		m.Launch()
		m.put("key", "value")
	}
	leader.awaitLeading()
	target.start()
	leader.putBackedUp("key", "last")

	dir := strings.TrimPrefix(target.url, "file://")
	if timelines, _ := filepath.Glob(dir + "/v1/*"); len(timelines) != 1 {
		t.Fatalf("the timelines are %q", timelines)
	}
	peers.Eventually(t, func() string {
		list := string(runTool(t, peers.Kvorumutl(t), "backup", "list", target.url, "-w", "json"))
		if strings.Count(list, `"firstRevision"`) != 1 {
			return "the backup has several chains: " + list
		}
		return ""
	})
	leader.awaitMetric("kvorum_backup_recent_gap", 0)
	restoreSnapshot(t, target.url, "--to-revision=16")
}

func TestRenewalOfAllHostsDuringAnOutageReportsTheGap(t *testing.T) {
	t.Parallel()
	target := newDirectoryTarget(t)
	c := newClusterWithShortLog(t, target)
	target.stop()
	for _, m := range c.members {
		c.renew(m)
	}
	target.start()
	c.members[0].putBackedUp("key", "last")
	c.members[0].awaitFinding("backup-gap")
	c.members[0].awaitMetric("kvorum_backup_recent_gap", 1)
}
