package accidents

import (
	"os"

	"kvorum/tests/compat/peers"
)

// backupRoutines are ordinary operations. They must leave no report, and every moment restorable.
var backupRoutines = []backupAccident{
	{"leader-changes", 3, leaderChanges},
	{"rotated-key", 3, rotatedKey},
	{"retired-key", 0, retiredKey},
	{"replaced-member", 3, replacedMember},
	{"former-release", 3, formerRelease},
}

// leaderChanges moves the leadership, and then stops or kills the leader.
func leaderChanges(bt *backupTrial) {
	bt.clients.resume()
	bt.makeLeader(bt.others(bt.leader())[0])
	bt.writeAndBackUp()
	bt.clients.resume()
	leader := bt.leader()
	bt.stopOrKill(leader)
	bt.write(bt.others(leader), 3)
	bt.start(leader)
	bt.write(bt.members, 1)
	bt.makeLeader(leader)
}

// rotatedKey follows docs/backup.md#encryption, with a rolling restart.
func rotatedKey(bt *backupTrial) {
	former, err := os.ReadFile(bt.keyFile)
	bt.must(err)
	bt.keyFile = bt.newKeyFile(newKey() + string(former))
	bt.varyLoad()
	bt.rollingRestartWith("--backup-key-file=" + bt.keyFile)
	bt.expectBackedUp()
	bt.expectAllVerified()
}

// retiredKey turns the encryption off explicitly, with a rolling restart.
func retiredKey(bt *backupTrial) {
	base, err := os.ReadFile(bt.bases("*")[0])
	bt.must(err)
	id := string(base[keyIDSizeOffset+1:][:base[keyIDSizeOffset]])
	bt.allowUnencrypted = true
	bt.varyLoad()
	bt.rollingRestartWith("--backup-key-file=", "--backup-retired-keys="+id)
}

// replacedMember makes a new member the uploader.
func replacedMember(bt *backupTrial) {
	victim := bt.chooseVictims(theLeader, oneFollower)[0]
	bt.writePastSnapshots()
	bt.varyLoad()
	bt.replace(victim)
	bt.write(bt.members, 1)
	bt.makeLeader(victim)
}

// formerRelease rolls back to the release in $KVORUM_FORMER_BIN, and upgrades again. In between,
// members of the two releases take turns as the uploader.
func formerRelease(bt *backupTrial) {
	former := peers.FormerKvorum(bt)
	for _, program := range []string{former, ""} {
		for _, m := range bt.members {
			bt.clients.resume()
			bt.stop(m)
			m.program = program
			bt.start(m)
			bt.write(bt.members, 1)
			bt.makeLeader(m)
			bt.writeAndBackUp()
		}
	}
}
