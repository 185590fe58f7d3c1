package healing

import (
	"fmt"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

const stopDelayed = "auto-join delays the stop, because the quorum needs this member"

func (m *member) sendSIGTERM() {
	m.t.Helper()
	peers.Must(m.t, syscall.Kill(m.Pid(), syscall.SIGTERM))
}

// terminateAll sends SIGTERM to all members at once, and waits until they have exited.
func terminateAll(members ...*member) {
	for _, m := range members {
		m.sendSIGTERM()
	}
	for _, m := range members {
		m.WaitExit()
	}
}

func TestRefreshWithoutTheHookKeepsTheData(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"leader first", "leader second", "all at once"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, drainFlags...).start()
			leader, followers := c.leader()
			old := []*member{leader, followers[0], followers[1]}
			if order == "leader second" {
				old[0], old[1] = old[1], old[0]
			}
			writes := startLoad(t, old...)
			writes.awaitProgress()
			for _, m := range old {
				c.startSpare()
				if order != "all at once" {
					terminateAll(m)
				}
			}
			if order == "all at once" {
				terminateAll(old...)
			}

			// The last old voter is not dead yet, so one new host is still a spare.
			var voters []*member
			for _, m := range c.members[3:] {
				if m.Logged("auto-join is joining the cluster") > 0 {
					voters = append(voters, m)
				}
			}
			if len(voters) != 2 {
				t.Fatalf("%d new hosts have joined; want 2", len(voters))
			}
			writes.writers.Go(func() { writes.write(writes.ctx, voters[0]) })
			writes.stopAndCheck(voters...)
		})
	}
}

func TestRestartsAndAStopOfTheWholeClusterRemoveNobody(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, drainFlags...).start()
	voters := slices.Clone(c.members)
	unchanged := voters[0].membershipChange()
	spare := c.startSpare()
	for _, m := range voters {
		m.Stop()
		if m == voters[1] { // A reboot lasts longer than the wait that a delayed stop allows.
			consistently(t, silence+4*electionTimeout, unchanged)
		}
		m.Start()
		awaitVoters(t, voters...)
		if m.Logged(stopDelayed) > 0 {
			t.Errorf("%s has delayed its restart", m.Name)
		}
	}

	for name, stop := range map[string]func(){
		"at once": func() { terminateAll(c.members...) },
		"spare first": func() {
			for _, m := range slices.Backward(c.members) {
				m.Stop()
			}
		},
	} {
		began := time.Now()
		stop()
		if took := time.Since(began); took > 2*silence {
			t.Errorf("%s: the stop took %v", name, took)
		}
		waits := spare.Logged("auto-join is waiting")
		launch(voters...)
		awaitVoters(t, voters...)
		spare.Launch()
		spare.awaitLog("auto-join is waiting", waits)
		spare.awaitWaiting("cluster_full")
		if why := unchanged(); why != "" {
			t.Fatalf("%s: %s", name, why)
		}
	}
}

func TestADelayedStopServesAndEndsWithItsCause(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, drainFlags...)
	first, second, third := c.members[0], c.members[1], c.members[2]
	address := fmt.Sprintf("@kvorum-stop-%d", os.Getpid())
	systemd := peers.MustValue(net.ListenPacket("unixgram", address))(t)
	defer systemd.Close()
	second.Wrap("env", "NOTIFY_SOCKET="+address)
	c.start()
	// This newcomer never joins, so the delay lasts for as long as the test needs.
	newcomer := c.newMember("--max-learners=2")
	newcomer.Launch()
	newcomer.awaitWaiting("settings_differ")

	first.Stop()
	second.sendSIGTERM()
	peers.Must(t, systemd.SetReadDeadline(time.Now().Add(peers.WaitTimeout)))
	for _, want := range []string{"READY=1", "EXTEND_TIMEOUT_USEC=690000000"} {
		buffer := make([]byte, 100)
		if n, _, err := systemd.ReadFrom(buffer); err != nil || string(buffer[:n]) != want {
			t.Fatalf("systemd has received %q, %v; want %q", buffer[:max(n, 0)], err, want)
		}
	}
	second.put("key", "value")
	first.Start()
	second.WaitExit()

	second.Start()
	awaitVoters(t, first, second, third)
	second.Stop()
	peers.Must(t, syscall.Kill(first.Pid(), syscall.SIGINT))
	first.awaitLog(stopDelayed, 0)
	peers.Must(t, syscall.Kill(first.Pid(), syscall.SIGINT))
	first.WaitExit()
	if first.LoggedPart("SIGINT has ended the delay") == 0 {
		t.Error("the second SIGINT has not ended the delay")
	}
	first.Start()

	delays := third.Logged(stopDelayed)
	third.sendSIGTERM()
	third.awaitLog(stopDelayed, delays)
	newcomer.Stop()
	third.WaitExit()
}
