package differential

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

func (c *mixedCluster) expectError(m *member, s call, want string) {
	c.t.Helper()
	if got := perform(s, m).Error; !strings.Contains(got, want) {
		c.t.Errorf("%v at %s: got %q, want %q", s, m.Name, got, want)
	}
}

// startBesideEtcd returns a cluster of two members, of which etcd is the leader.
func startBesideEtcd(t *testing.T) (c *mixedCluster, etcd, kvorum *member) {
	t.Helper()
	t.Parallel()
	// The long timeout keeps kvorum from taking over when etcd is slow on a loaded machine. If
	// etcd steps down, kvorum withholds its vote for that long, which must fit into a member's start.
	sites := []peers.Site{{}, {Flags: []string{"--election-timeout=10000"}}}
	c = startMixedAt(t, func(i int) peers.Site { return sites[i] }, peers.EtcdProgram, peers.KvorumProgram)
	c.makeLeader(c.members[0])
	return c, c.members[0], c.members[1]
}

func TestMixedReversedRangeIsDeniedAsInEtcd(t *testing.T) {
	c, _, kvorum := startBesideEtcd(t)
	c.must(kvorum, reversedRangeSetup()...)
	c.expectError(kvorum, reversedRangeWrite(), "PermissionDenied")
	c.expectEqual("", c.members...)
}

func TestMixedGrantsThatEtcdReordersAreRejected(t *testing.T) {
	c, _, kvorum := startBesideEtcd(t)
	c.must(kvorum, permissionOrderSetup()...)
	c.expectError(kvorum, permissionOrderGrants()[0], "FailedPrecondition: etcdserver: this grant")
	c.must(kvorum, permissionOrderGrants()[1])
	c.expectEqual("", c.members...)

	// Each of these grants is harmless for an empty role, so each must be checked against the others.
	c.must(kvorum, addRole(wideRole))
	var grants sync.WaitGroup
	for i := range 40 {
		key := string(rune('z' - i/2))
		grants.Go(func() { perform(permit(wideRole, authpb.Permission_READ, key, []string{"", "~"}[i%2]), kvorum) })
	}
	grants.Wait()
	c.expectEqual("after concurrent grants", c.members...)
}

func TestMixedIneffectiveGrantIsRejected(t *testing.T) {
	c, _, kvorum := startBesideEtcd(t)
	c.must(kvorum, addRole("r"), grantRole("a", "r"), permit("r", authpb.Permission_READWRITE, "/cfg", ""),
		permit("r", authpb.Permission_READWRITE, "/cfg", "/cfh"))
	narrow := permit("r", authpb.Permission_READ, "/cfg", "/cfh")
	c.expectError(kvorum, narrow, "FailedPrecondition: etcdserver: this grant would not replace")
	c.expectError(kvorum, sentBy("a", narrow), "PermissionDenied")
	c.must(kvorum, authCall("RoleRevokePermission",
		&pb.AuthRoleRevokePermissionRequest{Role: "r", Key: []byte("/cfg"), RangeEnd: []byte("/cfh")}), narrow)
	c.expectError(kvorum, sentBy("a", callOf(put("/cfg/x", "1"))), "PermissionDenied")
	c.expectEqual("", c.members...)
}

func TestMixedRequestsThatStopEtcdAreRejected(t *testing.T) {
	c, _, kvorum := startBesideEtcd(t)
	c.must(kvorum, callOf(put("b", "1")))
	list := c.eventually(kvorum, call{method: "etcdserverpb.Cluster/MemberList", request: &pb.MemberListRequest{}})
	rejected := []call{addUser(oversizedName), addRole(oversizedName),
		txnOf(deleteFrom("a"), putOp(&pb.PutRequest{Key: []byte("b"), IgnoreValue: true}))}
	for _, m := range list.Messages[0].(*pb.MemberListResponse).Members {
		for _, urls := range [][]string{nil, {"no URL"}} {
			rejected = append(rejected, call{method: "etcdserverpb.Cluster/MemberUpdate",
				request: &pb.MemberUpdateRequest{ID: m.ID, PeerURLs: urls}})
		}
	}
	for _, s := range rejected {
		c.expectError(kvorum, s, "InvalidArgument")
	}
	c.expectEqual("", c.members...)
}

func TestMixedEntriesThatOnlyGoDecodesAreApplied(t *testing.T) {
	c, etcd, kvorum := startBesideEtcd(t)
	for _, fields := range goOnlyFields {
		c.must(etcd, callOf(withUnknown(&pb.PutRequest{Key: []byte("a")}, fields)))
	}
	deepGroups := strings.Repeat("\xfb\x07", 500) + strings.Repeat("\xfc\x07", 500)
	c.must(etcd, authCall("UserAdd",
		&pb.AuthUserAddRequest{Name: "deep", Options: withUnknown(&authpb.UserAddOptions{}, deepGroups)}))
	c.expectEqual("", c.members...)

	kvorum.Stop() // After a clean stop, the user is read from the backend.
	c.restart(kvorum, peers.KvorumProgram)
	c.expectEqual("after a restart", c.members...)
}

func TestMixedDivergenceFromEtcdRaisesAnAlarm(t *testing.T) {
	for name, requests := range map[string][]call{
		"reversed range": append(reversedRangeSetup(), reversedRangeWrite(), callOf(put("next", "1"))),
		"permission order": slices.Concat(permissionOrderSetup(), permissionOrderGrants(),
			[]call{sentBy("a", callOf(put("/app/x", "1")))}),
	} {
		t.Run(name, func(t *testing.T) {
			c, etcd, kvorum := startBesideEtcd(t)
			for _, s := range requests {
				perform(s, etcd)
			}
			c.awaitReport(kvorum)
			peers.Eventually(t, func() string {
				if alarms := c.alarms(); len(alarms) != 1 || alarms[0].Alarm != pb.AlarmType_CORRUPT {
					return "there is no CORRUPT alarm"
				}
				return ""
			})
		})
	}
}
