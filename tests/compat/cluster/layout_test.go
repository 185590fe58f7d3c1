package cluster

import (
	"maps"
	"testing"
	"time"

	"kvorum/tests/compat/cluster/delay"
	"kvorum/tests/compat/peers"
)

// regionTrip is the round trip between the members of a distant layout. Clients have no delay.
const regionTrip = 20 * time.Millisecond

// layout is the programs of a cluster's members, and their distance. Only distant followers commit
// before their leader does.
type layout struct {
	programs
	distant bool // The first member also begins as the leader.
}

var (
	distantKvorum = layout{programs{ourProgram, ourProgram, ourProgram}, true}

	distantMixes = map[string]layout{
		"DistantKvorumLeadsEtcd":   {programs{ourProgram, etcd, ourProgram}, true},
		"DistantEtcdLeads":         {programs{etcd, ourProgram, ourProgram}, true},
		"DistantKvorumLeadsFormer": {programs{ourProgram, peers.FormerKvorumProgram, ourProgram}, true},
		"DistantFormerLeads":       {programs{peers.FormerKvorumProgram, ourProgram, ourProgram}, true},
	}
)

// forLayouts is forPrograms with further clusters whose members are distant: one of kvorum alone unless
// -short, and the mixed ones in the long form.
func forLayouts(t *testing.T, test func(*testing.T, layout)) {
	forPrograms(t, func(t *testing.T, p programs) { test(t, layout{programs: p}) })
	if !testing.Short() {
		forDistant(t, peers.AllSteps(), test)
	}
}

func forDistant(t *testing.T, mixed bool, test func(*testing.T, layout)) {
	layouts := map[string]layout{"DistantKvorum": distantKvorum}
	if mixed {
		maps.Copy(layouts, distantMixes)
	}
	for name, l := range layouts {
		t.Run(name, func(t *testing.T) { test(t, l) })
	}
}

func (l layout) site(t *testing.T) peers.Site {
	if !l.distant {
		return peers.Site{}
	}
	return peers.Site{Front: func(addr string) string { return delay.NewProxy(t, addr, regionTrip/2).Addr }}
}

// start returns a running cluster of so many members on 127.0.0.1.
func (l layout) start(t *testing.T, size int, flags ...string) *peers.Cluster {
	t.Helper()
	c := peers.StartClusterAt(t, func(int) peers.Site { return l.site(t) }, l.of(size), flags...)
	l.chooseLeader(t, c)
	return c
}

func (l layout) chooseLeader(t *testing.T, c *peers.Cluster) {
	t.Helper()
	if l.distant {
		members := peers.Seats(t, c.Members...)
		makeLeader(t, members, members[0])
	}
}
