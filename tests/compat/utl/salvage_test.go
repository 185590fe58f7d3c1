package utl

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

// patient is a single-member cluster whose directory a test damages.
type patient struct {
	*peers.Server
	utl    tool
	random *rand.ChaCha8
	walDir string // If set, it replaces the member's WAL directory, and the salvage discards auth.
}

func newPatient(t *testing.T) *patient {
	return &patient{Server: peers.StartKvorum(t), utl: tool{"kvorumutl", peers.Kvorumutl(t)},
		random: rand.NewChaCha8([32]byte{})}
}

// put writes keys with incompressible values, which therefore appear literally in the files.
func (p *patient) put(t *testing.T, prefix string, count int, options ...clientv3.OpOption) {
	t.Helper()
	c := p.Client(t)
	for i := range count {
		value := make([]byte, 3000)
		must(p.random.Read(value))(t)
		must(c.Put(peers.WithTimeout(t), fmt.Sprint(prefix, i), string(value), options...))(t)
	}
}

// restart makes the member flush a new SST file.
func (p *patient) restart() {
	p.Stop()
	p.Start()
}

// fill leaves SST files in which later ones overwrite and delete the records of earlier ones.
func (p *patient) fill(t *testing.T, afterFirstPart func()) {
	c, ctx := p.Client(t), peers.WithTimeout(t)
	for _, id := range []int64{7, 8} {
		must(pb.NewLeaseClient(c.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 6000}))(t)
	}
	fillUsers(t, p.Server)
	must(c.UserAddWithOptions(ctx, "deleted", "", &clientv3.UserAddOptions{NoPassword: true}))(t)
	p.put(t, "leased", 2, clientv3.WithLease(7))
	p.put(t, "revoked", 2, clientv3.WithLease(8))
	p.put(t, "a", 20)
	afterFirstPart()

	c, ctx = p.Client(t), peers.WithTimeout(t)
	must(c.UserDelete(ctx, "deleted"))(t)
	must(c.RoleRevokePermission(ctx, "reader", "a", "b"))(t)
	must(c.Revoke(ctx, 8))(t)
	p.put(t, "a", 3)
	must(c.Delete(ctx, "a4"))(t)
	p.put(t, "b", 16)
	p.restart()

	p.put(t, "c", 8)
	c, ctx = p.Client(t), peers.WithTimeout(t)
	must(c.Compact(ctx, 32, clientv3.WithCompactPhysical()))(t)
	must(c.Delete(ctx, "b1", clientv3.WithPrefix()))(t)
	p.put(t, "d", 12)
}

// restoreInPlace replaces the directory by a restore, so that the WAL lacks the data.
func (p *patient) restoreInPlace(t *testing.T) {
	restoreAs(t, p.utl, p.Server, save(t, p.Server))
	p.Start()
}

func (p *patient) files(t *testing.T, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(p.DataDir, "member", pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return paths
}

// fileWith returns the file that holds `text`, and the offset.
func (p *patient) fileWith(t *testing.T, pattern, text string) (string, int) {
	t.Helper()
	for _, path := range p.files(t, pattern) {
		if offset := bytes.Index(readFile(t, path), []byte(text)); offset >= 0 {
			return path, offset
		}
	}
	t.Fatalf("no file %s holds %q", pattern, text)
	return "", 0
}

// trimWAL drops the preallocated space, which every run would scan.
func (p *patient) trimWAL(t *testing.T) {
	for _, path := range p.files(t, "wal/*") {
		content := readFile(t, path)
		if used := (len(bytes.TrimRight(content, "\x00"))/4096 + 2) * 4096; used < len(content) {
			writeFile(t, path, content[:used])
		}
	}
}

// zeroOldEntries leaves the WAL's first and last records, so it hides nothing and rebuilds nothing.
func (p *patient) zeroOldEntries(t *testing.T) {
	path := p.files(t, "wal/*.wal")[0]
	content := readFile(t, path)
	clear(content[512 : len(bytes.TrimRight(content, "\x00"))-8000])
	writeFile(t, path, content)
}

func (p *patient) contents(t *testing.T) map[string]string {
	all := map[string]string{}
	must(0, filepath.WalkDir(p.DataDir, func(path string, entry fs.DirEntry, err error) error {
		all[path] = ""
		if err == nil && !entry.IsDir() {
			all[path] = string(readFile(t, path))
		}
		return err
	}))(t)
	return all
}

// save runs `snapshot save`, and checks that it changes nothing and leaves only a complete snapshot.
func (p *patient) save(t *testing.T, flags ...string) (result, string) {
	t.Helper()
	before, dir := p.contents(t), t.TempDir()
	path := filepath.Join(dir, "saved.db")
	if p.walDir != "" && slices.Contains(flags, "--salvage") {
		flags = append(flags, "--discard-auth")
	}
	got := p.utl.run(t, "/", append([]string{"snapshot", "save", path, "--data-dir", p.DataDir,
		"--wal-dir=" + p.walDir}, flags...)...)
	if !maps.Equal(before, p.contents(t)) {
		t.Errorf("the directory was changed: %+v", got)
	}
	if left, _ := os.ReadDir(dir); got.Status < 0 || got.Status > 1 || len(left) != 1-got.Status {
		t.Fatalf("the command left %v: %+v", left, got)
	}
	return got, path
}

func (p *patient) mustSave(t *testing.T, flags ...string) (result, string) {
	t.Helper()
	got, path := p.save(t, flags...)
	if got.Status != 0 {
		t.Fatalf("%+v", got)
	}
	return got, path
}

func flipBit(t *testing.T, path string, offset int) {
	content := readFile(t, path)
	content[offset] ^= 1
	writeFile(t, path, content)
}

func keyValue(t *testing.T, record string) *mvccpb.KeyValue {
	kv := &mvccpb.KeyValue{}
	must(0, proto.Unmarshal([]byte(record), kv))(t)
	return kv
}

// middleOf returns some bytes of the latest value of `key`.
func middleOf(t *testing.T, r rows, key string) (text string) {
	for _, revision := range slices.Sorted(maps.Keys(r["key"])) {
		if kv := keyValue(t, r["key"][revision]); string(kv.Key) == key {
			text = string(kv.Value[1500:1532])
		}
	}
	return text
}

var (
	damagedBlock = regexp.MustCompile(`\.sst offset (\d+) size (\d+)`)
	lostRanges   = regexp.MustCompile(`lost revisions: ([^.]*)\. .*missing, have an older value, or be revived`)
	lostRange    = regexp.MustCompile(`(\d+)(?: to (\d+)|( and later))?`)
)

func reportsLost(report string, revision int) bool {
	for _, r := range lostRange.FindAllStringSubmatch(lostRanges.FindString(report), -1) {
		first, _ := strconv.Atoi(r[1])
		last, _ := strconv.Atoi(r[2])
		if r[3] != "" {
			last = math.MaxInt
		}
		if first <= revision && revision <= max(first, last) {
			return true
		}
	}
	return false
}

// outcome runs the salvage after damage to `path`, whose content was `intact`, and judges it.
func (p *patient) outcome(t *testing.T, want rows, path string, intact []byte) (string, result) {
	t.Helper()
	got, saved := p.save(t, "--salvage")
	named := strings.Contains(got.Stderr, path)
	if got.Status != 0 {
		if !named {
			t.Errorf("the refusal does not name %s: %s", path, got.Stderr)
		}
		return "refused", got
	}
	have := readDatabase(t, saved)
	if maps.EqualFunc(want, have, maps.Equal) {
		return "complete", got
	}
	if !named {
		t.Errorf("the report does not name %s: %s", path, got.Stderr)
	}
	if p.walDir != "" {
		have["auth"]["authRevision"] = want["auth"]["authRevision"] // It may be lost, and is unused.
	}
	for _, bucket := range []string{"auth", "authUsers", "authRoles"} {
		if !maps.Equal(want[bucket], have[bucket]) {
			t.Errorf("bucket %s is %q instead of %q: %s", bucket, have[bucket], want[bucket], got.Stderr)
		}
	}
	if !maps.Equal(want["lease"], have["lease"]) && !strings.Contains(got.Stderr, "leases may be lost") {
		t.Errorf("the report omits the leases: %s", got.Stderr)
	}
	block := intact
	if !strings.Contains(got.Stderr, "no record of") {
		begin, end := blockOf(got)
		block = intact[begin:end]
	}
	var last, wantedLast int
	for key, record := range have["key"] {
		last = max(last, int(binary.BigEndian.Uint64([]byte(key))))
		if wanted, ok := want["key"][key]; ok && record != wanted && record != "" {
			t.Errorf("the record %q differs: %s", key, got.Stderr)
		}
	}
	newest, present := map[string]string{}, map[string]bool{}
	for key, record := range want["key"] {
		name := string(keyValue(t, record).Key)
		newest[name] = max(newest[name], key)
	}
	for _, record := range have["key"] {
		present[string(keyValue(t, record).Key)] = true
	}
	compacted := strings.Contains(got.Stderr, "was compacted at its last revision")
	for key, record := range want["key"] {
		revision := int(binary.BigEndian.Uint64([]byte(key)))
		wantedLast = max(wantedLast, revision)
		if have["key"][key] == record {
			continue
		}
		// The compaction removes superseded records, and all records of a deleted key.
		if kv := keyValue(t, record); compacted &&
			(key != newest[string(kv.Key)] || kv.Version == 0 && !present[string(kv.Key)]) {
			continue
		}
		// A tombstone has no value by which to find it.
		if value := keyValue(t, record).Value; len(value) > 0 && !bytes.Contains(block, value[1500:1532]) {
			t.Errorf("revision %d is lost, but is outside the damaged block: %s", revision, got.Stderr)
		}
		if !reportsLost(got.Stderr, revision) {
			t.Errorf("revision %d is lost, but is not reported: %s", revision, got.Stderr)
		}
	}
	if last < wantedLast && !strings.Contains(got.Stderr, "applied index is lost") {
		t.Errorf("the revision went back from %d to %d: %s", wantedLast, last, got.Stderr)
	}
	return "partial", got
}

// blockOf returns the offsets of the damaged block that RocksDB names, with its trailer.
func blockOf(got result) (begin, end int) {
	if match := damagedBlock.FindStringSubmatch(got.Stderr); match != nil {
		begin, _ = strconv.Atoi(match[1])
		size, _ := strconv.Atoi(match[2])
		end = begin + size + 5
	}
	return begin, end
}

// sweep damages each block of the backend's files in turn, and also truncates and deletes each file.
// It returns how often each outcome occurred.
func (p *patient) sweep(t *testing.T) map[string]int {
	p.Stop()
	p.trimWAL(t)
	_, ordinary := p.mustSave(t)
	want, counts := readDatabase(t, ordinary), map[string]int{}
	if _, salvaged := p.mustSave(t, "--salvage"); p.walDir != "" {
		clear(want["authUsers"])
		clear(want["authRoles"])
	} else if !bytes.Equal(readFile(t, ordinary), readFile(t, salvaged)) {
		t.Error("without damage, the salvage differs from the ordinary snapshot")
	}
	for _, path := range append(p.files(t, "store-*/*"), p.files(t, "STORE")...) {
		intact := readFile(t, path)
		try := func(what string) result {
			kind, got := p.outcome(t, want, path, intact)
			t.Logf("%s, %s: %s", filepath.Base(path), what, kind)
			counts[kind]++
			writeFile(t, path, intact)
			return got
		}
		for offset := 0; offset < len(intact); {
			flipBit(t, path, offset)
			_, end := blockOf(try(fmt.Sprint("bit at ", offset)))
			step := len(intact)/3 + 1
			if strings.HasSuffix(path, ".sst") {
				step = 16 // This covers the footer, which has no checksum.
			}
			offset = max(end, offset+step)
		}
		if len(intact) > 0 && !strings.HasSuffix(path, "STORE") {
			writeFile(t, path, intact[:len(intact)/2])
			try("truncated")
			must(0, os.Remove(path))(t)
			try("deleted")
		}
	}
	t.Log(counts)
	return counts
}

func TestSalvageOfEachDamagedBlock(t *testing.T) {
	t.Run("the WAL has every entry", func(t *testing.T) {
		p := newPatient(t)
		p.fill(t, p.restart)
		if counts := p.sweep(t); len(counts) != 1 || counts["complete"] < 40 {
			t.Errorf("a young cluster must lose nothing: %v", counts)
		}
	})
	t.Run("the WAL begins at a restore", func(t *testing.T) {
		p := newPatient(t)
		p.fill(t, func() { p.restoreInPlace(t) })
		if counts := p.sweep(t); counts["partial"] < 3 || counts["refused"] == 0 {
			t.Errorf("%v", counts)
		}
	})
	t.Run("the WAL is lost and a purge has made a second level", func(t *testing.T) {
		p := newPatient(t)
		p.fill(t, p.restart)
		p.Stop()
		p.utl.must(t, "/", "defrag", "--data-dir", p.DataDir)
		p.Start()
		must(p.Client(t).RoleDelete(peers.WithTimeout(t), "reader"))(t)
		p.put(t, "e", 7)
		p.walDir = t.TempDir()
		if counts := p.sweep(t); counts["partial"] < 10 {
			t.Errorf("%v", counts)
		}
	})
	t.Run("the WAL has only its last entries", func(t *testing.T) {
		p := newPatient(t)
		p.fill(t, p.restart)
		p.Stop()
		p.zeroOldEntries(t)
		if counts := p.sweep(t); counts["partial"] < 10 || counts["refused"] == 0 {
			t.Errorf("%v", counts)
		}
	})
}

// The damaged block has the compacted revision, a lease's record, or the applied index.
func TestBothServersServeASalvagedSnapshot(t *testing.T) {
	p := newPatient(t)
	p.fill(t, p.restart)
	p.Stop()
	p.trimWAL(t)
	p.walDir = t.TempDir()
	_, ordinary := p.mustSave(t)
	want := readDatabase(t, ordinary)
	etcd, kvorum := peers.StartReference(t), peers.StartKvorum(t)
	for warning, text := range map[string]string{
		"lost revisions":        middleOf(t, want, "b3"),
		"were recreated":        "peerURLs",
		"applied index is lost": middleOf(t, want, "d11"),
	} {
		t.Run(warning, func(t *testing.T) {
			path, offset := p.fileWith(t, "store-*/*.sst", text)
			flipBit(t, path, offset)
			defer flipBit(t, path, offset)
			got, saved := p.mustSave(t, "--salvage")
			if !strings.Contains(got.Stderr, warning) {
				t.Errorf("the report lacks %q: %s", warning, got.Stderr)
			}
			_, command, _ := strings.Cut(got.Stdout, "kvorumutl snapshot restore "+saved+" --data-dir NEW_DIR")
			var states [][]proto.Message
			for _, u := range []tool{original(t), p.utl} {
				for _, s := range []*peers.Server{etcd, kvorum} {
					restoreAs(t, u, s, saved, strings.Fields(command)...)
					s.Start()
					c, ctx := s.Client(t), peers.WithTimeout(t)
					put, err := c.Put(ctx, "leased0", "new")
					if err != nil || put.Header.Revision < 1_000_000_000 {
						t.Fatalf("%s after %s: %v, %v", s.Name, u.name, put, err)
					}
					must(c.Compact(ctx, put.Header.Revision, clientv3.WithCompactPhysical()))(t)
					must(c.Put(ctx, "after", "the compaction"))(t)
					states = append(states, state(t, s))
					sameState(t, states[0], states[len(states)-1])
				}
			}
			if keys := states[0][0].(*pb.RangeResponse).Count; keys < 40 {
				t.Errorf("only %d keys are served", keys)
			}
		})
	}
}

// etcd counts a key's records at startup, so a gap would give it another version than kvorum has.
func TestServersAgreeOnVersionsAfterLostRevisions(t *testing.T) {
	p := newPatient(t)
	p.fill(t, p.restart)
	p.put(t, "hot", 20)
	p.put(t, "hot", 20)
	middle := middleOf(t, readDatabase(t, save(t, p.Server)), "hot10")
	p.put(t, "hot", 20)
	p.put(t, "last", 10)
	p.Stop()
	p.zeroOldEntries(t)
	path, offset := p.fileWith(t, "store-*/*.sst", middle)
	flipBit(t, path, offset)
	_, saved := p.mustSave(t, "--salvage")
	for _, s := range []*peers.Server{peers.StartReference(t), p.Server} {
		restoreAs(t, p.utl, s, saved, "--bump-revision=1000", "--mark-compacted")
		s.Start()
		c, ctx := s.Client(t), peers.WithTimeout(t)
		must(c.Put(ctx, "hot10", "new"))(t)
		if got, err := c.Get(ctx, "hot10"); err != nil || got.Kvs[0].Version != 4 {
			t.Errorf("%s: %v, %v", s.Name, got, err)
		}
	}
}

// Every refusal on the way names the salvage, which then loses nothing.
func TestSalvageAfterTheMemberExitsOnDamage(t *testing.T) {
	p := newPatient(t)
	p.fill(t, p.restart)
	want := state(t, p.Server)
	if got := p.utl.run(t, t.TempDir(), "snapshot", "save", "x", "--salvage", "--data-dir", p.DataDir,
		"--timeout=1ms"); got.Status != 1 || !strings.Contains(got.Stderr, "is running on") {
		t.Errorf("beside a running member: %+v", got)
	}
	p.Stop()
	_, ordinary := p.mustSave(t)
	path, offset := p.fileWith(t, "store-*/*.sst", middleOf(t, readDatabase(t, ordinary), "a10"))
	flipBit(t, path, offset)
	const advice = "--salvage"
	for _, args := range [][]string{
		{"snapshot", "save", "out", "--data-dir", p.DataDir}, {"export", "out", "--data-dir", p.DataDir},
		{"check", p.DataDir},
	} {
		if got := p.utl.run(t, t.TempDir(), args...); !strings.Contains(got.Stdout+got.Stderr, advice) {
			t.Errorf("%v: %+v", args, got)
		}
	}
	if p.StartOrEnd() == "" {
		// The client would retry until its deadline, so the exit cancels the read.
		ctx, cancel := context.WithCancel(t.Context())
		c := p.Client(t)
		go c.Get(ctx, "a10")
		p.WaitExit()
		cancel()
	}
	if p.LoggedPart(advice) == 0 {
		t.Error("the member does not name the salvage")
	}
	_, saved := p.mustSave(t, "--salvage")
	restoreAs(t, p.utl, p.Server, saved)
	p.Start()
	sameState(t, want, state(t, p.Server))
}

func TestSalvageAfterACrash(t *testing.T) {
	p := newPatient(t)
	p.fill(t, func() { p.restoreInPlace(t) })
	p.restart()
	p.put(t, "e", 2)
	c, ctx := p.Client(t), peers.WithTimeout(t)
	must(c.UserDelete(ctx, "user"))(t)
	p.put(t, "f", 3)
	must(c.Txn(ctx).If(clientv3.Compare(clientv3.Version("a10"), "=", 0)).Then(clientv3.OpDelete("e0")).Commit())(t)
	want := readDatabase(t, save(t, p.Server))
	p.Kill()
	p.trimWAL(t)
	if got, saved := p.mustSave(t); got.Stderr != "" || !maps.EqualFunc(want, readDatabase(t, saved), maps.Equal) {
		t.Errorf("without damage and without --salvage: %+v", got)
	}
	salvage := func(t *testing.T, pattern, key string, flags ...string) (result, string) {
		path, offset := p.fileWith(t, pattern, middleOf(t, want, key))
		flipBit(t, path, offset)
		defer flipBit(t, path, offset)
		got, saved := p.save(t, append(flags, "--salvage")...)
		if !strings.Contains(got.Stderr, path) {
			t.Errorf("the report does not name %s: %+v", path, got)
		}
		return got, saved
	}
	t.Run("damage to an applied entry loses nothing", func(t *testing.T) {
		got, saved := salvage(t, "wal/*.wal", "d3")
		if have := readDatabase(t, saved); !maps.EqualFunc(want, have, maps.Equal) ||
			strings.Contains(got.Stderr, "missing") {
			t.Errorf("%+v", got)
		}
	})
	t.Run("damage before an auth change is refused", func(t *testing.T) {
		if got, _ := salvage(t, "wal/*.wal", "e1"); got.Status != 1 || !strings.Contains(got.Stderr, "weaker auth") {
			t.Errorf("%+v", got)
		}
	})
	t.Run("also if the WAL rebuilds an SST file", func(t *testing.T) {
		path, offset := p.fileWith(t, "store-*/*.sst", middleOf(t, want, "d3"))
		flipBit(t, path, offset)
		defer flipBit(t, path, offset)
		if got, _ := salvage(t, "wal/*.wal", "e1"); got.Status != 1 || !strings.Contains(got.Stderr, "weaker auth") {
			t.Errorf("%+v", got)
		}
	})
	t.Run("later damage keeps the prefix, but only with --discard-auth", func(t *testing.T) {
		got, _ := salvage(t, "wal/*.wal", "f1")
		_, flag, _ := strings.Cut(strings.TrimSpace(got.Stderr), "authentication disabled, add ")
		if got.Status != 1 || flag == "" {
			t.Fatalf("%+v", got)
		}
		got, saved := salvage(t, "wal/*.wal", "f1", flag)
		have := readDatabase(t, saved)
		if len(have["key"]) != len(want["key"])-2 || len(have["authRoles"]) != 0 ||
			!strings.Contains(got.Stderr, "All later writes are missing") {
			t.Errorf("%d of %d records: %+v", len(have["key"]), len(want["key"]), got)
		}
	})
	t.Run("a replay on incomplete data is reported", func(t *testing.T) {
		got, saved := salvage(t, "store-*/*.sst", "a10")
		have := readDatabase(t, saved)
		if middleOf(t, have, "f2") == "" || !strings.Contains(got.Stderr, "applied to incomplete data") {
			t.Errorf("%+v", got)
		}
	})
}

func TestRemedyForAnOutdatedBackendNeedsNoQuorum(t *testing.T) {
	s := peers.StartKvorum(t, "--snap-db-on-stop", "--strict-reconfig-check=false", "--name=m1")
	s.Stop()
	etcd := peers.StartReference(t, "--strict-reconfig-check=false", "--name=m1", "--data-dir="+s.DataDir)
	must(etcd.Client(t).MemberAdd(peers.WithTimeout(t), []string{"http://" + peers.FreeAddr(t)}))(t)
	etcd.Stop()
	p := &patient{Server: s, utl: tool{"kvorumutl", peers.Kvorumutl(t)}}
	got, _ := p.save(t, "--salvage")
	line := regexp.MustCompile(`without a quorum, once it logs "(.*)"`).FindStringSubmatch(got.Stderr)
	if line == nil {
		t.Fatalf("%+v", got)
	}
	before := s.Logged(line[1])
	s.Launch()
	peers.Eventually(t, func() string {
		if s.Logged(line[1]) == before {
			return line[1]
		}
		return ""
	})
	s.Stop()
	p.mustSave(t, "--salvage")
}
