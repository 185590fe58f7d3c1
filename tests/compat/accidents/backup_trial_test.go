package accidents

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/cluster/netns"
)

// uploadInterval is the time between the segments of a busy cluster.
const uploadInterval = time.Second

// backupAccident is a fault that concerns the continuous backup, together with its repair.
type backupAccident struct {
	name string
	size int // The number of members that the accident requires, or 0 for any.
	run  func(*backupTrial)
}

var backupCatalog = slices.Concat(backupCloneAccidents, backupTargetAccidents, backupKeyAccidents,
	backupClockAccidents, backupRoutines)

// TestBackupAccidents cycles through the catalog, and each accident alternates between the sizes.
// The first cycle takes the first option of each call to vary, and omits the slow remedies.
func TestBackupAccidents(t *testing.T) {
	runTrials(t, len(backupCatalog), func(number int) {
		cycle, a := number/len(backupCatalog), backupCatalog[number%len(backupCatalog)]
		if a.size == 0 {
			a.size = []int{1, 3}[cycle%2]
		}
		t.Run(fmt.Sprint(number, "_", a.name), func(t *testing.T) { runBackupTrial(t, number, a) })
	})
}

// backupSite is what the clusters of one trial share.
type backupSite struct {
	firstCycle bool
	target     *disk  // Its mount point is the directory of --backup-url.
	keyFile    string // It decrypts the whole backup, and is "" if the backup is not encrypted.
	// allowUnencrypted is true once the operator has turned the encryption off.
	allowUnencrypted bool
	// histories holds every history that a cluster of the trial has had.
	histories []history
	// retained holds the objects that no retention period has released.
	retained map[string]bool
}

// backupTrial is a cluster that backs up to the site's target.
type backupTrial struct {
	*trial
	*backupSite
	moments []moment
	// disturbed is true from a change of the target behind the cluster's back until the status is
	// true again. A member needs time to notice such a change.
	disturbed bool
	// clocksWrong is true if the trial has changed a clock.
	clocksWrong bool
	// endangered is true if a report about the backup may outlast the repair.
	endangered bool
}

func runBackupTrial(t *testing.T, number int, a backupAccident) {
	bt := &backupTrial{
		trial: &trial{
			T: t, shape: shape{size: a.size, clockSteps: true}, began: time.Now(), custody: custody{},
			random: rand.New(rand.NewPCG(uint64(number), 1)), network: netns.New(t, a.size), rootFS: volumes.New(t),
		},
		backupSite: &backupSite{firstCycle: number < len(backupCatalog), retained: map[string]bool{}},
	}
	t.Cleanup(func() {
		if t.Failed() {
			bt.saveLogs("backup-accidents", number)
		}
	})
	bt.note("the cluster has %d members", bt.size)
	bt.target = &disk{mountPoint: filepath.Join(bt.rootFS.Root, "nfs", "backup"), volume: volumes.New(t)}
	bt.target.volume.Mount(bt.target.mountPoint)
	bt.addMembers("m")
	if strings.HasSuffix(a.name, "-key") || bt.vary("the backup is", "encrypted", "unencrypted") == "encrypted" {
		bt.keyFile = bt.newKeyFile(newKey())
		bt.addFlags(bt.members, "--backup-key-file="+bt.keyFile)
	}
	bt.found()
	bt.writeAndBackUp()

	bt.note("accident: %s", a.name)
	a.run(bt)
	bt.note("repaired")
	bt.writeAndBackUp()
	if !bt.endangered {
		bt.expectNoBackupAlarm()
	}
	bt.expectRestoresByTime()
	bt.expectOnlyRealStates()
	bt.expectRetained()
	bt.expectEncrypted()
	if bt.endangered && !bt.firstCycle {
		bt.followRemedies()
	}
}

// addMembers creates a member on each host of the network.
func (bt *backupTrial) addMembers(prefix string) {
	for i, host := range bt.network.Hosts {
		bt.members = append(bt.members, bt.newMember(fmt.Sprint(prefix, i+1), host))
	}
	bt.addFlags(bt.members, "--backup-url="+bt.url())
	bt.clients = newClients(bt.T, bt.members)
}

// newCluster returns another cluster of the same site, which has its own network and is not started.
func (bt *backupTrial) newCluster(prefix string, size int) *backupTrial {
	other := &backupTrial{backupSite: bt.backupSite, trial: &trial{
		T: bt.T, shape: shape{size: size, clockSteps: true}, began: bt.began, custody: custody{},
		random: bt.random, network: netns.New(bt.T, size), rootFS: bt.rootFS,
	}}
	other.addMembers(prefix)
	bt.clones = append(bt.clones, other.members...)
	return other
}

func (bt *backupTrial) found() {
	for _, m := range bt.members {
		m.mayFound = true
	}
	bt.start(bt.members...)
	bt.write(bt.members, 3)
	for _, m := range bt.members {
		m.mayFound = false
	}
}

func (bt *backupTrial) url() string { return "file://" + bt.target.mountPoint }

// addFlags takes effect at the members' next start.
func (bt *backupTrial) addFlags(members []*member, flags ...string) {
	for _, m := range members {
		m.extraFlags = append(m.extraFlags, flags...)
	}
}

// vary is choose, except that the first cycle takes the first option.
func (bt *backupTrial) vary(what string, options ...string) string {
	bt.Helper()
	if bt.firstCycle {
		options = options[:1]
	}
	return bt.choose(what, options...)
}

// varyLoad starts the background writers, or leaves the cluster idle.
func (bt *backupTrial) varyLoad() {
	bt.Helper()
	if bt.vary("the cluster is", "busy", "busy", "idle") == "busy" {
		bt.clients.resume()
	}
}

// writeAndBackUp writes a few keys, checks the backup, and records the moment.
func (bt *backupTrial) writeAndBackUp() {
	bt.Helper()
	bt.write(bt.members, 3+bt.random.IntN(5))
	bt.expectBackedUp()
	bt.recordMoment()
}

// stopCluster records the cluster's history, and stops its members.
func (bt *backupTrial) stopCluster() {
	bt.Helper()
	bt.clients.pause()
	bt.readHistory()
	bt.stop(bt.members...)
}

// restartWith restarts all members at once with further flags.
func (bt *backupTrial) restartWith(flags ...string) {
	bt.Helper()
	bt.stopCluster()
	bt.addFlags(bt.members, flags...)
	bt.start(bt.members...)
}

// rollingRestartWith restarts one member at a time with further flags.
func (bt *backupTrial) rollingRestartWith(flags ...string) {
	bt.Helper()
	bt.addFlags(bt.members, flags...)
	for _, m := range bt.members {
		bt.stop(m)
		bt.start(m)
		bt.write(bt.members, 1)
	}
}

// newKey returns a line of a key file.
func newKey() string {
	return fmt.Sprintf("%016x%016x%016x%016x\n", rand.Uint64(), rand.Uint64(), rand.Uint64(), rand.Uint64())
}

func (bt *backupTrial) newKeyFile(keys string) string {
	bt.Helper()
	path := filepath.Join(bt.TempDir(), "keys")
	bt.must(os.WriteFile(path, []byte(keys), 0o600))
	return path
}
