package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// timed returns the sorted durations of so many consecutive requests, or the first error.
func timed(ctx context.Context, count int, request func(context.Context) error) ([]time.Duration, error) {
	var took []time.Duration
	for range count {
		begin := time.Now()
		if err := request(ctx); err != nil {
			return nil, err
		}
		took = append(took, time.Since(begin))
	}
	slices.Sort(took)
	return took, nil
}

func sending(m peers.Seat, op clientv3.Op) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := m.Conn.Do(ctx, op)
		return err
	}
}

// A busy host can only add time, and nothing makes two round trips shorter. The test therefore repeats
// each request until a quarter of a series stays below two.
func TestAFollowerNeedsOneRoundTrip(t *testing.T) {
	c := distantKvorum.start(t, 3, steadyLeader)
	members := peers.Seats(t, c.Members...)
	watch := members[2].Conn.Watch(t.Context(), "watched", clientv3.WithRev(1))
	for name, request := range map[string]func(context.Context) error{
		"Write": sending(members[1], clientv3.OpPut("a", "")),
		"Read":  sending(members[1], clientv3.OpGet("a")),
		"EventAtTheOtherFollower": func(ctx context.Context) error {
			if _, err := members[1].Conn.Put(ctx, "watched", ""); err != nil {
				return err
			}
			select {
			case response := <-watch:
				return response.Err()
			case <-ctx.Done():
				return ctx.Err()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			peers.Eventually(t, func() string {
				makeLeader(t, members, members[0])
				took := peers.MustValue(timed(peers.WithTimeout(t), 20, request))(t)
				if took[0] < regionTrip {
					t.Fatalf("a request took %v, so it cannot have reached a quorum", took[0])
				}
				if quartile := took[len(took)/4]; quartile > regionTrip*18/10 {
					return fmt.Sprintf("the lower quartile is %v, at a round trip of %v", quartile, regionTrip)
				}
				return ""
			})
		})
	}
}

// The followers of a distant leader are often ahead of it, which no check may take for a fault.
func TestDistantMembersReportNoDivergenceOrLag(t *testing.T) {
	const comparisons = "kvorum_digest_comparisons_total"
	c := distantKvorum.start(t, 3, steadyLeader, "--digest-check-time=1ms", "--corrupt-check-time=100ms",
		"--compact-hash-check-time=100ms", "--feature-gates=CompactHashCheck=true")
	l := startLoad(t, c)
	for range peers.Rounds(15) {
		before := c.Members[0].Metrics(t).Sum(comparisons, `"equal"`)
		l.awaitMore(t)
		compact(t, l.any)
		peers.Eventually(t, func() string {
			expectNoFindingOfState(t, c.Members[0])
			if c.Members[0].Metrics(t).Sum(comparisons, `"equal"`) == before {
				return "the leader has found no further digest equal"
			}
			return ""
		})
	}
	if alarms := peers.MustValue(l.any.AlarmList(peers.WithTimeout(t)))(t).Alarms; len(alarms) > 0 {
		t.Errorf("got the alarms %v", alarms)
	}
	for _, m := range c.Members {
		if n := m.Metrics(t).Sum(comparisons, `"different"`); n > 0 {
			t.Errorf("%s found %v digests different", m.Name, n)
		}
		if entries := m.EntriesOf("error"); len(entries) > 0 {
			t.Errorf("%s logged %v", m.Name, entries)
		}
		if m.LoggedPart("mismatch") > 0 {
			t.Errorf("%s logged %s", m.Name, m.LastLine("mismatch"))
		}
	}
	l.stopAndCheck(t, c.Members...)
}

// expectNoFindingOfState ignores the findings of `kvorumctl status` that a busy or full host can cause.
func expectNoFindingOfState(t *testing.T, m *peers.Server) {
	t.Helper()
	cmd := exec.CommandContext(peers.WithTimeout(t), filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl"),
		"status", "--write-out=json", "--endpoints="+m.Addr, "--dial-timeout=10s", "--command-timeout=10s")
	cmd.Env = []string{}
	output, exit := cmd.Output() // A finding also sets the exit code.
	var report struct {
		Members  []struct{ Status struct{ Lag int64 } }
		Findings []struct{ Code, Summary string }
	}
	if err := json.Unmarshal(output, &report); err != nil || len(report.Members) != 3 {
		t.Fatalf("kvorumctl status: %v, %v: %s", exit, err, output)
	}
	for _, member := range report.Members {
		if member.Status.Lag < 0 {
			t.Errorf("a member has a negative lag: %s", output)
		}
	}
	for _, finding := range report.Findings {
		if !slices.Contains([]string{"disk-low", "inodes-low", "member-slow", "fragmented"}, finding.Code) {
			t.Errorf("got the finding %s: %s", finding.Code, finding.Summary)
		}
	}
}
