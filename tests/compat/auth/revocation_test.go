package auth

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

// kvorumOf returns the member under test, for tests of behavior that differs from etcd's.
func kvorumOf(t *testing.T, p pair) *member {
	t.Helper()
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd behaves differently")
	}
	return p[1]
}

func TestAPasswordChangeRevokesJWTs(t *testing.T) {
	p := startPair(t, newSigner(t, "HS256").flag())
	m := kvorumOf(t, p)
	p.must(t, root, &pb.AuthUserChangePasswordRequest{Name: root, Password: "another-sesame"})
	expectRevoked := func() {
		t.Helper()
		for _, request := range []proto.Message{
			&pb.SnapshotRequest{}, &pb.HashKVRequest{}, &pb.DefragmentRequest{}, &pb.StatusRequest{},
			&pb.AlarmRequest{}, &pb.CompactionRequest{Revision: 1}, &pb.MemberListRequest{},
			&pb.MemberRemoveRequest{ID: 77}, &pb.LeaseGrantRequest{TTL: 60}, &pb.LeaseLeasesRequest{},
			&pb.LeaseKeepAliveRequest{ID: leaseInside}, &pb.LeaseRevokeRequest{ID: leaseInside},
			&pb.AuthUserListRequest{}, userGet(root), &pb.AuthDisableRequest{},
			&pb.AuthUserChangePasswordRequest{Name: root, Password: "stolen-sesame"},
		} {
			if a := m.ask(root, request); a.Refusal != oldRevision {
				t.Errorf("%T with a revoked JWT: %q, want %q", request, a.Refusal, oldRevision)
			}
		}
	}
	expectRevoked()
	if a := m.call((*member).overGateway, methodOf(&pb.HashKVRequest{}), root, &pb.HashKVRequest{}); !strings.Contains(a.Refusal, "is old") {
		t.Errorf("the gateway responds to a revoked JWT with %v, %q", a.Message, a.Refusal)
	}
	if a := m.ask(reader, &pb.StatusRequest{}); !a.permitted() {
		t.Errorf("another user's JWT is rejected: %s", a.Refusal)
	}
	m.Stop()
	m.Start()
	m.awaitConnection(t)
	expectRevoked()
}

func TestASimpleTokenIsNeitherLoggedNorReplayed(t *testing.T) {
	p := startPair(t, "--warning-apply-duration=1ns")
	m := kvorumOf(t, p)
	m.Kill()
	m.Start()
	m.awaitConnection(t)
	if a := m.ask(root, &pb.AuthUserListRequest{}); a.Refusal != invalidToken {
		t.Errorf("a token from before the restart: %q, want %q", a.Refusal, invalidToken)
	}
	if m.LoggedPart("authenticate:{") == 0 {
		t.Error("no login was logged as a slow apply")
	}
	if prefix, _, _ := strings.Cut(m.tokens[root], "."); m.LoggedPart(prefix) != 0 {
		t.Error("the server log contains a token")
	}
}

// awaitConnection waits until the member's client has reconnected after a restart.
func (m *member) awaitConnection(t *testing.T) {
	t.Helper()
	peers.Eventually(t, func() string {
		m.conn.ResetConnectBackoff()
		return m.ask(nobody, &pb.AuthStatusRequest{}).Refusal
	})
}
