package accidents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// This file has the repairs of the runbooks. The operator moves files aside, and deletes none.

func (tr *trial) kvorumutl(args ...string) error {
	if out, err := exec.Command(peers.Kvorumutl(tr), args...).CombinedOutput(); err != nil {
		return fmt.Errorf("kvorumutl %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}

// moveAside moves a directory, if it exists, to a new place on its volume, and returns that place.
func (tr *trial) moveAside(d *disk, dir string) string {
	tr.Helper()
	parent, err := os.MkdirTemp(d.mountPoint, "aside-")
	tr.must(err)
	target := filepath.Join(parent, filepath.Base(dir))
	if err := os.Rename(dir, target); !errors.Is(err, fs.ErrNotExist) {
		tr.must(err)
	}
	return target
}

// empty stops the member, and moves its directories aside.
func (tr *trial) empty(m *member) {
	tr.Helper()
	tr.stop(m)
	for _, d := range m.disks() {
		tr.moveAside(d, d.dir())
	}
}

// removeMember removes the member with this peer URL, if there is one.
func (tr *trial) removeMember(m *member) {
	tr.Helper()
	tr.removeMemberVia(tr.others(m)[0], m)
}

func (tr *trial) removeMemberVia(via, m *member) {
	tr.Helper()
	cluster := via.cluster()
	tr.await("the removal of "+m.name, func() error {
		list, err := call(cluster.MemberList, &pb.MemberListRequest{Linearizable: true})
		for _, listed := range list.GetMembers() {
			if slices.Contains(listed.PeerURLs, m.peerURL()) {
				_, err = call(cluster.MemberRemove, &pb.MemberRemoveRequest{ID: listed.ID})
			}
		}
		return err
	})
}

// replace follows docs/members.md. The other members must be a quorum.
func (tr *trial) replace(m *member) {
	tr.Helper()
	tr.note("replacing %s", m)
	tr.empty(m)
	if !tr.autoJoin {
		tr.removeMember(m)
		tr.await("the addition of "+m.name, func() error {
			_, err := call(tr.others(m)[0].cluster().MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{m.peerURL()}})
			if err != nil && strings.Contains(err.Error(), "Peer URLs already exists") {
				return nil // An attempt that timed out has succeeded.
			}
			return err
		})
		tr.write(tr.others(m), 1) // The joiner may ask either member, so both must have applied the change.
	}
	tr.start(m)
}

// awaitRejoin supervises a member until it is a voter that accepts writes. If it has replaced itself
// and kept its former files, an alert must say so, and the operator then moves them away.
func (tr *trial) awaitRejoin(m *member) {
	tr.Helper()
	tr.await(m.name+" to rejoin by itself", func() error {
		if !m.running() {
			tr.letPass(time.Second) // A supervisor delays each restart.
			tr.start(m)
		}
		if err := tr.checkVoters(m); err != nil {
			return err
		}
		return tr.clients.put(m)
	})
	if _, err := os.Stat(filepath.Join(m.data.dir(), "damaged")); err != nil {
		return
	}
	tr.note("%s has replaced itself", m)
	tr.await("the alert for the former files", func() error {
		if alerts := scrapeAlerts(m); !slices.Contains(alerts, "kvorum_auto_join_damaged_copy") {
			return fmt.Errorf("the alerts are %v", alerts)
		}
		return nil
	})
	tr.warned = true
	for _, d := range m.disks() {
		tr.moveAside(d, filepath.Join(d.dir(), "damaged"))
	}
}

// expectExplainedExit waits until the member exits, and checks that it has logged an error.
func (tr *trial) expectExplainedExit(m *member) {
	tr.Helper()
	tr.awaitExit(m)
	if m.exitCode == 0 || m.log.lastError() == "" {
		tr.Fatalf("%s has exited with code %d and the error %q", m, m.exitCode, m.log.lastError())
	}
	tr.warned = true
}

// recoverStale starts a member of three that may have forgotten entries. With --auto-join it must
// rejoin by itself. Otherwise it either catches up, or exits with an error and is replaced.
func (tr *trial) recoverStale(m *member) {
	tr.Helper()
	tr.start(m)
	if tr.autoJoin {
		tr.awaitRejoin(m)
		return
	}
	tr.await(m.name+" to catch up or exit", func() error {
		if !m.running() {
			return nil
		}
		return tr.clients.put(m)
	})
	if !m.running() {
		tr.expectExplainedExit(m)
		tr.expect(tr.outageOf(m))
		tr.replace(m)
	}
}

// saveSnapshot does what `etcdctl snapshot save` does, and returns the file.
func (tr *trial) saveSnapshot(m *member) string {
	tr.Helper()
	file, err := os.CreateTemp(tr.rootFS.Root, "snapshot-")
	tr.must(err)
	defer file.Close()
	ctx, cancel := context.WithTimeout(context.Background(), *settleTimeout)
	defer cancel()
	stream, err := pb.NewMaintenanceClient(m.conn).Snapshot(ctx, &pb.SnapshotRequest{})
	for err == nil {
		var chunk *pb.SnapshotResponse
		if chunk, err = stream.Recv(); err == nil {
			_, err = file.Write(chunk.Blob)
		}
	}
	if err != io.EOF {
		tr.Fatalf("%s does not serve a snapshot: %v", m, err)
	}
	return file.Name()
}

// rescue saves a snapshot from the running member with the highest revision, and restores the
// cluster from it.
func (tr *trial) rescue() {
	tr.Helper()
	var newest *member
	var revision int64
	for _, m := range tr.members {
		if status, err := m.status(); err == nil && status.Header.Revision > revision {
			newest, revision = m, status.Header.Revision
		}
	}
	if newest == nil {
		tr.Fatal("no member is left from which the data could be saved")
	}
	tr.note("restoring revision %d from %s", revision, newest)
	file := tr.saveSnapshot(newest)
	tr.stop(tr.members...)
	for _, m := range tr.members {
		tr.empty(m)
		tr.must(tr.kvorumutl(append([]string{"snapshot", "restore", file}, tr.identityFlags(m)...)...))
	}
	tr.start(tr.members...)
}
