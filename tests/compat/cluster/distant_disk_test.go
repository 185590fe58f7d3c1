package cluster

// These tests give distant members bad disks. The leader announces entries that such followers cannot
// commit, and reads must not wait for those.

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

const (
	slowSync = time.Second
	// A request that waits for no slow sync needs three round trips at most. The rest is for a busy host.
	fastRequest = slowSync / 2
	// A follower stops responding to heartbeats when its WAL has stalled for an election timeout. Reads
	// must be fast until then, and the last series must have time to end.
	badDiskTimeout = 6 * time.Second
	badDiskWindow  = badDiskTimeout / 2
)

// startDistantWithDisks returns three members, of which the first leads. `prepare` precedes each start.
func startDistantWithDisks(t *testing.T, prepare func(*peers.Server)) []peers.Seat {
	site := func(int) peers.Site {
		site := distantKvorum.site(t)
		site.Disk = peers.SlowDisk(t)
		return site
	}
	c := peers.NewClusterAt(t, site, distantKvorum.programs, fmt.Sprint("--election-timeout=", badDiskTimeout.Milliseconds()))
	for _, m := range c.Members {
		prepare(m)
	}
	c.Start()
	distantKvorum.chooseLeader(t, c)
	return peers.Seats(t, c.Members...)
}

// writeMeanwhile starts a put at each member in turn until the test ends, whether or not earlier ones return.
func writeMeanwhile(t *testing.T, members []peers.Seat) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for i, tick := 0, time.Tick(loadPause); t.Context().Err() == nil; i++ {
			running.Go(func() { _, _ = members[i%len(members)].Conn.Put(t.Context(), "meanwhile", "") })
			<-tick
		}
	})
}

// expectFast sends series of the requests to each member for badDiskWindow. No request may fail, and the
// lower quartile of each series must be fast.
func expectFast(t *testing.T, members []peers.Seat, ops ...clientv3.Op) {
	ctx := peers.WithTimeout(t)
	end := time.Now().Add(badDiskWindow)
	atEach(members, func(m peers.Seat) {
		for time.Now().Before(end) {
			for _, op := range ops {
				took, err := timed(ctx, 5, sending(m, op))
				if err != nil || took[len(took)/4] > fastRequest {
					t.Errorf("%s: requests (reads: %v) took %v, with the error %v", m.Name, op.IsGet(), took, err)
					return
				}
			}
		}
	})
}

func TestOneSlowDiskDelaysNoDistantMember(t *testing.T) {
	for slow, role := range []string{"Leader", "Follower"} {
		t.Run(role, func(t *testing.T) {
			members := startDistantWithDisks(t, func(*peers.Server) {})
			writeMeanwhile(t, members)
			members[slow].Disk().SetDelay(slowSync)
			expectFast(t, members, clientv3.OpPut("a", ""), clientv3.OpGet("meanwhile"))
		})
	}
}

// forTwoDisks runs a test with the indexes of two members that have bad disks, and of the healthy one.
func forTwoDisks(t *testing.T, test func(t *testing.T, bad [2]int, healthy int)) {
	t.Run("BothFollowers", func(t *testing.T) { test(t, [2]int{1, 2}, 0) })
	t.Run("LeaderAndFollower", func(t *testing.T) {
		peers.FullOnly(t)
		test(t, [2]int{0, 1}, 2)
	})
}

func TestDistantReadsStayFastOnTwoBadDisks(t *testing.T) {
	for name, fault := range map[string]func(peers.Seat){
		"Slow":    func(m peers.Seat) { m.Disk().SetDelay(slowSync) },
		"Stalled": func(m peers.Seat) { m.Disk().Stall() },
	} {
		t.Run(name, func(t *testing.T) {
			forTwoDisks(t, func(t *testing.T, bad [2]int, _ int) {
				members := startDistantWithDisks(t, func(*peers.Server) {})
				writeMeanwhile(t, members)
				for _, i := range bad {
					fault(members[i])
					defer members[i].Disk().Resume()
				}
				expectFast(t, members, clientv3.OpGet("meanwhile"))
			})
		})
	}
}

func TestDistantReadsStayFastOnTwoFullDisks(t *testing.T) {
	if err := exec.Command("unshare", "--mount", "true").Run(); err != nil {
		t.Skipf("a member's own volume requires a mount namespace: %v", err)
	}
	forTwoDisks(t, func(t *testing.T, bad [2]int, healthy int) {
		members := startDistantWithDisks(t, func(m *peers.Server) {
			m.Wrap("unshare", "--mount", "sh", "-c",
				`mkdir -p "$0" && mount -t tmpfs -o size=300m,mode=700 tmpfs "$0" && exec "$@"`, m.DataDir)
		})
		writeMeanwhile(t, members)
		for _, i := range bad {
			fillVolume(t, members[i])
		}
		expectFast(t, members[healthy:healthy+1], clientv3.OpGet("meanwhile"))
	})
}

// fillVolume takes the free space of the member's volume, and returns once the member rejects writes.
func fillVolume(t *testing.T, m peers.Seat) {
	dir := fmt.Sprintf("/proc/%d/root%s", m.Pid(), m.DataDir)
	peers.Eventually(t, func() string {
		var volume syscall.Statfs_t
		peers.Must(t, syscall.Statfs(dir, &volume))
		file := peers.MustValue(os.CreateTemp(dir, "other"))(t)
		defer file.Close()
		// This fails if the member has allocated space meanwhile, and the next attempt repeats it.
		_ = syscall.Fallocate(int(file.Fd()), 0, 0, int64(volume.Bavail)*volume.Bsize)
		ctx, cancel := context.WithTimeout(t.Context(), operationTimeout)
		defer cancel()
		if _, err := m.Conn.Put(ctx, "a", ""); err == nil || !strings.Contains(err.Error(), "space exceeded") {
			return fmt.Sprintf("a put at %s returned %v", m.Name, err)
		}
		return ""
	})
}
