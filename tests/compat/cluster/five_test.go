package cluster

import (
	"testing"

	"kvorum/tests/compat/peers"
)

// onFive is onThree with five members.
func onFive(t *testing.T, test func(*testing.T, *peers.Cluster, *load), flags ...string) {
	forLayouts(t, func(t *testing.T, layout layout) {
		c := layout.start(t, 5, flags...)
		l := startLoad(t, c)
		l.awaitMore(t)
		test(t, c, l)
		l.stopAndCheck(t, running(c)...)
	})
}

func TestGrowthFromThreeToFive(t *testing.T) {
	forLayouts(t, func(t *testing.T, layout layout) {
		c := layout.start(t, 3)
		l := startLoad(t, c)
		for _, program := range layout.programs[:2] {
			l.awaitMore(t)
			l.at(t, join(t, c, program, c.Members...))
		}
		l.awaitMore(t)
		// Three are a majority of five only if those that joined count.
		first := c.Members[:2]
		for _, m := range first {
			m.Kill()
		}
		leaderOf(t, c.Members[2:]...)
		l.awaitMore(t)
		for _, m := range first {
			m.Start()
		}
		l.stopAndCheck(t, c.Members...)
	})
}

// The leader dies, and then its successor, before the first is back.
func TestTwoOfFiveKilled(t *testing.T) {
	onFive(t, func(t *testing.T, c *peers.Cluster, l *load) {
		first := leaderOf(t, c.Members...)
		first.Kill()
		rest := others(c.Members, first)
		second := leaderOf(t, rest...)
		l.awaitMore(t)
		second.Kill()
		rest = others(rest, second)
		leaderOf(t, rest...)
		l.awaitMore(t)
		first.Start()
		second.Start()
		l.awaitMore(t)
	})
}

func TestTwoOfFiveKilledAtOnce(t *testing.T) {
	onFive(t, func(t *testing.T, c *peers.Cluster, l *load) {
		leader := leaderOf(t, c.Members...)
		dead := []*peers.Server{leader, others(c.Members, leader)[0]}
		for _, m := range dead {
			m.Kill()
		}
		leaderOf(t, running(c)...)
		l.awaitMore(t)
		for _, m := range dead {
			m.Start()
		}
	})
}

func TestAllOfFiveDownAndUp(t *testing.T) {
	onFive(t, func(t *testing.T, c *peers.Cluster, l *load) {
		allDownAndUp(t, c, (*peers.Server).Kill)
		l.awaitMore(t)
		allDownAndUp(t, c, (*peers.Server).Stop)
	})
}

func TestWipedMemberOfFiveReplaced(t *testing.T) {
	peers.FullOnly(t)
	onFive(t, func(t *testing.T, c *peers.Cluster, l *load) {
		leader := leaderOf(t, c.Members...)
		wipe(t, leader, others(c.Members, leader)...)
		l.awaitMore(t)
	})
}

// Two members sleep until the log that the others keep begins behind what they have.
func TestTwoOfFivePausedCatchUp(t *testing.T) {
	onFive(t, func(t *testing.T, c *peers.Cluster, l *load) {
		slow := others(c.Members, leaderOf(t, c.Members...))[:2]
		rest := others(others(c.Members, slow[0]), slow[1])
		for _, m := range slow {
			m.Pause()
		}
		writeMany(t, c.Client(t, rest...), "while-paused/", 200, 10_000)
		for _, m := range slow {
			m.Resume()
		}
		for _, m := range slow {
			awaitValue(t, m, "while-paused/199")
		}
		l.awaitMore(t)
	}, "--snapshot-count=50", "--snapshot-catchup-entries=10")
}
