package differential

import (
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// forOlderReleases runs a test with each early patch release. The short form has only etcd 3.5.16.
func forOlderReleases(t *testing.T, test func(*testing.T, peers.Program)) {
	t.Run("3.5.16", func(t *testing.T) { test(t, peers.Etcd3516Program) })
	if !testing.Short() {
		t.Run("3.6.8", func(t *testing.T) { test(t, peers.Etcd368Program) })
	}
}

// readsAhead reports whether a txn has a range at a revision that may not exist yet. kvorum cannot
// keep such a txn out of the Raft log.
func readsAhead(c call, revision int64) bool {
	txn, _ := c.request.(*pb.TxnRequest)
	return slices.ContainsFunc(slices.Concat(txn.GetSuccess(), txn.GetFailure()),
		func(op *pb.RequestOp) bool { return op.GetRequestRange().GetRevision() > revision })
}

// hasUnknownSortTarget reports whether a txn has such a range at any depth. etcd 3.5.16 panics when
// it receives one from a client, with or without kvorum. Later releases and kvorum reject it.
func hasUnknownSortTarget(txn *pb.TxnRequest) bool {
	return slices.ContainsFunc(slices.Concat(txn.GetSuccess(), txn.GetFailure()), func(op *pb.RequestOp) bool {
		_, known := pb.RangeRequest_SortTarget_name[int32(op.GetRequestRange().GetSortTarget())]
		return !known || hasUnknownSortTarget(op.GetRequestTxn())
	})
}

// While kvorum leads, members stay equal whichever of them receives an ordinary request. While etcd
// leads, kvorum reports every difference.
func TestOlderEtcdStaysEqualOrIsReported(t *testing.T) {
	peers.FullOnly(t)
	forOlderReleases(t, func(t *testing.T, older peers.Program) {
		programs := []peers.Program{older, peers.KvorumProgram, peers.KvorumProgram}
		forEachMixedRun(t, programs, func(r *mixedRun) {
			current := r.running(peers.KvorumProgram)
			batches := max(r.requests/compareEvery, 1)
			crashesEtcd := func(c call) bool {
				txn, _ := c.request.(*pb.TxnRequest)
				return older == peers.Etcd3516Program && hasUnknownSortTarget(txn)
			}
			r.skip = func(c call) bool { return crashesEtcd(c) || readsAhead(c, r.g.revision) }
			for batch := 1; batch <= batches; batch++ {
				r.makeLeader(current[0])
				r.send(current)
				r.expectEqual(fmt.Sprintf("in batch %d, after %s", batch, r.recent), r.members...)
				if batch%10 == 0 {
					victim := r.members[batch/10%len(r.members)]
					r.restart(victim, victim.Program)
				}
			}
			if n := current[0].Logged(divergenceMessage); n > 0 {
				r.t.Fatalf("%d divergent entries were proposed: %s", n, current[0].LastLine(divergenceMessage))
			}
			r.skip = crashesEtcd
			r.makeLeader(r.members[0])
			for range batches {
				r.send(current)
				// The CORRUPT alarm proves a report, and rejects the reads of a comparison.
				if len(r.alarms()) > 0 || r.difference(r.members...) != "" {
					r.awaitReport(current[0])
					r.t.Logf("reported: %s", current[0].LastLine(divergenceMessage))
					return
				}
			}
		})
	})
}

// Each of these txns of user "a" changes keys on a member of an older release, and not on kvorum.
func txnsThatOlderEtcdApplies() map[string]call {
	write := putOp(&pb.PutRequest{Key: []byte("w")})
	return map[string]call{
		"prev_kv":         txnOf(putOp(&pb.PutRequest{Key: []byte("w"), PrevKv: true})),
		"lease":           txnOf(putOp(&pb.PutRequest{Key: []byte("w"), Lease: 7})),
		"nested txn":      txnOf(nested(putOp(&pb.PutRequest{Key: []byte("x")}))),
		"denied range":    txnOf(write, rangeOp(&pb.RangeRequest{Key: []byte("x")})),
		"compacted range": txnOf(write, rangeOp(&pb.RangeRequest{Key: []byte("r"), Revision: 1})),
	}
}

func startBesideOlder(t *testing.T, program peers.Program) (c *mixedCluster, older, kvorum *member) {
	t.Helper()
	c = startMixed(t, program, peers.KvorumProgram)
	older, kvorum = c.members[0], c.members[1]
	c.must(kvorum, addRole("r"), grantRole("a", "r"), permit("r", authpb.Permission_WRITE, "w", ""),
		permit("r", authpb.Permission_READ, "r", ""), callOf(&pb.LeaseGrantRequest{ID: 7, TTL: 3600}),
		callOf(&pb.PutRequest{Key: []byte("leased"), Lease: 7}), callOf(&pb.CompactionRequest{Revision: 2}))
	c.expectEqual("after the setup", c.members...)
	return c, older, kvorum
}

func TestOlderEtcdRejectsWhatKvorumProposesOrForwards(t *testing.T) {
	forOlderReleases(t, func(t *testing.T, program peers.Program) {
		t.Parallel()
		c, _, kvorum := startBesideOlder(t, program)
		c.makeLeader(kvorum)
		for name, txn := range txnsThatOlderEtcdApplies() {
			want := "PermissionDenied"
			if name == "compacted range" {
				want = "has been compacted"
			}
			for _, m := range c.members {
				c.expectError(m, sentBy("a", txn), want)
			}
			c.expectEqual("after "+name, c.members...)
		}
		c.must(kvorum, alarmCall(pb.AlarmRequest_ACTIVATE, 1, pb.AlarmType_NOSPACE))
		c.expectError(kvorum, sentBy("a", callOf(&pb.DeleteRangeRequest{Key: []byte("leased")})), "PermissionDenied")
		c.expectEqual("after a denied delete during an alarm", c.members...)
		for _, m := range c.members {
			c.expectError(m, sentBy("a", txnOf(nested(putOp(&pb.PutRequest{Key: []byte("w")})))), "space exceeded")
		}
		c.expectEqual("after a nested put during an alarm", c.members...)
		if kvorum.Logged(divergenceMessage) > 0 {
			t.Errorf("kvorum reported %s", kvorum.LastLine(divergenceMessage))
		}
	})
}

func TestOlderEtcdAsLeaderCausesAnAlarm(t *testing.T) {
	forOlderReleases(t, func(t *testing.T, program peers.Program) {
		for _, name := range []string{"prev_kv", "lease", "nested txn"} {
			if testing.Short() && name != "prev_kv" {
				continue
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				c, older, kvorum := startBesideOlder(t, program)
				// A kvorum that takes over on a loaded host makes the txn fail.
				peers.Eventually(t, func() string {
					c.makeLeader(older)
					return perform(sentBy("a", txnsThatOlderEtcdApplies()[name]), older).Error
				})
				c.awaitReport(kvorum)
				peers.Eventually(t, func() string {
					if alarms := c.alarms(); len(alarms) != 1 || alarms[0].Alarm != pb.AlarmType_CORRUPT {
						return "there is no CORRUPT alarm"
					}
					return ""
				})
			})
		}
	})
}

// Only releases up to 3.6 accept such names, and any client can make them propose a read of one.
func TestOlderEtcdCommitsNamesThatAreNotUTF8(t *testing.T) {
	peers.FullOnly(t)
	forOlderReleases(t, func(t *testing.T, program peers.Program) {
		t.Parallel()
		c, older, kvorum := startBesideOlder(t, program)
		c.makeLeader(older)
		const name = "\x03a\xffb"
		c.must(older, call{method: "etcdserverpb.Auth/RoleAdd", bytes: []byte("\x0a" + name)},
			call{method: "etcdserverpb.Auth/UserGrantRole", bytes: []byte("\x0a\x01a\x12" + name)},
			call{method: "etcdserverpb.Auth/RoleGet", bytes: []byte("\x0a" + name)})
		c.expectEqual("", c.members...)
		kvorum.Stop()
		c.restart(kvorum, peers.KvorumProgram)
		c.expectEqual("after a restart", c.members...)
	})
}
