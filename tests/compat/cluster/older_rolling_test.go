package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// olderCluster changes members with the client library, so it works with TLS and authentication.
type olderCluster struct {
	*peers.Cluster
	t *testing.T
	// The cluster version while it differs from the version of the oldest member.
	heldAt string
}

// attemptTimeout leaves time for several attempts. Raft silently drops a membership change while
// another is pending, and a leadership transfer to a member that has not applied its promotion.
const attemptTimeout = 10 * time.Second

// retry calls the leader until the request succeeds. Early releases accept a promotion only there.
// The error `done`, if it is not nil, means that an earlier attempt has taken effect.
func (c *olderCluster) retry(members []*peers.Server, done error, request func(context.Context, *clientv3.Client) error) {
	c.t.Helper()
	seats, failed := peers.Seats(c.t, members...), false
	peers.Eventually(c.t, func() string {
		leader := peers.LeaderAmong(c.t, seats)
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		err := request(ctx, leader.Conn)
		if err == nil || failed && errors.Is(err, done) {
			return ""
		}
		failed = failed || !errors.Is(err, done)
		return err.Error()
	})
}

func (c *olderCluster) moveLeader(to *peers.Server) {
	c.t.Helper()
	target := id(c.t, to)
	c.retry(c.Members, nil, func(ctx context.Context, leader *clientv3.Client) error {
		_, err := leader.MoveLeader(ctx, target)
		return err
	})
}

func (c *olderCluster) start(m *peers.Server, program peers.Program) {
	c.t.Helper()
	c.Run(m, program)
	if c.heldAt != "" {
		m.ExpectClusterVersion(c.heldAt)
	}
	m.Start()
}

// addLearner adds a member to the others without starting it, and returns its ID.
func (c *olderCluster) addLearner(m *peers.Server) uint64 {
	c.t.Helper()
	rest := others(c.Members, m)
	m.JoinsExisting(rest...)
	c.retry(rest, rpctypes.ErrPeerURLExist, func(ctx context.Context, leader *clientv3.Client) error {
		_, err := leader.MemberAddAsLearner(ctx, []string{m.PeerURL})
		return err
	})
	// A starting member compares its flags with the list of any other member.
	for _, listed := range c.expectSameMembers(rest, len(c.Members)) {
		if listed.IsLearner && slices.Contains(listed.PeerURLs, m.PeerURL) {
			return listed.ID
		}
	}
	c.t.Fatalf("%s is not listed as a learner", m.Name)
	return 0
}

func (c *olderCluster) join(m *peers.Server, program peers.Program) {
	c.t.Helper()
	learner := c.addLearner(m)
	c.start(m, program)
	c.retry(others(c.Members, m), rpctypes.ErrMemberNotLearner, func(ctx context.Context, leader *clientv3.Client) error {
		_, err := leader.MemberPromote(ctx, learner)
		return err
	})
}

func (c *olderCluster) remove(m *peers.Server, old uint64) {
	c.t.Helper()
	c.retry(others(c.Members, m), rpctypes.ErrMemberNotFound, func(ctx context.Context, leader *clientv3.Client) error {
		_, err := leader.MemberRemove(ctx, old)
		return err
	})
	m.Kill()
	if err := os.RemoveAll(m.DataDir); err != nil {
		c.t.Fatal(err)
	}
}

// replace gives a member's name and URLs to a new member, while `leader` leads.
func (c *olderCluster) replace(m, leader *peers.Server, program peers.Program) {
	c.t.Helper()
	c.moveLeader(leader)
	c.remove(m, id(c.t, m))
	c.join(m, program)
}

// expectSameMembers waits until all of `members` return the same member list, and returns it.
func (c *olderCluster) expectSameMembers(members []*peers.Server, count int) (list []*pb.Member) {
	c.t.Helper()
	seats := peers.Seats(c.t, members...)
	peers.Eventually(c.t, func() string {
		for i, m := range seats {
			response, err := m.Conn.MemberList(peers.WithTimeout(c.t))
			if err != nil {
				return err.Error()
			}
			slices.SortFunc(response.Members, func(a, b *pb.Member) int { return cmp.Compare(a.ID, b.ID) })
			if i == 0 {
				list = response.Members
			}
			if len(list) != count || fmt.Sprint(response.Members) != fmt.Sprint(list) {
				return fmt.Sprintf("%s lists %v, and %s %v", m.Name, response.Members, seats[0].Name, list)
			}
		}
		return ""
	})
	return list
}

func (c *olderCluster) expectEqualVoters(l *load) {
	c.t.Helper()
	l.awaitMore(c.t)
	for _, m := range c.expectSameMembers(c.Members, len(c.Members)) {
		if m.IsLearner || m.Name == "" || len(m.ClientURLs) == 0 {
			c.t.Fatalf("%v is not a started voter", m)
		}
	}
	peers.ExpectSameData(c.t, peers.Seats(c.t, c.Members...))
}

// startWithHistory returns a cluster with TLS and users, of which one member was promoted and one
// removed. Its Raft log begins after a snapshot, so new members receive a snapshot.
func startWithHistory(t *testing.T, older peers.Program) *olderCluster {
	authority := peers.NewAuthority(t)
	site := withLogin(func(member int) peers.Site { return authority.Site(member % 3) })
	c := &olderCluster{t: t, Cluster: peers.StartClusterAt(t, site, programs{older}.of(3), cheapPasswords,
		"--snapshot-count=50", "--strict-reconfig-check=false")}
	c.join(c.NewMember(older, c.Members...), older)
	c.moveLeader(c.Members[1])
	c.remove(c.Members[0], id(t, c.Members[0]))
	c.Members = c.Members[1:]
	enableAuth(t, c.Members[0])
	addUser(t, c.Members[0], "worker", clientv3.PermReadWrite)
	writeMany(t, c.Members[0].Client(t), "before/", 120, 100)
	for _, m := range c.Members {
		m.Stop()
	}
	c.Start()
	return c
}

// addUser adds a user with one permission for the key "work". Its password is "pw".
func addUser(t testing.TB, m *peers.Server, name string, access authpb.Permission_Type) {
	t.Helper()
	client, ctx := m.Client(t), peers.WithTimeout(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(client.RoleAdd(ctx, name))
	check(client.RoleGrantPermission(ctx, name, "work", "", clientv3.PermissionType(access)))
	check(client.UserAdd(ctx, name, "pw"))
	check(client.UserGrantRole(ctx, name, name))
}

// The procedures of docs/migrate.md, under load. On the way back, one member is replaced, one is
// stopped and one is killed.
func TestRollingFromOlderEtcdAndBack(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	for release, older := range map[string]peers.Program{
		"3.5.16": peers.Etcd3516Program, "3.5.37": peers.Etcd3537Program, "3.6.8": peers.Etcd368Program,
	} {
		if testing.Short() && older != peers.Etcd3516Program {
			continue
		}
		t.Run(release, func(t *testing.T) {
			c := startWithHistory(t, older)
			if older != peers.Etcd368Program {
				c.heldAt = "3.5.0"
			}
			l := startLoad(t, c.Cluster)
			// The first two members receive etcd's snapshot, and the third receives kvorum's state.
			for i, m := range c.Members {
				c.replace(m, c.Members[[]int{2, 2, 0}[i]], ourProgram)
				c.expectEqualVoters(l)
			}
			if c.Members[0].Logged("built the RocksDB backend from a received snapshot") == 0 {
				t.Errorf("%s has received no snapshot", c.Members[0].Name)
			}
			c.prepareReturn()

			if older == peers.Etcd368Program {
				// etcd 3.6 refuses to join as a new member while a downgrade is enabled.
				c.moveLeader(c.Members[1])
				c.Members[0].Stop()
				c.start(c.Members[0], older)
			} else {
				c.replace(c.Members[0], c.Members[1], older)
			}
			c.expectEqualVoters(l)
			for i, stop := range []func(*peers.Server){(*peers.Server).Stop, (*peers.Server).Kill} {
				m := c.Members[i+1]
				stop(m)
				c.start(m, older)
				c.expectEqualVoters(l)
			}
			l.stopAndCheck(t, c.Members...)
		})
	}
}

// prepareReturn waits until etcd can start on every member's directory. A cluster that ran 3.6 has
// risen to 3.7, and needs a downgrade first.
func (c *olderCluster) prepareReturn() {
	c.t.Helper()
	storage := ""
	if c.heldAt == "" {
		c.heldAt, storage = "3.6.0", "3.6.0"
		c.retry(c.Members, rpctypes.ErrDowngradeInProcess, func(ctx context.Context, leader *clientv3.Client) error {
			_, err := leader.Downgrade(ctx, clientv3.DowngradeEnable, "3.6")
			return err
		})
	}
	for _, m := range c.Members {
		awaitStorage(c.t, m, storage)
	}
}
