package accidents

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/cluster/netns"
)

const (
	pollInterval = 250 * time.Millisecond
	// snapshotCount is the members' --snapshot-count. It is small, so that a trial spans many snapshots.
	snapshotCount = 40
)

// trial is a cluster with its hosts, its clients and the state of the checkers.
type trial struct {
	*testing.T
	shape
	random  *rand.Rand
	began   time.Time
	network *netns.Network  // It has one host more than the cluster, for a clone.
	rootFS  *volumes.Volume // It holds the hosts' mount points.
	members []*member
	clones  []*member
	clients *clients
	custody custody
	// clusterExists is true if the members get --cluster-exists after their first start.
	clusterExists bool
	// caused lists the findings about data for which the trial has given a cause.
	caused []string
	// warned is true once an operator has been told of the current accident.
	warned bool
}

func runTrial(t *testing.T, p plan) {
	tr := &trial{T: t, shape: p.shape, random: p.random, began: time.Now(), custody: custody{}}
	tr.clusterExists = tr.random.IntN(2) == 0
	tr.note("the cluster is %+v, and --cluster-exists is %t", p.shape, tr.clusterExists)
	tr.network = netns.New(t, p.shape.size+1)
	tr.rootFS = volumes.New(t)
	for i := range tr.size {
		tr.members = append(tr.members, tr.newMember(fmt.Sprintf("m%d", i+1), tr.network.Hosts[i]))
	}
	tr.clients = newClients(t, tr.members)
	t.Cleanup(func() {
		if t.Failed() {
			tr.saveLogs("accidents", p.number)
		}
	})
	tr.bootstrap()
	for _, a := range p.accidents {
		tr.note("accident: %s", a.name)
		tr.warned = false
		tr.takeCustody(tr.members...)
		a.run(tr)
		tr.note("repaired")
		tr.clients.resume()
		tr.expectHealthy()
		tr.expectCustodyKept(tr.clients.acknowledged())
		tr.expectAcknowledgedWrites()
	}
	tr.clients.pause()
	tr.stop(tr.members...)
	tr.expectIntactDirectories()
}

// bootstrap starts the cluster, and gives it SST files, snapshots and writes that are only in the WAL.
func (tr *trial) bootstrap() {
	for _, m := range tr.members {
		m.mayFound = true
	}
	tr.start(tr.members...)
	tr.write(tr.members, snapshotCount+tr.random.IntN(snapshotCount))
	for _, m := range tr.members {
		m.mayFound = false
		tr.await("an SST file on "+m.name, func() error {
			// A defragmentation flushes the memtables.
			_, err := call(pb.NewMaintenanceClient(m.conn).Defragment, &pb.DefragmentRequest{})
			if files, _ := filepath.Glob(m.data.dir() + "/member/store-*/*.sst"); len(files) == 0 {
				return errors.Join(fs.ErrNotExist, err)
			}
			return nil
		})
	}
	tr.write(tr.members, 1+tr.random.IntN(snapshotCount))
	tr.clients.resume()
	tr.expectHealthy()
}

// note records a step of the trial in the test log.
func (tr *trial) note(format string, args ...any) {
	tr.Helper()
	tr.Logf("%5.1fs %s", time.Since(tr.began).Seconds(), fmt.Sprintf(format, args...))
}

func (tr *trial) must(err error) {
	tr.Helper()
	if err != nil {
		tr.Fatal(err)
	}
}

// letPass waits for a period that is part of the scenario. Use await to wait for a result.
func (tr *trial) letPass(period time.Duration) {
	select {
	case <-time.After(period):
	case <-tr.Context().Done():
	}
}

// await calls attempt until it returns nil, and fails the trial after -settle.
func (tr *trial) await(what string, attempt func() error) {
	tr.Helper()
	polls := time.NewTicker(pollInterval)
	defer polls.Stop()
	for deadline := time.Now().Add(*settleTimeout); ; <-polls.C {
		err := attempt()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			tr.Fatalf("waited %v for %s: %v", *settleTimeout, what, err)
		}
	}
}

// causes declares that the accident is a cause for one of dataFindings.
func (tr *trial) causes(finding string) { tr.caused = append(tr.caused, finding) }

// choose draws one of the options, and notes it.
func (tr *trial) choose(what string, options ...string) string {
	tr.Helper()
	choice := options[tr.random.IntN(len(options))]
	tr.note("%s: %s", what, choice)
	return choice
}

// Groups of members that an accident can strike.
const (
	theLeader     = "the leader"
	oneFollower   = "one follower"
	bothFollowers = "both followers"
	everyMember   = "every member"
)

// chooseVictims draws one of the groups. In a single-member cluster, every group is that member.
func (tr *trial) chooseVictims(groups ...string) []*member {
	tr.Helper()
	group := tr.choose("victims", groups...)
	if tr.size == 1 || group == everyMember {
		return tr.members
	}
	leader := tr.leader()
	victims := map[string][]*member{
		theLeader:     {leader},
		oneFollower:   tr.others(leader)[:1],
		bothFollowers: tr.others(leader),
	}[group]
	tr.note("the leader is %s, and the victims are %v", leader, victims)
	return victims
}

// others returns the members except the given ones.
func (tr *trial) others(except ...*member) []*member {
	return slices.DeleteFunc(slices.Clone(tr.members), func(m *member) bool { return slices.Contains(except, m) })
}

// quorumWithout returns the members except the victims if they are a quorum, and otherwise nil.
func (tr *trial) quorumWithout(victims ...*member) []*member {
	if rest := tr.others(victims...); len(rest) > tr.size/2 {
		return rest
	}
	return nil
}

// outageOf returns the expectation that the victims accept no writes, and that the other members
// do if they are a quorum.
func (tr *trial) outageOf(victims ...*member) expectation {
	quorum := tr.quorumWithout(victims...)
	return expectation{serving: names(quorum), refusing: names(tr.others(quorum...))}
}

// replacesMembers returns true if a member that cannot use its data must replace itself.
func (tr *trial) replacesMembers() bool { return tr.autoJoin && tr.size > 1 }
