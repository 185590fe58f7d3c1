package cluster

import (
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"kvorum/tests/compat/peers"
)

// The member to promote is a voter. Only a leader that has authorized the request reports that.
func TestACertificateUserPromotesAtAFollower(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd forwards only tokens")
	}
	c := peers.StartClusterAt(t, peers.NewAuthority(t).Site, programs{ourProgram, ourProgram, etcd},
		"--client-cert-auth", cheapPasswords)
	enableAuth(t, c.Members[0])
	at := c.Members[0]
	voter := id(t, at)
	for leader, want := range map[*peers.Server]error{
		c.Members[1]: rpctypes.ErrMemberNotLearner,
		c.Members[2]: rpctypes.ErrNotLeader,
	} {
		leadBy(t, c, leader)
		// A linearizable read shows that a member knows the new leader and has applied AuthEnable.
		for _, m := range []*peers.Server{leader, at} {
			if _, err := m.Client(t).Get(peers.WithTimeout(t), "k"); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := at.Client(t).MemberPromote(peers.WithTimeout(t), voter); !errors.Is(err, want) {
			t.Errorf("with %s as the leader: %v, want %v", leader.Name, err, want)
		}
	}
}
