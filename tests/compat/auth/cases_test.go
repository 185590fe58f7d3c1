package auth

import (
	"fmt"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	election "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lock "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/proto"
)

// row is how one RPC is put to the test.
type row struct {
	requests []proto.Message
	// before is done ahead of each call, so that one that is permitted finds something to do whoever was
	// before. It may complete the request with what only the server knows.
	before func(*member, proto.Message)
	open   bool // to those who are not logged in, too
}

func of(requests ...proto.Message) []proto.Message { return requests }

// rootDoes is a `before` of requests by root, whatever comes of them.
func rootDoes(requests ...proto.Message) func(*member, proto.Message) {
	return func(m *member, _ proto.Message) {
		for _, request := range requests {
			m.ask(root, request)
		}
	}
}

var (
	addGuest    = &pb.AuthUserAddRequest{Name: "guest", Password: passwordOf("guest")}
	deleteGuest = &pb.AuthUserDeleteRequest{Name: "guest"}
	addRole     = &pb.AuthRoleAddRequest{Name: "guests"}
	deleteRole  = &pb.AuthRoleDeleteRequest{Role: "guests"}
	grantRole   = &pb.AuthUserGrantRoleRequest{User: "guest", Role: "guests"}
	revokeRole  = &pb.AuthUserRevokeRoleRequest{Name: "guest", Role: "guests"}
	permit      = &pb.AuthRoleGrantPermissionRequest{Name: "guests", Perm: permission(authpb.READ, "g", "")}
	forbid      = &pb.AuthRoleRevokePermissionRequest{Role: "guests", Key: []byte("g")}
)

// table has a row for each RPC, by its full name.
var table = map[string]row{
	"etcdserverpb.KV.Range":       {requests: ranges},
	"etcdserverpb.KV.RangeStream": {requests: ranges},
	"etcdserverpb.KV.Put": {requests: of(put("k/1", 0), put("z", 0), put("k/1", leaseInside), put("k/1", leaseOutside),
		&pb.PutRequest{Key: []byte("k/1"), PrevKv: true})},
	"etcdserverpb.KV.DeleteRange": {requests: of(
		&pb.DeleteRangeRequest{Key: []byte("k/2")}, &pb.DeleteRangeRequest{Key: []byte("k/2"), PrevKv: true},
		&pb.DeleteRangeRequest{Key: []byte("k/5"), RangeEnd: []byte("k/6")},
		&pb.DeleteRangeRequest{Key: []byte("j"), RangeEnd: []byte("k/1")}),
		before: rootDoes(put("k/2", 0))},
	"etcdserverpb.KV.Txn": {requests: of(
		&pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("k/1")}}},
		&pb.TxnRequest{Success: []*pb.RequestOp{rangeOp("k/1", "")}},
		&pb.TxnRequest{Failure: []*pb.RequestOp{putOp(put("k/1", 0))}})},
	"etcdserverpb.KV.Compact": {requests: of(&pb.CompactionRequest{}, &pb.CompactionRequest{Revision: 1}),
		before: func(m *member, request proto.Message) {
			if r := request.(*pb.CompactionRequest); r.Revision == 0 {
				done, _ := m.ask(root, put("z", 0)).Message.(*pb.PutResponse)
				r.Revision = done.GetHeader().GetRevision()
			}
		}},
	"etcdserverpb.Watch.Watch": {requests: of(watch("k/1", ""), watch("k/", "k0"), watch("k/1", "\x00"), watch("z", ""))},

	"etcdserverpb.Lease.LeaseGrant": {requests: of(&pb.LeaseGrantRequest{ID: noLease, TTL: leaseSeconds}),
		before: rootDoes(&pb.LeaseRevokeRequest{ID: noLease})},
	"etcdserverpb.Lease.LeaseRevoke": {requests: of(&pb.LeaseRevokeRequest{ID: leaseInside},
		&pb.LeaseRevokeRequest{ID: leaseOutside}, &pb.LeaseRevokeRequest{ID: leaseWithoutKeys}, &pb.LeaseRevokeRequest{ID: noLease}),
		before: func(m *member, _ proto.Message) {
			m.ask(root, &pb.LeaseRevokeRequest{ID: noLease})
			for _, id := range []int64{leaseInside, leaseOutside, leaseWithoutKeys} {
				m.ask(root, &pb.LeaseGrantRequest{ID: id, TTL: leaseSeconds})
			}
			m.ask(root, put("k/leased", leaseInside))
			m.ask(root, put("z/leased", leaseOutside))
		}},
	"etcdserverpb.Lease.LeaseKeepAlive": {requests: of(&pb.LeaseKeepAliveRequest{ID: leaseInside},
		&pb.LeaseKeepAliveRequest{ID: leaseOutside}, &pb.LeaseKeepAliveRequest{ID: noLease})},
	"etcdserverpb.Lease.LeaseTimeToLive": {requests: of(&pb.LeaseTimeToLiveRequest{ID: leaseInside, Keys: true},
		&pb.LeaseTimeToLiveRequest{ID: leaseOutside, Keys: true}, &pb.LeaseTimeToLiveRequest{ID: leaseOutside},
		&pb.LeaseTimeToLiveRequest{ID: noLease, Keys: true})},
	"etcdserverpb.Lease.LeaseLeases": {requests: of(&pb.LeaseLeasesRequest{})},

	"etcdserverpb.Cluster.MemberAdd": {
		requests: of(&pb.MemberAddRequest{IsLearner: true}, &pb.MemberAddRequest{}),
		before: func(m *member, request proto.Message) {
			m.removeLearner()
			if r := request.(*pb.MemberAddRequest); r.IsLearner {
				r.PeerURLs = m.newLearnerURLs()
			}
		}},
	"etcdserverpb.Cluster.MemberRemove": {requests: of(&pb.MemberRemoveRequest{}, &pb.MemberRemoveRequest{ID: 77}),
		before: func(m *member, request proto.Message) {
			if r := request.(*pb.MemberRemoveRequest); r.ID == 0 {
				r.ID = m.addLearner()
			}
		}},
	"etcdserverpb.Cluster.MemberUpdate": {requests: of(&pb.MemberUpdateRequest{}),
		before: func(m *member, request proto.Message) {
			m.removeLearner()
			self, _ := m.members()
			request.(*pb.MemberUpdateRequest).ID = self.GetID()
			request.(*pb.MemberUpdateRequest).PeerURLs = self.GetPeerURLs()
		}},
	"etcdserverpb.Cluster.MemberList": {requests: of(&pb.MemberListRequest{}, &pb.MemberListRequest{Linearizable: true})},
	"etcdserverpb.Cluster.MemberPromote": {requests: of(&pb.MemberPromoteRequest{ID: 77}, &pb.MemberPromoteRequest{}),
		before: func(m *member, request proto.Message) {
			if r := request.(*pb.MemberPromoteRequest); r.ID == 0 {
				self, _ := m.members()
				r.ID = self.GetID() // which is no learner
			}
		}},

	// Root disarms each alarm by the request after the one that raises it.
	"etcdserverpb.Maintenance.Alarm": {requests: of(&pb.AlarmRequest{},
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 77, Alarm: pb.AlarmType_NOSPACE},
		&pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: 77, Alarm: pb.AlarmType_NOSPACE})},
	"etcdserverpb.Maintenance.Status":     {requests: of(&pb.StatusRequest{})},
	"etcdserverpb.Maintenance.Defragment": {requests: of(&pb.DefragmentRequest{})},
	"etcdserverpb.Maintenance.Hash":       {requests: of(&pb.HashRequest{})},
	"etcdserverpb.Maintenance.HashKV":     {requests: of(&pb.HashKVRequest{})},
	"etcdserverpb.Maintenance.Snapshot":   {requests: of(&pb.SnapshotRequest{})},
	"etcdserverpb.Maintenance.MoveLeader": {requests: of(&pb.MoveLeaderRequest{}, &pb.MoveLeaderRequest{TargetID: 77}),
		before: func(m *member, request proto.Message) {
			if r := request.(*pb.MoveLeaderRequest); r.TargetID == 0 {
				self, _ := m.members()
				r.TargetID = self.GetID() // which leads already
			}
		}},
	"etcdserverpb.Maintenance.Downgrade": {requests: of(&pb.DowngradeRequest{Action: pb.DowngradeRequest_CANCEL})},

	"etcdserverpb.Auth.AuthEnable": {requests: of(&pb.AuthEnableRequest{})},
	"etcdserverpb.Auth.AuthDisable": {requests: of(&pb.AuthDisableRequest{}),
		before: func(m *member, _ proto.Message) {
			m.ask(root, &pb.AuthEnableRequest{})
			m.login()
		}},
	"etcdserverpb.Auth.AuthStatus": {requests: of(&pb.AuthStatusRequest{}), open: true},
	"etcdserverpb.Auth.Authenticate": {requests: of(
		&pb.AuthenticateRequest{Name: reader, Password: passwordOf(reader)}, &pb.AuthenticateRequest{Name: reader},
		&pb.AuthenticateRequest{Name: reader, Password: "a-wrong-guess"}, &pb.AuthenticateRequest{Name: "guest", Password: "a-guess"},
		&pb.AuthenticateRequest{}), open: true},

	"etcdserverpb.Auth.UserAdd":    {requests: of(addGuest, &pb.AuthUserAddRequest{}), before: rootDoes(deleteGuest)},
	"etcdserverpb.Auth.UserGet":    {requests: of(userGet(reader), userGet(root), userGet("guest"))},
	"etcdserverpb.Auth.UserList":   {requests: of(&pb.AuthUserListRequest{})},
	"etcdserverpb.Auth.UserDelete": {requests: of(deleteGuest, &pb.AuthUserDeleteRequest{Name: root}), before: rootDoes(addGuest)},
	"etcdserverpb.Auth.UserChangePassword": {requests: of(
		&pb.AuthUserChangePasswordRequest{Name: "guest", Password: "another-sesame"},
		&pb.AuthUserChangePasswordRequest{Name: "absent", Password: "another-sesame"}), before: rootDoes(addGuest)},
	"etcdserverpb.Auth.UserGrantRole": {requests: of(grantRole, &pb.AuthUserGrantRoleRequest{User: "guest", Role: "absent"}),
		before: rootDoes(addGuest, addRole, revokeRole)},
	"etcdserverpb.Auth.UserRevokeRole": {requests: of(revokeRole, &pb.AuthUserRevokeRoleRequest{Name: root, Role: root}),
		before: rootDoes(addGuest, addRole, grantRole)},

	"etcdserverpb.Auth.RoleAdd":              {requests: of(addRole, &pb.AuthRoleAddRequest{}), before: rootDoes(deleteRole)},
	"etcdserverpb.Auth.RoleGet":              {requests: of(roleGet(reader), roleGet(root), roleGet("guests"), roleGet("absent"))},
	"etcdserverpb.Auth.RoleList":             {requests: of(&pb.AuthRoleListRequest{})},
	"etcdserverpb.Auth.RoleDelete":           {requests: of(deleteRole, &pb.AuthRoleDeleteRequest{Role: root}), before: rootDoes(addRole)},
	"etcdserverpb.Auth.RoleGrantPermission":  {requests: of(permit, &pb.AuthRoleGrantPermissionRequest{Name: "guests"}), before: rootDoes(addRole)},
	"etcdserverpb.Auth.RoleRevokePermission": {requests: of(forbid), before: rootDoes(addRole, permit)},

	"v3lockpb.Lock.Lock": {requests: of(&lock.LockRequest{Name: []byte("k/lock"), Lease: leaseOfLocks},
		&lock.LockRequest{Name: []byte("z/lock"), Lease: leaseWithoutKeys})},
	"v3lockpb.Lock.Unlock": {requests: of(&lock.UnlockRequest{Key: []byte("k/lock/4")}, &lock.UnlockRequest{Key: []byte("z/lock/3")})},

	"v3electionpb.Election.Campaign": {requests: of(campaign, &election.CampaignRequest{Name: []byte("z/vote"), Lease: leaseWithoutKeys})},
	"v3electionpb.Election.Proclaim": {requests: of(&election.ProclaimRequest{Value: []byte("new")}),
		before: func(m *member, request proto.Message) { request.(*election.ProclaimRequest).Leader = m.elect() }},
	"v3electionpb.Election.Leader": {requests: leaders, before: rootDoes(campaign)},
	"v3electionpb.Election.Observe": {requests: of(&election.LeaderRequest{Name: []byte("k/vote")}),
		before: rootDoes(campaign)},
	"v3electionpb.Election.Resign": {requests: of(&election.ResignRequest{}),
		before: func(m *member, request proto.Message) { request.(*election.ResignRequest).Leader = m.elect() }},
}

var (
	ranges = of(&pb.RangeRequest{Key: []byte("k/1")}, &pb.RangeRequest{Key: []byte("k/"), RangeEnd: []byte("k0")},
		&pb.RangeRequest{Key: []byte("k/"), RangeEnd: []byte{0}}, &pb.RangeRequest{Key: []byte("z"), Serializable: true})
	campaign = &election.CampaignRequest{Name: []byte("k/vote"), Lease: leaseOfLocks, Value: []byte("me")}
	leaders  = of(&election.LeaderRequest{Name: []byte("k/vote")}, &election.LeaderRequest{Name: []byte("z/none")})
)

func userGet(name string) *pb.AuthUserGetRequest { return &pb.AuthUserGetRequest{Name: name} }
func roleGet(name string) *pb.AuthRoleGetRequest { return &pb.AuthRoleGetRequest{Role: name} }

func watch(key, end string) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(key), RangeEnd: []byte(end)}}}
}

func rangeOp(key, end string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{
		RequestRange: &pb.RangeRequest{Key: []byte(key), RangeEnd: []byte(end)}}}
}

func putOp(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

// elect has root lead the election, and returns what that is proved by.
func (m *member) elect() *election.LeaderKey {
	elected, _ := m.ask(root, campaign).Message.(*election.CampaignResponse)
	return elected.GetLeader()
}

// members returns the server itself, and the learner if there is one.
func (m *member) members() (self, learner *pb.Member) {
	list, _ := m.ask(root, &pb.MemberListRequest{}).Message.(*pb.MemberListResponse)
	for _, one := range list.GetMembers() {
		if one.IsLearner {
			learner = one
		} else {
			self = one
		}
	}
	return self, learner
}

// newLearnerURLs returns a URL that no learner has had, and at which nothing listens. A member's ID is
// a hash of its URLs and the current second, so a learner with the URL of one that was removed in that second
// is refused as "member not found".
func (m *member) newLearnerURLs() []string {
	m.learners++
	return []string{fmt.Sprintf("http://127.0.1.%d:20381", m.learners)}
}

// addLearner returns the id of a member that never starts, and that none waits for.
func (m *member) addLearner() uint64 {
	m.ask(root, &pb.MemberAddRequest{PeerURLs: m.newLearnerURLs(), IsLearner: true})
	_, learner := m.members()
	return learner.GetID()
}

func (m *member) removeLearner() {
	if _, learner := m.members(); learner != nil {
		m.ask(root, &pb.MemberRemoveRequest{ID: learner.ID})
	}
}
