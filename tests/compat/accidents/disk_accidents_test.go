package accidents

import (
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/accidents/volumes"
)

var diskAccidents = []accident{
	{"frozen-disk", shape{}, frozenDisk},
	{"frozen-data-volume", shape{separateWAL: true}, frozenDataVolume},
	{"failed-disk", shape{}, failedDisk},
	{"full-disk", shape{}, fullDisk},
	{"no-inodes", shape{}, noInodes},
	{"failing-audit-disk", shape{strictAudit: true}, failingAuditDisk},
}

// during applies a fault to the volumes, waits for the expectation, and then ends the fault.
func (tr *trial) during(fault func(*volumes.Volume) func(), disks []*disk, e expectation) {
	tr.Helper()
	for _, d := range disks {
		defer fault(d.volume)()
	}
	tr.expect(e)
}

// disksOf returns the selected disk of each member.
func disksOf(members []*member, selected func(*member) *disk) []*disk {
	var disks []*disk
	for _, m := range members {
		disks = append(disks, selected(m))
	}
	return disks
}

func dataDisk(m *member) *disk  { return m.data }
func walDisk(m *member) *disk   { return m.wal }
func auditDisk(m *member) *disk { return m.audit }

func (tr *trial) chooseDisk() func(*member) *disk {
	tr.Helper()
	if tr.choose("volume", "data", "WAL") == "data" {
		return dataDisk
	}
	return walDisk
}

// frozenDisk freezes the volume of the WAL. If the others are a quorum, the victim may acknowledge
// writes until its gap is full, but it must report the stall before that.
func frozenDisk(tr *trial) {
	victims := tr.chooseVictims(theLeader, oneFollower, bothFollowers, everyMember)
	e := tr.outageOf(victims...)
	e.condition = "disk_stalled"
	for _, m := range victims {
		defer m.wal.volume.Freeze()()
	}
	if quorum := tr.quorumWithout(victims...); quorum != nil {
		tr.expect(expectation{serving: e.serving, impaired: names(victims), condition: e.condition})
		tr.fillGap(quorum[0])
	}
	tr.expect(e)
}

// fillGap commits more than the 16 MiB that a member applies before its own sync. It changes no key.
func (tr *trial) fillGap(via *member) {
	tr.Helper()
	put := &pb.PutRequest{Key: []byte("unused"), Value: make([]byte, 1<<20)}
	// A transaction without comparisons never takes its failure branch.
	txn := &pb.TxnRequest{Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}}}
	for range 18 {
		tr.await("a large entry to be committed", func() error {
			_, err := call(via.kv().Txn, txn)
			return err
		})
	}
}

// frozenDataVolume freezes the data volume while the WAL works. The victim may acknowledge writes
// from its memtables for some time, but it must report the stall and must not hold up the others.
func frozenDataVolume(tr *trial) {
	victims := tr.chooseVictims(theLeader, theLeader, oneFollower)
	defer victims[0].data.volume.Freeze()()
	quorum := tr.quorumWithout(victims...)
	tr.expect(expectation{serving: names(quorum), impaired: names(victims), condition: "disk_stalled"})
	if quorum != nil {
		tr.await("a leader with a working disk", func() error {
			if tr.leader() == victims[0] {
				return errors.New("the victim is the leader")
			}
			return nil
		})
	}
}

// failedDisk makes all I/O fail and drops the unsynced writes, and then reboots the victims.
func failedDisk(tr *trial) {
	victims, selected := tr.chooseVictims(theLeader, oneFollower, everyMember), tr.chooseDisk()
	afterReboot := map[*disk]func() *volumes.Volume{}
	for _, d := range disksOf(victims, selected) {
		afterReboot[d] = d.volume.Fail()
		delete(tr.custody, d.volume)
	}
	tr.expect(expectation{serving: names(tr.quorumWithout(victims...)), impaired: names(victims), atRisk: true})
	for _, m := range victims {
		if !m.running() {
			tr.expectExplainedExit(m)
		}
	}
	tr.kill(victims...)
	for d, reboot := range afterReboot {
		tr.replaceVolume(d, reboot())
	}
	tr.start(victims...)
}

// exhaust uses up a resource of a volume. No member may exit, and all must recover without a restart.
// As in etcd, a member without disk space is not required to fail its probes.
func (tr *trial) exhaust(fill func(*volumes.Volume) func()) {
	tr.Helper()
	victims := tr.chooseVictims(theLeader, oneFollower, everyMember)
	tr.during(fill, disksOf(victims, tr.chooseDisk()), expectation{
		impaired: names(victims), atRisk: true, probes: probesAny,
	})
}

func fullDisk(tr *trial) { tr.exhaust((*volumes.Volume).FillBlocks) }
func noInodes(tr *trial) { tr.exhaust((*volumes.Volume).FillInodes) }

// failingAuditDisk fills or freezes the volume of a strict audit log. The victims reject writes,
// but they still serve reads, and so must stay ready.
func failingAuditDisk(tr *trial) {
	victims := tr.chooseVictims(theLeader, oneFollower, everyMember)
	fault := (*volumes.Volume).Freeze
	if tr.choose("the volume is", "frozen", "full") == "full" {
		fault = (*volumes.Volume).FillBlocks
	}
	for _, d := range disksOf(victims, auditDisk) {
		defer fault(d.volume)()
	}
	for _, m := range victims {
		tr.await(m.name+" to reject writes", func() error {
			for range 50 { // The last block of the log has room for some more records.
				if tr.clients.put(m) != nil {
					return nil
				}
			}
			return errors.New("it accepts them")
		})
	}
	tr.expect(expectation{
		serving: names(tr.others(victims...)), refusing: names(victims), condition: "audit_failing", probes: probesPass,
	})
}
