package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

// network is a cluster whose members have a host each, on a network whose links can be cut. Clients
// reach every member, always.
type network struct {
	*peers.Cluster
	*netns.Network
	line *netns.DelayLine // It is nil unless the members are distant.
}

// onNetwork runs a test under load on a cluster of so many members, each in a host of its own.
func onNetwork(t *testing.T, size int, test func(*testing.T, network, *load), flags ...string) {
	forLayouts(t, func(t *testing.T, layout layout) {
		n := network{Network: netns.New(t, size)}
		if layout.distant {
			n.line = n.NewDelayLine(regionTrip / 2)
			n.Heal()
		}
		site := func(member int) peers.Site {
			return peers.Site{IP: n.Hosts[member].IP, Enter: n.Hosts[member].Enter}
		}
		n.Cluster = peers.StartClusterAt(t, site, layout.of(size), flags...)
		layout.chooseLeader(t, n.Cluster)
		l := startLoad(t, n.Cluster)
		l.awaitMore(t)
		test(t, n, l)
		l.stopAndCheck(t, running(n.Cluster)...)
	})
}

// Heal makes every link whole, and keeps its delay.
func (n network) Heal() {
	if n.line == nil {
		n.Network.Heal()
		return
	}
	n.line.Connect(slices.Collect(slices.Chunk(n.Hosts, 1))...)
}

// hosts returns where these members run.
func (n network) hosts(members ...*peers.Server) []*netns.Host {
	var hosts []*netns.Host
	for i, m := range n.Members {
		for _, wanted := range members {
			if m == wanted {
				hosts = append(hosts, n.Hosts[i])
			}
		}
	}
	return hosts
}

// healed waits until all members follow one leader and the load is answered.
func (n network) healed(t *testing.T, l *load) {
	t.Helper()
	n.Heal()
	leaderOf(t, n.Members...)
	l.awaitMore(t)
	for _, m := range n.Members {
		putAt(t, m)
	}
}

// putAt waits until a member takes a write.
func putAt(t testing.TB, m *peers.Server) {
	t.Helper()
	client := m.Client(t)
	peers.Eventually(t, func() string {
		ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
		defer cancel()
		if _, err := client.Put(ctx, "by", m.Name); err != nil {
			return fmt.Sprintf("writing at %s: %v", m.Name, err)
		}
		return ""
	})
}

// expectCutOff wants a member that reaches no majority to answer neither writes nor linearizable reads,
// but reads of what it has.
func expectCutOff(t *testing.T, m *peers.Server, key, value string) {
	t.Helper()
	client := m.Client(t)
	calls := map[string]func(context.Context) error{
		"write": func(ctx context.Context) error {
			_, err := client.Put(ctx, "cut-off", m.Name)
			return err
		},
		"linearizable read": func(ctx context.Context) error {
			_, err := client.Get(ctx, key)
			return err
		},
	}
	answers := make(chan string, len(calls))
	for what, call := range calls {
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
			defer cancel()
			if call(ctx) == nil {
				answers <- what
			} else {
				answers <- ""
			}
		}()
	}
	for range calls {
		if what := <-answers; what != "" {
			t.Errorf("%s, cut off, answered a %s", m.Name, what)
		}
	}
	local, err := client.Get(peers.WithTimeout(t), key, clientv3.WithSerializable())
	if err != nil || len(local.Kvs) != 1 || string(local.Kvs[0].Value) != value {
		t.Errorf("%s, cut off, reads of its own: %v %v", m.Name, local, err)
	}
}

// known writes a key and returns when these members have it.
func known(t *testing.T, key string, members ...*peers.Server) {
	t.Helper()
	if _, err := members[0].Client(t).Put(peers.WithTimeout(t), key, "known"); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		awaitValue(t, m, key)
	}
}

func TestLeaderCutFromTheRest(t *testing.T) {
	for name, cut := range map[string]func(n network, leader, rest []*netns.Host){
		"BothWays":         func(n network, leader, rest []*netns.Host) { n.Part(leader, rest) },
		"WhatItSendsLost":  func(n network, leader, rest []*netns.Host) { n.Cut(leader, rest) },
		"WhatItIsSentLost": func(n network, leader, rest []*netns.Host) { n.Cut(rest, leader) },
	} {
		t.Run(name, func(t *testing.T) {
			onNetwork(t, 3, func(t *testing.T, n network, l *load) {
				leader := leaderOf(t, n.Members...)
				rest := others(n.Members, leader)
				known(t, "before", n.Members...)
				cut(n, n.hosts(leader), n.hosts(rest...))
				leaderOf(t, rest...)
				l.awaitMore(t)
				putAtAll(t, n.Cluster, "the rest", rest...)
				expectCutOff(t, leader, "before", "known")
				n.healed(t, l)
			})
		})
	}
}

// Of five, the leader and one follower are cut from three: these go on.
func TestLeaderCutFromMost(t *testing.T) {
	onNetwork(t, 5, func(t *testing.T, n network, l *load) {
		leader := leaderOf(t, n.Members...)
		few := []*peers.Server{leader, others(n.Members, leader)[0]}
		most := others(others(n.Members, few[0]), few[1])
		known(t, "before", n.Members...)
		n.Part(n.hosts(few...), n.hosts(most...))
		leaderOf(t, most...)
		l.awaitMore(t)
		putAtAll(t, n.Cluster, "most", most...)
		for _, m := range few {
			expectCutOff(t, m, "before", "known")
		}
		n.healed(t, l)
	})
}

// Of five, the leader and two are cut from the two others: it leads on.
func TestLeaderKeepsMost(t *testing.T) {
	peers.FullOnly(t)
	onNetwork(t, 5, func(t *testing.T, n network, l *load) {
		known(t, "before", n.Members...)
		undisturbed(t, n, func(leader *peers.Server) {
			rest := others(n.Members, leader)
			few, most := rest[:2], append(rest[2:4:4], leader)
			n.Part(n.hosts(few...), n.hosts(most...))
			for _, m := range few {
				awaitCandidacies(t, m)
			}
			l.awaitMore(t)
			for _, m := range few {
				expectCutOff(t, m, "before", "known")
			}
			n.healed(t, l)
		})
	})
}

// A follower that cannot reach the leader, but another follower, that can, does not get its vote.
func TestLeaderCutFromOneFollower(t *testing.T) {
	onNetwork(t, 3, func(t *testing.T, n network, l *load) {
		known(t, "before", n.Members...)
		undisturbed(t, n, func(leader *peers.Server) {
			deaf := others(n.Members, leader)[0]
			n.Part(n.hosts(leader), n.hosts(deaf))
			awaitCandidacies(t, deaf)
			l.awaitMore(t)
			expectCutOff(t, deaf, "before", "known")
			n.healed(t, l)
		})
	})
}

func TestFollowerCutFromAll(t *testing.T) {
	for name, cut := range map[string]func(n network, follower, rest []*netns.Host){
		"BothWays":         func(n network, follower, rest []*netns.Host) { n.Part(follower, rest) },
		"WhatItSendsLost":  func(n network, follower, rest []*netns.Host) { n.Cut(follower, rest) },
		"WhatItIsSentLost": func(n network, follower, rest []*netns.Host) { n.Cut(rest, follower) },
	} {
		t.Run(name, func(t *testing.T) {
			if name != "BothWays" {
				peers.FullOnly(t)
			}
			onNetwork(t, 3, func(t *testing.T, n network, l *load) {
				known(t, "before", n.Members...)
				undisturbed(t, n, func(leader *peers.Server) {
					alone := others(n.Members, leader)[0]
					cut(n, n.hosts(alone), n.hosts(others(n.Members, alone)...))
					if name != "WhatItSendsLost" { // it hears the leader then
						awaitCandidacies(t, alone)
					}
					l.awaitMore(t)
					expectCutOff(t, alone, "before", "known")
					n.healed(t, l)
				})
			})
		})
	}
}

// A follower is cut off for so long that the log the others keep does not reach back to it.
func TestFollowerCutUntilTheLogIsGone(t *testing.T) {
	onNetwork(t, 3, func(t *testing.T, n network, l *load) {
		slow, rest := follower(t, n.Cluster)
		n.Part(n.hosts(slow), n.hosts(rest...))
		writeMany(t, n.Client(t, rest...), "while-cut/", 200, 1000)
		n.Heal()
		awaitValue(t, slow, "while-cut/199")
		n.healed(t, l)
	}, "--snapshot-count=50", "--snapshot-catchup-entries=10")
}

const (
	candidacies = 2 // of a member that hears of no leader
	attempts    = 3 // a machine that stands still for a second elects another leader, too
)

// awaitCandidacies waits until a member has asked for votes, and got none, a few times.
func awaitCandidacies(t testing.TB, m *peers.Server) {
	t.Helper()
	before := m.LoggedPart("became pre-candidate at term")
	peers.Eventually(t, func() string {
		if m.LoggedPart("became pre-candidate at term") < before+candidacies {
			return m.Name + " does not stand for election"
		}
		return ""
	})
}

// undisturbed runs what must not cost the leader its office.
func undisturbed(t *testing.T, n network, test func(leader *peers.Server)) {
	t.Helper()
	for range attempts {
		leader := leaderOf(t, n.Members...)
		client := leader.Client(t)
		before := mustStatus(t, client)
		test(leader)
		after := mustStatus(t, client)
		if after.Leader == before.Leader && after.RaftTerm == before.RaftTerm {
			return
		}
		t.Logf("%x led in term %d; then %x in %d", before.Leader, before.RaftTerm, after.Leader,
			after.RaftTerm)
	}
	t.Errorf("a leader was disturbed %d times", attempts)
}
