package failover

import (
	"context"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

// A plot is the sequence of a story's requests.
type plot func(*story)

// steps counts the plot's requests without sending any.
func (p plot) steps() (count int) {
	p(&story{failed: true, cleansUp: true, beforeStep: func() { count++ }})
	return count
}

// etcdPlots returns plots with every kind of write but membership changes and downgrades. Enabling or disabling
// authentication is a Raft entry even if it changes nothing.
func etcdPlots(setup Setup) []plot {
	plots := []plot{putAndDelete, transact, useLease, keepAlive, compact, lock, elect, changeRole, changeUser, disarm}
	if setup.User == "" {
		return append(plots, func(s *story) { s.call(authDisable, &pb.AuthDisableRequest{}, nil) })
	}
	return append(plots, func(s *story) {
		s.call(authenticate, &pb.AuthenticateRequest{Name: setup.User, Password: setup.Password}, nil)
		s.call(authEnable, &pb.AuthEnableRequest{}, nil)
	})
}

const leaseSeconds = 3600 // No lease expires during a trial.

func putAndDelete(s *story) {
	key, object := []byte(s.name), keyObject(s.name)
	s.call(put, &pb.PutRequest{Key: key}, nil, effect{object, 1})
	read := &pb.RangeResponse{}
	s.call(get, &pb.RangeRequest{Key: key}, read)
	s.expect("the keys after a put", read.Count, 1)
	if s.cleansUp {
		deleted := &pb.DeleteRangeResponse{}
		s.call(deleteRange, &pb.DeleteRangeRequest{Key: key}, deleted, effect{object, 0})
		s.expect("the deleted keys", deleted.Deleted, 1)
		// A deletion that is applied again later removes this key.
		s.call(put, &pb.PutRequest{Key: key}, nil, effect{object, 1})
	}
}

// Both branches write the key, so that a second application is visible.
func transact(s *story) {
	key := []byte(s.name)
	write := []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key}}}}
	for version := range int64(2) {
		guard := &pb.Compare{Key: key, Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{Version: version}}
		s.call(txn, &pb.TxnRequest{Compare: []*pb.Compare{guard}, Success: write, Failure: write}, nil,
			effect{keyObject(s.name), version + 1})
	}
}

func grantLease(s *story) {
	s.call(leaseGrant, &pb.LeaseGrantRequest{ID: s.id, TTL: leaseSeconds}, nil, effect{leaseObject(s.id), 1})
}

func useLease(s *story) {
	grantLease(s)
	s.call(put, &pb.PutRequest{Key: []byte(s.name), Lease: s.id}, nil, effect{keyObject(s.name), 1})
	s.call(leaseRevoke, &pb.LeaseRevokeRequest{ID: s.id}, nil, effect{leaseObject(s.id), 0}, effect{keyObject(s.name), 0})
}

// A follower forwards these requests to the leader outside of Raft.
func keepAlive(s *story) {
	grantLease(s)
	renewed, left := &pb.LeaseKeepAliveResponse{}, &pb.LeaseTimeToLiveResponse{}
	s.call(leaseKeepAlive, &pb.LeaseKeepAliveRequest{ID: s.id}, renewed)
	s.expect("the renewed TTL", renewed.TTL, leaseSeconds)
	s.call(leaseTimeToLive, &pb.LeaseTimeToLiveRequest{ID: s.id}, left)
	s.expect("the granted TTL", left.GrantedTTL, leaseSeconds)
}

func compact(s *story) {
	written := &pb.PutResponse{}
	s.call(put, &pb.PutRequest{Key: []byte(s.name)}, written, effect{keyObject(s.name), 1})
	s.step(compaction.name(), func(ctx context.Context) error {
		err := s.route.invoke(ctx, compaction, &pb.CompactionRequest{Revision: written.Header.Revision}, nil)
		if err != nil && strings.Contains(err.Error(), "required revision has been compacted") {
			return nil // A later story has overtaken this one.
		}
		return err
	})
}

// contenderKey is the key of the story's lease in its lock or election.
func contenderKey(s *story) string { return fmt.Sprintf("%s/%x", s.name, s.id) }

func lock(s *story) {
	grantLease(s)
	key := contenderKey(s)
	s.call(lockMethod, &v3lockpb.LockRequest{Name: []byte(s.name), Lease: s.id}, nil, effect{keyObject(key), 1})
	if s.cleansUp {
		s.call(unlock, &v3lockpb.UnlockRequest{Key: []byte(key)}, nil, effect{keyObject(key), 0})
	}
}

func elect(s *story) {
	grantLease(s)
	object, won := keyObject(contenderKey(s)), &v3electionpb.CampaignResponse{}
	s.call(campaign, &v3electionpb.CampaignRequest{Name: []byte(s.name), Lease: s.id}, won, effect{object, 1})
	s.call(proclaim, &v3electionpb.ProclaimRequest{Leader: won.Leader, Value: []byte("v")}, nil, effect{object, 2})
	if s.cleansUp {
		s.call(resign, &v3electionpb.ResignRequest{Leader: won.Leader}, nil, effect{object, 0})
	}
}

func changeRole(s *story) {
	s.call(roleAdd, &pb.AuthRoleAddRequest{Name: s.name}, nil, effect{roleObject(s.name), 1})
	s.call(roleGrant, &pb.AuthRoleGrantPermissionRequest{Name: s.name, Perm: &authpb.Permission{Key: []byte(s.name)}}, nil)
	s.call(roleRevoke, &pb.AuthRoleRevokePermissionRequest{Role: s.name, Key: []byte(s.name)}, nil)
	s.call(roleDelete, &pb.AuthRoleDeleteRequest{Role: s.name}, nil, effect{roleObject(s.name), 0})
}

func changeUser(s *story) {
	s.call(userAdd, &pb.AuthUserAddRequest{Name: s.name, Options: &authpb.UserAddOptions{NoPassword: true}}, nil,
		effect{userObject(s.name), 1})
	s.call(userGrant, &pb.AuthUserGrantRoleRequest{User: s.name, Role: "root"}, nil)
	s.call(userRevoke, &pb.AuthUserRevokeRoleRequest{Name: s.name, Role: "root"}, nil)
	// A hash saves the server the time for bcrypt.
	s.call(userPassword, &pb.AuthUserChangePasswordRequest{Name: s.name, HashedPassword: "aGFzaA=="}, nil)
	s.call(userDelete, &pb.AuthUserDeleteRequest{Name: s.name}, nil, effect{userObject(s.name), 0})
}

// No member has this alarm, but its deactivation is a Raft entry.
func disarm(s *story) {
	s.call(alarm, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}, nil)
}
