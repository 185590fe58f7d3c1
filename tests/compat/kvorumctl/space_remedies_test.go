package kvorumctl

// These tests cause each finding about space, and follow the remedy that the status prints.

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

const (
	spaceQuota     = "--quota-backend-bytes=4000000"
	spaceUnlimited = 1 << 60
)

type spaceTrial struct {
	t            *testing.T
	members      []*peers.Server // The first is a voter.
	code, remedy string          // The finding to cure.
}

// startSpaceCluster starts the voters and learners. `prepare` may add flags to each.
func startSpaceCluster(t *testing.T, voters int, learners []peers.Program, prepare func(*peers.Server),
) *spaceTrial {
	c := peers.NewClusterAt(t, plainSite, slices.Repeat([]peers.Program{ours}, voters),
		"--strict-reconfig-check=false", "--unsafe-no-fsync")
	for _, m := range c.Members {
		prepare(m)
	}
	c.Start()
	for _, program := range learners {
		m := c.NewMember(program, c.Members...)
		prepare(m)
		peers.MustValue(c.Members[0].Client(t).MemberAddAsLearner(peers.WithTimeout(t), []string{m.PeerURL}))(t)
		for _, voter := range c.Members[:voters] {
			peers.MustValue(voter.Client(t).MemberList(peers.WithTimeout(t)))(t) // Waits until it is applied.
		}
		m.Start()
	}
	return &spaceTrial{t: t, members: c.Members}
}

func onEachSpaceCluster(t *testing.T, test func(t *testing.T, start func(func(*peers.Server)) *spaceTrial)) {
	for _, shape := range []struct {
		name     string
		voters   int
		learners []peers.Program
	}{{"one", 1, nil}, {"three", 3, nil}, {"three and a learner", 3, []peers.Program{ours}}} {
		t.Run(shape.name, func(t *testing.T) {
			if shape.name == "three" {
				peers.FullOnly(t)
			}
			test(t, func(prepare func(*peers.Server)) *spaceTrial {
				return startSpaceCluster(t, shape.voters, shape.learners, prepare)
			})
		})
	}
}

// remedies returns the remedy of each current finding, or nil unless all members respond.
func (s *spaceTrial) remedies() map[string]string {
	var r struct {
		Members  []member
		Findings []struct{ Code, Remedy string }
	}
	err := json.Unmarshal([]byte(runStatus(s.t, "-w", "json", endpoints(s.members...)).stdout), &r)
	if err != nil || slices.ContainsFunc(r.Members, func(m member) bool { return m.Status == nil }) {
		return nil
	}
	remedies := map[string]string{}
	for _, f := range r.Findings {
		remedies[f.Code] = f.Remedy
	}
	return remedies
}

// awaitFinding repeats `cause` until the status has the finding, and keeps its remedy.
func (s *spaceTrial) awaitFinding(code string, cause func()) {
	s.t.Helper()
	peers.Eventually(s.t, func() string {
		cause()
		all := s.remedies()
		if s.code, s.remedy = code, all[code]; s.remedy == "" {
			return fmt.Sprintf("no finding %s in %q", code, all)
		}
		return ""
	})
}

// expectCure waits until a write succeeds and the finding is gone. The write makes a member that is
// still above its quota raise the alarm again.
func (s *spaceTrial) expectCure() {
	s.t.Helper()
	client := s.members[0].Client(s.t)
	peers.Eventually(s.t, func() string {
		_, err := client.Put(peers.WithTimeout(s.t), "cured", "yes")
		all := s.remedies()
		if err != nil || all == nil || all[s.code]+all["alarm-nospace"]+all["quota-low"] != "" {
			return fmt.Sprintf("%q has not cured %s: %v, %q", s.remedy, s.code, err, all)
		}
		return ""
	})
}

// follow takes a step that the remedy describes with these words.
func (s *spaceTrial) follow(words string, step func()) {
	s.t.Helper()
	if !strings.Contains(s.remedy, words) {
		s.t.Fatalf("the remedy %q does not say %q", s.remedy, words)
	}
	step()
}

// restartWith restarts the members one at a time with the flag that the remedy names after `words`.
func (s *spaceTrial) restartWith(words, value string, members ...*peers.Server) {
	s.t.Helper()
	s.follow(words+" --", func() {
		flag := regexp.MustCompile(words + ` (--[-=\w]+)`).FindStringSubmatch(s.remedy)[1]
		s.restart(members, flag+value)
	})
}

func (s *spaceTrial) restart(members []*peers.Server, flags ...string) {
	for _, m := range members {
		m.Stop()
		m.AddFlags(flags...)
		m.Start()
	}
}

// runCommands runs the commands that the remedy quotes after `words`, and returns their output.
func (s *spaceTrial) runCommands(words string) (output string) {
	s.t.Helper()
	_, text, _ := strings.Cut(s.remedy, words)
	commands := regexp.MustCompile("`(.*?)`").FindAllStringSubmatch(text, -1)
	if commands == nil {
		s.t.Fatalf("the remedy %q has no command after %q", s.remedy, words)
	}
	for _, command := range commands {
		args := strings.Fields(strings.ReplaceAll(command[1], "REVISION", fmt.Sprint(s.revision())))
		program := kvorumctlPath(s.t)
		if args[0] != "kvorumctl" {
			program = peers.Tool(s.t, args[0])
		}
		got := run(s.t, program, nil, "", slices.Concat(args[1:], longTimeouts, []string{endpoints(s.members...)})...)
		if last := s.members[len(s.members)-1]; got.code != 0 && args[1] == "defrag" && last.Program == etcd {
			peers.Eventually(s.t, func() string {
				if last.Logged("finished scheduled compaction") == 0 {
					return "the learner has not compacted"
				}
				return ""
			})
			s.restartWith("restart that learner with", "", last)
		} else if got.code != 0 {
			s.t.Fatalf("%s: %+v", command[1], got)
		}
		output += got.stdout
	}
	return output
}

func (s *spaceTrial) revision() int64 {
	return peers.MustValue(s.members[0].Client(s.t).Get(peers.WithTimeout(s.t), "any"))(s.t).Header.Revision
}

// write puts so many keys of 100 kB under /app/, but stops at the quota.
func (s *spaceTrial) write(keys int) {
	client, value := s.members[0].Client(s.t), strings.Repeat("x", 100_000)
	for i := range keys {
		_, err := client.Put(peers.WithTimeout(s.t), numberedKey(i), value)
		if err != nil && strings.Contains(err.Error(), "space exceeded") {
			return
		}
		peers.Must(s.t, err)
	}
}

func (s *spaceTrial) cause(code string, keys int) {
	s.t.Helper()
	s.write(keys)
	s.awaitFinding(code, func() {})
}

func (s *spaceTrial) deleteKeys() {
	peers.MustValue(s.members[0].Client(s.t).Delete(peers.WithTimeout(s.t), "/app/", clientv3.WithPrefix()))(s.t)
}

func (s *spaceTrial) deleteAndCompact() {
	s.deleteKeys()
	peers.MustValue(s.members[0].Client(s.t).Compact(peers.WithTimeout(s.t), s.revision()))(s.t)
	for _, m := range s.members {
		client := m.Client(s.t)
		peers.Eventually(s.t, func() string {
			if status, err := client.Status(peers.WithTimeout(s.t), m.Addr); err != nil || status.DbSizeInUse > 1e6 {
				return fmt.Sprintf("%s has not compacted: %v, %v", m.Name, status, err)
			}
			return ""
		})
	}
}

func (s *spaceTrial) cureByDeleting(code string, keys int) {
	s.t.Helper()
	s.cause(code, keys)
	s.follow("delete unneeded keys", s.deleteKeys)
	s.runCommands("")
	s.expectCure()
}

func TestSpaceRemediesForTheQuota(t *testing.T) {
	t.Parallel()
	onEachSpaceCluster(t, func(t *testing.T, start func(func(*peers.Server)) *spaceTrial) {
		s := start(func(m *peers.Server) { m.AddFlags(spaceQuota) })
		s.cureByDeleting("alarm-nospace", 50)
		s.cureByDeleting("quota-low", 37)

		s.write(37)
		s.deleteAndCompact()
		s.cause("quota-low", 0)
		s.runCommands("Run")
		s.expectCure()

		s.cause("quota-low", 37)
		s.restartWith("Raise", "=5000000", s.members...)
		s.expectCure()

		s.cause("alarm-nospace", 50)
		s.restartWith("Raise", "=6000000", s.members...)
		s.runCommands("Then")
		s.expectCure()

		if last := len(s.members) - 1; last > 0 {
			s.restart(s.members[last:], "--quota-backend-bytes=7000000")
			s.cause("quota-differs", 0)
			s.restartWith("Set the same", "=6000000", s.members[last])
			s.expectCure()
		}
	})
}

func TestSpaceRemediesWithAutomaticMaintenance(t *testing.T) {
	t.Parallel()
	onEachSpaceCluster(t, func(t *testing.T, start func(func(*peers.Server)) *spaceTrial) {
		s := start(func(m *peers.Server) {
			m.AddFlags(spaceQuota, "--auto-maintenance", "--auto-compaction-retention=1h")
		})
		s.cureByDeleting("alarm-nospace", 50)
		s.cureByDeleting("quota-low", 37)

		s.cause("quota-low", 37)
		s.deleteKeys()
		s.restartWith("lower", "=1s", s.members...)
		s.expectCure()

		s.cause("alarm-nospace", 50)
		s.restartWith("Raise", "=6000000", s.members...)
		s.expectCure()
	})
}

func TestSpaceRemedyWithALearnerThatRejectsTheDefragmentation(t *testing.T) {
	t.Parallel()
	s := startSpaceCluster(t, 1, []peers.Program{etcd}, func(m *peers.Server) { m.AddFlags(spaceQuota) })
	s.cureByDeleting("alarm-nospace", 50)
}

func TestSpaceRemediesForAPrefixAndForFragmentation(t *testing.T) {
	t.Parallel()
	onEachSpaceCluster(t, func(t *testing.T, start func(func(*peers.Server)) *spaceTrial) {
		s := start(func(m *peers.Server) { m.AddFlags("--prefix-quota=/app/=520kB") })
		s.cause("prefix-quota-low", 5)
		largest := regexp.MustCompile(`/app/\d+`).FindString(s.runCommands("find the largest keys"))
		s.follow("delete some", func() { peers.MustValue(s.members[0].Client(t).Delete(peers.WithTimeout(t), largest))(t) })
		s.expectCure()

		s.cause("prefix-quota-low", 5)
		s.restartWith("Raise", "=/app/=1GB", s.members...)
		s.expectCure()

		s.write(1060)
		s.deleteAndCompact()
		s.cause("fragmented", 0)
		s.runCommands("Run")
		s.expectCure()
	})
}

func TestSpaceRemediesForTheDisk(t *testing.T) {
	t.Parallel()
	const roomy = "size=2g,nr_inodes=10000"
	onEachSpaceCluster(t, func(t *testing.T, start func(func(*peers.Server)) *spaceTrial) {
		var volumes []*spaceVolume
		s := start(func(m *peers.Server) {
			volumes = append(volumes, newSpaceVolume(t, roomy))
			m.AddFlags("--data-dir=" + volumes[len(volumes)-1].path + "/data")
		})
		onEach := func(step func(*spaceVolume)) func() {
			return func() {
				for _, v := range volumes {
					step(v)
				}
			}
		}
		free := onEach(func(v *spaceVolume) { peers.MustValue(0, os.RemoveAll(v.otherFiles()))(t) })
		grow := onEach(func(v *spaceVolume) { v.resize(t, roomy) })
		for _, fault := range []struct {
			code, volume   string
			bytes, inodes  int64
			toFree, toGrow string
		}{
			{"disk-low", "size=1100m", 990e6, spaceUnlimited, "Free", "add disk space"},
			{"inodes-low", "nr_inodes=1200", spaceUnlimited, 900, "delete other", "grow the file system"},
			{"inodes-exhausted", "nr_inodes=200", spaceUnlimited, 0, "delete other", "grow the file system"},
			{"disk-full", "size=160m", 0, spaceUnlimited, "Free", "add disk space"},
		} {
			onEach(func(v *spaceVolume) { v.resize(t, fault.volume) })()
			fill := onEach(func(v *spaceVolume) { v.fill(t, fault.bytes, fault.inodes) })
			s.awaitFinding(fault.code, fill)
			if fault.inodes != spaceUnlimited {
				runQuoted(t, s.remedy, "df", nil, volumes[0].path)
			}
			s.follow(fault.toFree, free)
			s.expectCure()
			s.awaitFinding(fault.code, fill)
			s.follow(fault.toGrow, grow)
			s.expectCure()
			free()
		}
	})
}
