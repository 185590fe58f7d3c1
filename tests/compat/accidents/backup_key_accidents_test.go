package accidents

import (
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// The backup of an accident whose name ends in "-key" is always encrypted.
var backupKeyAccidents = []backupAccident{
	{"missing-key", 3, func(bt *backupTrial) { leaderWithKeyFile(bt, "") }},
	{"wrong-key", 0, func(bt *backupTrial) { leaderWithKeyFile(bt, bt.newKeyFile(newKey())) }},
}

// makeLeader transfers the leadership to the member.
func (tr *trial) makeLeader(m *member) {
	tr.Helper()
	id := tr.id(m)
	tr.await("the leadership of "+m.name, func() error {
		leader := tr.leader()
		if leader == m {
			return nil
		}
		_, err := call(pb.NewMaintenanceClient(leader.conn).MoveLeader, &pb.MoveLeaderRequest{TargetID: id})
		return errors.Join(errors.New("another member leads"), err)
	})
}

// leaderWithKeyFile gives the leader another key file, or none. It must upload nothing, so that the
// cluster's key still reads every object.
func leaderWithKeyFile(bt *backupTrial, keyFile string) {
	victim := bt.members[bt.random.IntN(bt.size)]
	bt.stop(victim)
	bt.addFlags([]*member{victim}, "--backup-key-file="+keyFile)
	if bt.size > 1 && bt.vary("the member", "restarts", "is replaced") == "is replaced" {
		bt.replace(victim)
	} else {
		bt.start(victim)
	}
	bt.write(bt.members, 1)
	bt.makeLeader(victim)
	bt.write(bt.members, 3)
	bt.varyLoad()
	bt.letPass(3 * uploadInterval)
	bt.expectEncrypted()
	bt.expectAllVerified()
	bt.expectBackupAlarm("backup-key-mismatch")

	bt.stop(victim)
	bt.addFlags([]*member{victim}, "--backup-key-file="+bt.keyFile)
	bt.start(victim)
	bt.endangered = false
	bt.expectBackedUp()
	bt.expectAllVerified()
}

// expectAllVerified checks that the cluster's key file reads every object of every timeline.
func (bt *backupTrial) expectAllVerified() {
	bt.Helper()
	for _, listed := range bt.listTimelines() {
		_, err := bt.backupCommand("verify", "--all", "--timeline="+listed.Timeline)
		bt.must(err)
	}
}
