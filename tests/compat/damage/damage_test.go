// Package damage starts real servers on damaged data directories. Each trial damages one file of a
// prepared directory, and must end in one of the outcomes below. The trial's number selects the
// directory, the file and the damage, so a trial can be repeated alone:
//
//	./dev compat -run 'TestDamage/^417$'
//
// With -artifacts, go test keeps the damaged directories of failed trials. KVORUM_DAMAGE_TRIALS
// overrides the number of trials.
package damage

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

type outcome string

const (
	served       outcome = "all acknowledged writes served"
	refused      outcome = "startup refused, directory unchanged"
	exitedAtRead outcome = "exited at a damaged read"
	lostTail     outcome = "undetectable loss at the end of the WAL"
)

const fullTrials, shortTrials = 1000, 100

// The kinds of files that the full run must have damaged.
var requiredFileKinds = []string{"wal", "older wal", "tmp", "snap", "snap.db", "db", "STORE", "LOCK", "sst",
	"MANIFEST", "CURRENT", "OPTIONS", "IDENTITY"}

func trialCount(t *testing.T) int {
	if text := os.Getenv("KVORUM_DAMAGE_TRIALS"); text != "" {
		n, err := strconv.Atoi(text)
		peers.Must(t, err)
		return n
	}
	if testing.Short() {
		return shortTrials
	}
	return fullTrials
}

func TestDamage(t *testing.T) {
	var bases []*lazyBase
	for _, r := range recipes {
		bases = append(bases, &lazyBase{recipe: r})
	}
	var mu sync.Mutex
	outcomes, fileKinds, passed := map[outcome]int{}, map[string]int{}, 0
	t.Cleanup(func() {
		t.Logf("%d trials passed\noutcomes: %v\ndamaged files: %v", passed, outcomes, fileKinds)
		for _, kind := range requiredFileKinds {
			if passed >= fullTrials && fileKinds[kind] == 0 {
				t.Errorf("no trial damaged a file of kind %q", kind)
			}
		}
	})
	for number := range trialCount(t) {
		t.Run(strconv.Itoa(number), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(number), 0))
			b := pick(random, bases, func(b *lazyBase) int { return b.weight }).get(t)
			f := randomFault(random, b.image)
			tr := newTrial(t, b, f.apply(b.image))
			tr.fault, tr.restart = f, random.IntN(4) == 0
			t.Logf("%s: %v", b.name, f)
			result := tr.run()
			t.Log(result)
			mu.Lock()
			defer mu.Unlock()
			if !t.Failed() {
				passed++
				outcomes[result]++
				fileKinds[f.fileKind]++
			}
		})
	}
}

// Random trials rarely tear a sync mark. The checker and the member must agree on what then remains.
func TestTornSyncMark(t *testing.T) {
	b := prepareBase(t, recipes[0])
	var mark frame
	for _, f := range b.tail.frames {
		if slices.Contains(b.tail.proofs, f.span) {
			mark = f
		}
	}
	for firstZero, hasRemains := range map[int64]bool{mark.record.start: true, mark.record.end - 4: false} {
		zeros := fault{kind: zeroedSectors, path: b.tail.path, bytes: span{firstZero, b.tail.segment.dataEnd()}}
		tr := newTrial(t, b, zeros.apply(b.image))
		start(tr.member)
		tr.killMembers()
		segment := tr.damaged[b.tail.path]
		expectsCopy := segment.dataEnd() > b.tail.readableEnd(segment)
		_, err := os.Stat(filepath.Join(tr.member.dataDir(), b.tail.path+".broken"))
		if expectsCopy != hasRemains || (err == nil) != hasRemains {
			t.Errorf("%v: a copy is expected: %t, and exists: %t; want %t", zeros, expectsCopy, err == nil, hasRemains)
		}
	}
}

// lazyBase is prepared by the first trial that needs it.
type lazyBase struct {
	recipe
	once sync.Once
	base *base
}

// get returns the base. After preparing it, get checks as a control that it works without damage.
func (l *lazyBase) get(t *testing.T) *base {
	l.once.Do(func() {
		b := prepareBase(t, l.recipe)
		control := newTrial(t, b, b.image)
		if report, code := control.check(); code != 0 {
			t.Errorf("kvorumutl check rejects the undamaged directory:\n%s", report)
		}
		if result := control.start(); result != served {
			t.Fatalf("without damage: %s\n%s", result, control.member.logged("fatal"))
		}
		control.killMembers()
		l.base = b
	})
	if l.base == nil {
		t.Fatalf("an earlier trial failed to prepare the directory %q", l.name)
	}
	return l.base
}

// trial is one start of a member on a copy of a base.
type trial struct {
	t       *testing.T
	base    *base
	fault   fault
	damaged image
	restart bool // whether a member that serves is also killed and started again
	member  *member
	partner *member // nil in a single-member cluster
}

func newTrial(t *testing.T, b *base, damaged image) *trial {
	dir := newWorkDir(t)
	flags := append([]string{"--heartbeat-interval=20", "--election-timeout=200"}, b.flags...)
	tr := &trial{t: t, base: b, damaged: damaged, member: newMember(t, dir, b.member, b.cluster, flags...)}
	damaged.write(t, tr.member.dataDir())
	if b.partner != "" {
		tr.partner = newMember(t, dir, b.partner, b.cluster, flags...)
		b.partnerImage.write(t, tr.partner.dataDir())
	}
	return tr
}

func (tr *trial) killMembers() {
	tr.member.kill()
	if tr.partner != nil {
		tr.partner.kill()
	}
}

func (tr *trial) run() outcome {
	t := tr.t
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("server log:\n%.3000s", tr.member.logged("error", "fatal"))
			tr.damaged.write(t, filepath.Join(t.ArtifactDir(), tr.member.name))
		}
	})
	report, code := tr.check()
	result := tr.start()
	if result == refused || result == exitedAtRead {
		if code == 0 {
			t.Errorf("kvorumutl check finds no damage, but the member exits:\n%s", report)
		} else if !tr.namesFile(report) {
			t.Errorf("kvorumutl check does not name the file:\n%s", report)
		}
	}
	return result
}

// check runs `kvorumutl check`, which must not modify the directory.
func (tr *trial) check() (report string, exitCode int) {
	report, exitCode = kvorumutl(tr.t, tr.member.workDir, "check", tr.member.name)
	if changes := readImage(tr.t, tr.member.dataDir()).changesSince(tr.damaged); len(changes) > 0 {
		tr.t.Fatalf("kvorumutl check changed the directory: %v", changes)
	}
	return report, exitCode
}

// start starts the member and fails the test unless the result is one of the allowed outcomes.
func (tr *trial) start() outcome {
	t, m := tr.t, tr.member
	if tr.partner != nil {
		tr.partner.launch()
	}
	m.launch()
	if !m.waitReady() {
		return tr.judgeExit()
	}
	got, hash, alive := tr.read()
	if !alive {
		return tr.judgeExit()
	}
	result := tr.judgeData(got, hash)
	tr.judgeRebuild()
	if tr.restart {
		// A repair must leave a WAL that accepts writes and can be read again.
		tr.retry(func(ctx context.Context) error {
			_, err := pb.NewKVClient(m.conn).Put(ctx, &pb.PutRequest{Key: []byte("after the damage")})
			return err
		})
		m.kill()
		start(m)
		again, _, alive := tr.read()
		_, found := again.keys["after the damage"]
		delete(again.keys, "after the damage")
		if !alive || !found || !maps.Equal(again.keys, got.keys) || !maps.Equal(again.leases, got.leases) {
			t.Errorf("after a put and a restart the member serves %v; before, it served %v", again, got)
		}
	}
	return result
}

// retry repeats an RPC that an election may interrupt. It returns false if the member has exited.
func (tr *trial) retry(rpc func(context.Context) error) (alive bool) {
	peers.Eventually(tr.t, func() string {
		select {
		case <-tr.member.exited:
			return ""
		default:
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := rpc(ctx); err != nil {
			return fmt.Sprintf("the member neither serves nor exits: %v", err)
		}
		alive = true
		return ""
	})
	return alive
}

func (tr *trial) read() (s state, hash uint32, alive bool) {
	alive = tr.retry(func(ctx context.Context) (err error) {
		s, hash, err = readState(ctx, tr.member.conn)
		return err
	})
	return s, hash, alive
}

// judgeData compares the data that the member serves with the acknowledged writes.
func (tr *trial) judgeData(got state, hash uint32) outcome {
	t, b := tr.t, tr.base
	writes := b.writesIn(got)
	if writes < 0 {
		t.Fatalf("the member serves data that never existed: %v, want %v", got, b.states[b.writes()])
	}
	lost := b.writes() - writes
	if lost == 0 {
		if hash != b.hash {
			t.Errorf("the member serves wrong data at older revisions: hash %d, want %d", hash, b.hash)
		}
		return served
	}
	if allowed := b.undetectableLoss(tr.damaged); lost > allowed {
		t.Fatalf("the member silently lost %d of %d acknowledged writes; the limit is %d", lost, b.writes(), allowed)
	}
	// If the member discarded anything that was still on disk, it must have kept a copy.
	segment := tr.damaged[b.tail.path]
	if segment.dataEnd() > b.tail.readableEnd(segment) {
		kept, err := readSparse(filepath.Join(tr.member.dataDir(), b.tail.path+".broken"))
		if err != nil || !kept.truncated(segment.dataEnd()).equal(segment.truncated(segment.dataEnd())) {
			t.Errorf("the repair kept no complete copy of the segment (%v)", err)
		}
		if !strings.Contains(tr.member.logged("warn"), path.Base(b.tail.path)) {
			t.Error("the repair logged no warning that names the segment")
		}
	}
	return lostTail
}

// judgeRebuild checks that a member which has rebuilt its backend has kept every file of the damaged
// one, and has named the damaged file in a warning.
func (tr *trial) judgeRebuild() {
	t, dir := tr.t, path.Dir(tr.fault.path)
	kept := filepath.Join(tr.member.dataDir(), dir+".incomplete")
	if _, err := os.Stat(kept); err != nil {
		return
	}
	t.Log("the member has rebuilt its backend")
	for name, want := range tr.damaged {
		if path.Dir(name) != dir {
			continue
		}
		if got, err := readSparse(filepath.Join(kept, path.Base(name))); err != nil || !got.equal(want) {
			t.Errorf("the member did not keep %s (%v)", name, err)
		}
	}
	if !tr.namesFile(tr.member.logged("warn")) {
		t.Error("no warning names the damaged file")
	}
}

// judgeExit checks the exit of a member: its status, its error message and the state of the directory.
func (tr *trial) judgeExit() outcome {
	t, m := tr.t, tr.member
	if state := m.cmd.ProcessState; state.ExitCode() != 1 {
		t.Errorf("the member ended with %q, want exit status 1", state)
	}
	if !tr.namesFile(m.logged("fatal")) {
		t.Error("the fatal error does not name the file")
	}
	after := readImage(t, m.dataDir())
	// The member needs its (empty) lock files before it can read anything.
	changes := slices.DeleteFunc(after.changesSince(tr.damaged), func(change string) bool {
		return strings.HasPrefix(change, "created ") && path.Base(change) == "LOCK"
	})
	if len(changes) == 0 {
		return refused
	}
	// Only the blocks of an SST file are read after the backend has been opened for writing.
	if tr.fault.fileKind != "sst" || tr.fault.kind == truncation || tr.fault.kind == deletion {
		t.Errorf("the refused start changed the directory: %v", changes)
		return refused
	}
	if !after[tr.fault.path].equal(tr.damaged[tr.fault.path]) {
		t.Errorf("the member did not keep the damaged file: %v", changes)
	}
	return exitedAtRead
}

// namesFile reports whether a message names the damaged file. The name of a deleted WAL segment is
// recorded nowhere, so its directory is sufficient.
func (tr *trial) namesFile(message string) bool {
	if tr.fault.kind == deletion && path.Ext(tr.fault.path) == ".wal" {
		return strings.Contains(message, path.Dir(tr.fault.path))
	}
	name := path.Base(tr.fault.path)
	if name == "db" {
		name = "snap/db"
	}
	return strings.Contains(message, name)
}
