package accidents

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// This file has the steps that several procedures share.

func (m *member) memberDir() string { return filepath.Join(m.data.dir(), "member") }
func (m *member) boltFile() string  { return filepath.Join(m.memberDir(), "snap", "db") }

// command runs a program, which must succeed.
func (pt *procedureTrial) command(program string, args ...string) {
	pt.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		pt.Fatalf("%s %q: %v\n%s", filepath.Base(program), args, err, out)
	}
}

// newPath returns an unused path on the member's data volume, outside of its data directory.
func (pt *procedureTrial) newPath(m *member) string {
	parent, err := os.MkdirTemp(m.data.mountPoint, "operator-")
	pt.must(err)
	return filepath.Join(parent, "copy")
}

// copy copies a file or directory with its attributes, over whatever is at the target.
func (pt *procedureTrial) copy(from, to string) {
	pt.Helper()
	pt.command("cp", "--archive", "--no-target-directory", "--sparse=always", from, to)
}

// copyRunning copies the data directory of a running member, and tries again if a file vanishes.
func (pt *procedureTrial) copyRunning(m *member, to string) {
	pt.Helper()
	pt.await("a copy of "+m.name, func() error {
		return exec.Command("cp", "--recursive", "--no-target-directory", "--sparse=always", m.data.dir(), to).Run()
	})
}

// bringUp starts the members, and waits until they accept writes. `kvorumutl check` must agree that
// their directories are usable.
func (pt *procedureTrial) bringUp(members ...*member) {
	pt.Helper()
	for _, m := range members {
		if _, err := os.Stat(m.memberDir()); err == nil && m.runsKvorum() {
			if err := pt.kvorumutl(append([]string{"check", m.data.dir()}, m.walFlag()...)...); err != nil {
				pt.Error(err)
			}
		}
	}
	pt.start(members...)
	pt.awaitServing(members...)
}

// awaitServing waits for a write through each member, and fails at once if one of them exits.
func (pt *procedureTrial) awaitServing(members ...*member) {
	pt.Helper()
	for _, m := range members {
		if !pt.servesOrExits(m) {
			output := m.log.latestRun()
			pt.Fatalf("%s has exited with code %d: ...%s", m, m.exitCode, output[max(0, len(output)-800):])
		}
	}
}

// servesOrExits returns true when the member has acknowledged a write, or false when it has exited.
func (pt *procedureTrial) servesOrExits(m *member) bool {
	pt.Helper()
	pt.await("a write through "+m.name, func() error {
		if !m.running() {
			return nil
		}
		return pt.clients.put(m)
	})
	return m.running()
}

// expectRefusal starts a member, which must exit with an error that contains the text.
func (pt *procedureTrial) expectRefusal(m *member, text string) {
	pt.Helper()
	pt.start(m)
	if pt.servesOrExits(m) {
		pt.Fatalf("%s serves, but must refuse to start", m)
	}
	if m.exitCode != 1 || !strings.Contains(m.log.lastError(), text) {
		pt.Fatalf("%s has exited with code %d, but must exit with 1 and mention %q", m, m.exitCode, text)
	}
}

// whileStopped stops the member, applies a change, and brings the member up again.
func (pt *procedureTrial) whileStopped(m *member, change func()) {
	pt.Helper()
	pt.stop(m)
	change()
	pt.bringUp(m)
}

func (pt *procedureTrial) follower() *member { return pt.others(pt.leader())[0] }

// read returns the keys of the clients after the member has applied every acknowledged write.
func (pt *procedureTrial) read(m *member) (response *pb.RangeResponse) {
	pt.Helper()
	pt.await("a range read from "+m.name, func() (err error) {
		response, err = readAll(m, false)
		return err
	})
	return response
}

// quiesce pauses the clients, and returns the acknowledged writes when all members have applied them.
func (pt *procedureTrial) quiesce() []write {
	pt.Helper()
	pt.clients.pause()
	for _, m := range pt.members {
		pt.read(m)
	}
	return pt.clients.acknowledged()
}

// returnTo declares that the cluster must now have these writes, and no other acknowledged ones.
func (pt *procedureTrial) returnTo(writes []write) {
	pt.clients.pause()
	for _, w := range pt.clients.acknowledged() {
		pt.discarded[w.key] = true
	}
	for _, w := range writes {
		delete(pt.discarded, w.key)
	}
	pt.clients.reset(slices.Clone(writes))
}

// savedState is a snapshot or a copy of files, with the acknowledged writes that it holds.
type savedState struct {
	path   string
	writes []write
}

// backUp saves a snapshot, and then makes it outdated.
func (pt *procedureTrial) backUp() savedState {
	pt.Helper()
	saved := savedState{writes: pt.quiesce(), path: pt.saveSnapshot(pt.members[0])}
	pt.write(pt.members, 5)
	return saved
}

// copyStopped copies a file or directory of the stopped member of a single-member cluster.
func (pt *procedureTrial) copyStopped(m *member, path string) savedState {
	pt.Helper()
	pt.clients.pause()
	saved := savedState{path: pt.newPath(m), writes: pt.clients.acknowledged()}
	pt.copy(path, saved.path)
	return saved
}

// restore runs `snapshot restore` for the member. Hosts usually keep etcd's own tool, so only m2
// uses that of its server.
func (pt *procedureTrial) restore(m *member, snapshot savedState, flags ...string) {
	pt.Helper()
	tool := pt.tool("etcdutl")
	if m.name == "m2" {
		tool = pt.ownUtl(m)
	}
	pt.command(tool, slices.Concat([]string{"snapshot", "restore", snapshot.path}, pt.identityFlags(m), flags)...)
}

// restoreElsewhere restores to a temporary directory, and returns the member/ in it.
func (pt *procedureTrial) restoreElsewhere(m *member, snapshot savedState, flags ...string) string {
	pt.Helper()
	dir := pt.newPath(m)
	pt.restore(m, snapshot, append(flags, "--data-dir="+dir)...)
	return filepath.Join(dir, "member")
}

// replaceMemberDir puts a directory in the place of member/, and leaves the files beside it.
func (pt *procedureTrial) replaceMemberDir(m *member, replacement string) {
	pt.Helper()
	pt.moveAside(m.data, m.memberDir())
	pt.must(os.Rename(replacement, m.memberDir()))
}

// listed returns the entry of the member list that has the member's peer URL, or nil.
func listed(cluster pb.ClusterClient, m *member) *pb.Member {
	list, _ := call(cluster.MemberList, &pb.MemberListRequest{})
	for _, entry := range list.GetMembers() {
		if slices.Contains(entry.PeerURLs, m.peerURL()) {
			return entry
		}
	}
	return nil
}

// The roles in which a member can join.
const asVoter, asLearner = false, true

// join adds a member without data, starts it, and promotes it if it is a learner.
func (pt *procedureTrial) join(m *member, learner bool) {
	pt.Helper()
	pt.note("adding %s", m)
	cluster := pt.members[0].cluster()
	pt.await("the addition of "+m.name, func() (err error) {
		if listed(cluster, m) == nil {
			_, err = call(cluster.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{m.peerURL()}, IsLearner: learner})
		}
		return err
	})
	if pt.size > 1 {
		pt.quiesce() // The joiner may ask any member, so all must have applied the change.
	}
	pt.setMembers(append(pt.members, m)...)
	m.mayFound = false
	pt.start(m)
	pt.await("the promotion of "+m.name, func() (err error) {
		if entry := listed(cluster, m); m.running() && (entry == nil || entry.IsLearner) {
			_, err = call(cluster.MemberPromote, &pb.MemberPromoteRequest{ID: entry.GetID()})
		}
		return err
	})
	pt.awaitServing(m)
	pt.clients.resume()
}

// leave removes a member from the cluster, and stops it.
func (pt *procedureTrial) leave(m *member) {
	pt.Helper()
	pt.note("removing %s", m)
	pt.removeMember(m)
	pt.stop(m)
	pt.setMembers(pt.others(m)...)
	pt.clients.resume()
}

// updatePeerURL does what `etcdctl member update` does.
func (pt *procedureTrial) updatePeerURL(via *member, id uint64, url string) {
	pt.Helper()
	pt.await("the update of the peer URL", func() error {
		_, err := call(via.cluster().MemberUpdate, &pb.MemberUpdateRequest{ID: id, PeerURLs: []string{url}})
		return err
	})
}
