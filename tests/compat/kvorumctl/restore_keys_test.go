package kvorumctl

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"kvorum/tests/compat/peers"
)

// restoreCounts is the JSON output of restore-keys, without the revision.
type restoreCounts struct {
	DryRun                                bool `json:"dry_run"`
	Missing, Changed, Newer, Unchanged    int
	Created, Reverted, Deleted, Conflicts int
	ExpiredLeases                         int `json:"expired_leases"`
	OwnedPods                             int `json:"owned_pods"`
}

// restoreTarget is a running member, and the endpoint through which restore-keys reaches it.
type restoreTarget struct {
	t        *testing.T
	server   *peers.Server
	client   *clientv3.Client
	endpoint string
}

func newRestoreTarget(t *testing.T, program peers.Program, flags ...string) restoreTarget {
	server := peers.StartCluster(t, []peers.Program{program}, flags...).Members[0]
	return restoreTarget{t, server, server.Client(t), server.URL()}
}

func onKvorumAndEtcd(t *testing.T, test func(*testing.T, restoreTarget), flags ...string) {
	for name, program := range map[string]peers.Program{"kvorum": ours, "etcd": etcd} {
		t.Run(name, func(t *testing.T) { test(t, newRestoreTarget(t, program, flags...)) })
	}
}

func (r restoreTarget) put(key, value string, options ...clientv3.OpOption) int64 {
	r.t.Helper()
	return peers.MustValue(r.client.Put(peers.WithTimeout(r.t), key, value, options...))(r.t).Header.Revision
}

func (r restoreTarget) delete(key string, options ...clientv3.OpOption) int64 {
	r.t.Helper()
	return peers.MustValue(r.client.Delete(peers.WithTimeout(r.t), key, options...))(r.t).Header.Revision
}

func (r restoreTarget) revision() int64 {
	r.t.Helper()
	return peers.MustValue(r.client.Get(peers.WithTimeout(r.t), "any"))(r.t).Header.Revision
}

func numberedKey(i int) string { return fmt.Sprintf("/app/%06d", i) }

// fill writes `count` numbered keys and returns them with their values.
func (r restoreTarget) fill(count int) map[string]string {
	r.t.Helper()
	data := map[string]string{}
	var puts []clientv3.Op
	for i := range count {
		data[numberedKey(i)] = fmt.Sprintf("%0100d", i)
		puts = append(puts, clientv3.OpPut(numberedKey(i), data[numberedKey(i)]))
	}
	for batch := range slices.Chunk(puts, 128) {
		peers.MustValue(r.client.Txn(peers.WithTimeout(r.t)).Then(batch...).Commit())(r.t)
	}
	return data
}

// expectData compares all keys of the cluster with `want`.
func (r restoreTarget) expectData(want map[string]string) {
	r.t.Helper()
	kvs := peers.MustValue(r.client.Get(peers.WithTimeout(r.t), "", clientv3.WithPrefix()))(r.t).Kvs
	for _, kv := range kvs {
		if value, ok := want[string(kv.Key)]; !ok || value != string(kv.Value) {
			r.t.Fatalf("%q is %.40q, want %.40q (expected to exist: %t)", kv.Key, kv.Value, value, ok)
		}
	}
	if len(kvs) != len(want) {
		r.t.Fatalf("got %d keys, want %d", len(kvs), len(want))
	}
}

func (r restoreTarget) saveSnapshot() string {
	r.t.Helper()
	stream := peers.MustValue(r.client.Snapshot(peers.WithTimeout(r.t)))(r.t)
	defer stream.Close()
	return writeTempFile(r.t, peers.MustValue(io.ReadAll(stream))(r.t))
}

func writeTempFile(t *testing.T, contents []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup.db")
	peers.MustValue(path, os.WriteFile(path, contents, 0o400))(t)
	return path
}

func fromRevision(revision int64) string { return fmt.Sprint("--from-revision=", revision) }

func (r restoreTarget) arguments(args ...string) []string {
	timeouts := []string{"--dial-timeout=20s", "--command-timeout=2m"}
	return slices.Concat([]string{"restore-keys", "--endpoints=" + r.endpoint}, timeouts, args)
}

func (r restoreTarget) run(args ...string) result {
	r.t.Helper()
	// This answer is not typed at a terminal, so it must never count as a confirmation.
	return run(r.t, kvorumctlPath(r.t), nil, "yes\n", r.arguments(args...)...)
}

// restore runs restore-keys and checks that it fails if and only if it reports conflicts.
func (r restoreTarget) restore(args ...string) (counts restoreCounts) {
	r.t.Helper()
	got := r.run(append(args, "-w", "json")...)
	err := json.Unmarshal([]byte(got.stdout), &counts)
	if err != nil || (got.code != 0) != (counts.Conflicts > 0) {
		r.t.Fatalf("%q: exit code %d, %v\n%.2000s\n%.2000s", args, got.code, err, got.stdout, got.stderr)
	}
	return counts
}

func (r restoreTarget) expectRestore(want restoreCounts, args ...string) {
	r.t.Helper()
	if got := r.restore(args...); got != want {
		r.t.Fatalf("%q:\n got %+v\nwant %+v", args, got, want)
	}
}

// expectRefusal checks that restore-keys fails, mentions `reason` and writes nothing.
func (r restoreTarget) expectRefusal(reason string, args ...string) {
	r.t.Helper()
	before := r.revision()
	if got := r.run(args...); got.code == 0 || got.stderr == "" || !strings.Contains(got.stderr, reason) {
		r.t.Errorf("%q: want an error that contains %q: %+v", args, reason, got)
	}
	if r.revision() != before {
		r.t.Fatalf("%q wrote to the cluster", args)
	}
}

// beforeEachTxn returns a target whose RPCs pass through a proxy. The proxy calls `hook` with the
// number of each Txn, from 1, before it forwards the request. If `hook` fails, so does the RPC.
func (r restoreTarget) beforeEachTxn(hook func(n int64) error) restoreTarget {
	var txns atomic.Int64
	upstream := peers.MustValue(grpc.NewClient(r.server.Addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30))))(r.t)
	proxy := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, down grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(down)
		var request, response emptypb.Empty // They carry the messages as unknown fields.
		if err := down.RecvMsg(&request); err != nil {
			return err
		}
		if method == "/etcdserverpb.KV/Txn" {
			if err := hook(txns.Add(1)); err != nil {
				return err
			}
		}
		if err := upstream.Invoke(down.Context(), method, &request, &response); err != nil {
			return err
		}
		return down.SendMsg(&response)
	}))
	listener := peers.MustValue(net.Listen("tcp", "127.0.0.1:0"))(r.t)
	go proxy.Serve(listener)
	r.t.Cleanup(func() { proxy.Stop(); upstream.Close() })
	r.endpoint = "http://" + listener.Addr().String()
	return r
}

// diverge leaves one key of each kind under /app/, and returns the flags for both sources.
func (r restoreTarget) diverge() map[string]string {
	for _, key := range []string{"/app", "/app/changed", "/app/missing", "/app/same", "/app0"} {
		r.put(key, "old")
	}
	r.put("/app/deleted-earlier", "old")
	sources := map[string]string{"revision": fromRevision(r.delete("/app/deleted-earlier"))}
	sources["snapshot"] = "--from-snapshot=" + r.saveSnapshot()
	r.delete("/app")
	r.delete("/app/missing")
	r.put("/app/same", "old")
	for _, key := range []string{"/app/changed", "/app/newer", "/app0"} {
		r.put(key, "new")
	}
	return sources
}

func TestRestoreKeysModes(t *testing.T) {
	t.Parallel()
	onKvorumAndEtcd(t, func(t *testing.T, r restoreTarget) {
		for _, kind := range []string{"revision", "snapshot"} {
			r.delete("", clientv3.WithPrefix())
			source, prefix := r.diverge()[kind], "--prefix=/app/"
			before := r.revision()
			shown := r.run(prefix, source, "--dry-run", "--overwrite", "--prune")
			for _, key := range []string{"/app/missing", "/app/changed", "/app/newer"} {
				if shown.code != 0 || !strings.Contains(shown.stdout, key) {
					t.Errorf("the dry run should show %s: %+v", key, shown)
				}
			}
			r.expectRestore(restoreCounts{DryRun: true, Missing: 1, Changed: 1, Newer: 1, Unchanged: 1},
				prefix, source, "--dry-run", "--yes", "--overwrite", "--prune")
			if r.revision() != before {
				t.Fatal("a dry run wrote to the cluster")
			}
			r.expectRefusal("--yes", prefix, source)

			r.expectRestore(restoreCounts{Missing: 1, Changed: 1, Newer: 1, Unchanged: 1, Created: 1},
				prefix, source, "--yes")
			want := map[string]string{"/app/changed": "new", "/app/missing": "old", "/app/newer": "new",
				"/app/same": "old", "/app0": "new"}
			r.expectData(want)

			r.expectRestore(restoreCounts{Changed: 1, Newer: 1, Unchanged: 2, Reverted: 1},
				prefix, source, "--yes", "--overwrite")
			want["/app/changed"] = "old"
			r.expectData(want)

			r.put("/app/changed", "new")
			r.expectRestore(restoreCounts{Changed: 1, Newer: 1, Unchanged: 2, Deleted: 1},
				prefix, source, "--yes", "--prune")
			want["/app/changed"] = "new"
			delete(want, "/app/newer")
			r.expectData(want)

			r.expectRestore(restoreCounts{Missing: 1, Changed: 2, Unchanged: 2, Created: 1, Reverted: 2},
				"--prefix=", source, "--yes", "--overwrite")
			before = r.revision()
			r.expectRestore(restoreCounts{Unchanged: 5}, "--prefix=", source, "--yes", "--overwrite", "--prune")
			if r.revision() != before {
				t.Fatal("a run without differences wrote to the cluster")
			}
		}
	})
}

func TestRestoreKeysRefusals(t *testing.T) {
	t.Parallel()
	onKvorumAndEtcd(t, func(t *testing.T, r restoreTarget) {
		sources := r.diverge()
		revision, snapshot := sources["revision"], sources["snapshot"]
		r.expectRefusal("--prefix", revision, "--yes")
		r.expectRefusal("--from-", "--prefix=/app/", "--yes")
		r.expectRefusal("--from-", "--prefix=/app/", "--yes", revision, snapshot)
		r.expectRefusal("", "--prefix=/app/", "--yes", revision, "argument")
		for _, invalid := range []int64{0, -1, r.revision() + 1} {
			r.expectRefusal("revision", "--prefix=/app/", "--yes", fromRevision(invalid))
		}
		for _, source := range sources {
			r.expectRefusal("--prune", "--prefix=/app/newer", "--yes", "--prune", source)
		}

		good := peers.MustValue(os.ReadFile(strings.TrimPrefix(snapshot, "--from-snapshot=")))(t)
		altered := bytes.ReplaceAll(good, []byte("/app/missing"), []byte("/app/altered"))
		for _, corrupt := range [][]byte{altered, good[:len(good)/2], good[:len(good)-1], []byte("text"), nil} {
			r.expectRefusal("", "--prefix=/app/", "--yes", "--from-snapshot="+writeTempFile(t, corrupt))
		}
		var archive bytes.Buffer
		compressor := gzip.NewWriter(&archive)
		peers.MustValue(compressor.Write(good))(t)
		peers.MustValue(compressor, compressor.Close())(t)
		r.expectRefusal("unpack", "--prefix=/app/", "--yes", "--from-snapshot="+writeTempFile(t, archive.Bytes()))
		r.expectRefusal("absent.db", "--prefix=/app/", "--yes", "--from-snapshot="+t.TempDir()+"/absent.db")

		peers.MustValue(r.client.Compact(peers.WithTimeout(t), r.revision()))(t)
		r.expectRefusal("compacted", "--prefix=/app/", "--yes", revision)
	})
}

// tests/compat/kubernetes restores a namespace on a real control plane.
func TestRestoreKeysOfAKubernetesNamespace(t *testing.T) {
	t.Parallel()
	onKvorumAndEtcd(t, func(t *testing.T, r restoreTarget) {
		const shop, prefix = "--kubernetes-namespace=shop", "--etcd-prefix=/app"
		r.fill(1000)
		want := map[string]string{"/app/namespaces/shop": "unreadable", "/app/services/specs/shop/a": "{"}
		for key, value := range want {
			r.put(key, value)
		}
		lease := peers.MustValue(r.client.Grant(peers.WithTimeout(t), 600))(t).ID
		r.put("/app/events/shop/a", "", clientv3.WithLease(lease))
		const pod = `{"metadata":{"uid":"a","ownerReferences":[{"uid":"b","controller":true}]}}`
		revision := fromRevision(r.put("/app/pods/shop/a", pod))
		snapshot := "--from-snapshot=" + r.saveSnapshot()
		peers.MustValue(r.client.Revoke(peers.WithTimeout(t), lease))(t)
		for _, source := range []string{revision, snapshot} {
			deletedAt := fmt.Sprint("--deleted-at=", r.delete("/app/", clientv3.WithPrefix()))
			r.expectRefusal("--from-revision", shop, prefix, deletedAt, "--yes")
			r.expectRefusal("--etcd-prefix", shop, source, "--yes")
			r.expectRefusal("requires --kubernetes-namespace", "--prefix=/app/", prefix, source, "--yes")
			r.expectRefusal("either", shop, prefix, "--prefix=/app/", source, "--yes")
			r.expectRefusal("one name", "--kubernetes-namespace=", prefix, source, "--yes")
			r.expectRestore(restoreCounts{Missing: 4, Created: 2, ExpiredLeases: 1, OwnedPods: 1},
				shop, prefix, source, "--yes")
			r.expectData(want)
		}
		peers.MustValue(r.client.Compact(peers.WithTimeout(t), r.revision()))(t)
		r.expectRefusal("compacted", shop, prefix, revision, "--yes")
	})
}

func TestRestoreKeysAsksAtATerminal(t *testing.T) {
	t.Parallel()
	r := newRestoreTarget(t, ours)
	source := r.diverge()["revision"]
	for _, answer := range []string{"\n", "n\n", "\x04", "yes\n"} {
		keyboard := peers.MustValue(os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0))(t)
		defer keyboard.Close()
		var number uint32 // TIOCSPTLCK reads this zero, and TIOCGPTN replaces it.
		for _, request := range []uintptr{syscall.TIOCSPTLCK, syscall.TIOCGPTN} {
			_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, keyboard.Fd(), request,
				uintptr(unsafe.Pointer(&number)))
			if errno != 0 {
				t.Fatal(errno)
			}
		}
		terminal := peers.MustValue(os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0))(t)
		defer terminal.Close()
		peers.MustValue(keyboard.WriteString(answer))(t)

		ctx, cancel := context.WithTimeout(t.Context(), peers.WaitTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, kvorumctlPath(t), r.arguments("--prefix=/app/", source)...)
		cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = []string{}, terminal, terminal, terminal
		before := r.revision()
		err, confirmed := cmd.Run(), answer == "yes\n"
		if wrote := r.revision() != before; ctx.Err() != nil || (err == nil) != confirmed || wrote != confirmed {
			t.Errorf("answer %q: error %v, wrote: %t", answer, err, wrote)
		}
	}
}

// The data exceeds the request size limit in total, and comes from each program's snapshot.
func TestRestoreKeysBinaryKeysAndLargeValuesAcrossPrograms(t *testing.T) {
	t.Parallel()
	targets := []restoreTarget{newRestoreTarget(t, ours), newRestoreTarget(t, etcd)}
	want := map[string]string{"\xff": "", "\xff\x00": "\x00\xff", "\xff\x1b[2J\n": "\x1b[2J",
		"\xff\xff\xff": "last"}
	for i := range 6 {
		want[fmt.Sprint("\xfflarge", i)] = strings.Repeat(fmt.Sprint(i), 1_500_000)
	}
	var snapshots, revisions []string
	for _, r := range targets {
		for key, value := range want {
			r.put(key, value)
		}
		revisions = append(revisions, fromRevision(r.put("\xfe", "outside the prefix")))
		snapshots = append(snapshots, "--from-snapshot="+r.saveSnapshot())
	}
	for i, r := range targets {
		for _, source := range []string{revisions[i], snapshots[0], snapshots[1]} {
			r.delete("", clientv3.WithPrefix())
			if got := r.run("--prefix=\xff", source, "--dry-run"); got.code != 0 ||
				strings.Contains(got.stdout, "\x1b") || strings.Contains(got.stdout, "\x00") {
				t.Errorf("want exit code 0 and escaped keys: %d, %.1000q", got.code, got.stdout+got.stderr)
			}
			r.expectRestore(restoreCounts{Missing: len(want), Created: len(want)}, "--prefix=\xff", source, "--yes")
			r.expectData(want)
		}
	}
}

func TestRestoreKeysLeases(t *testing.T) {
	t.Parallel()
	onKvorumAndEtcd(t, func(t *testing.T, r restoreTarget) {
		grant := func() clientv3.LeaseID { return peers.MustValue(r.client.Grant(peers.WithTimeout(t), 3600))(t).ID }
		live, expired, expiring := grant(), grant(), grant()
		r.put("/app/live", "old", clientv3.WithLease(live))
		r.put("/app/detached", "old", clientv3.WithLease(live))
		r.put("/app/expired", "old", clientv3.WithLease(expired))
		r.put("/app/expiring", "old", clientv3.WithLease(expiring))
		source := fromRevision(r.put("/app/plain", "old"))
		r.delete("/app/", clientv3.WithPrefix())
		r.put("/app/detached", "old")
		peers.MustValue(r.client.Revoke(peers.WithTimeout(t), expired))(t)

		// One more lease expires after the differences were shown.
		got := r.beforeEachTxn(func(n int64) (err error) {
			if n == 1 {
				_, err = r.client.Revoke(t.Context(), expiring)
			}
			return err
		}).restore("--prefix=/app/", source, "--yes", "--overwrite")
		if got.Created != 2 || got.Reverted != 1 || got.ExpiredLeases != 2 || got.Conflicts != 0 {
			t.Errorf("want 2 created, 1 reverted and 2 with expired leases: %+v", got)
		}
		r.expectData(map[string]string{"/app/live": "old", "/app/detached": "old", "/app/plain": "old"})
		if got := r.run("--prefix=/app/", source, "--yes"); got.code != 0 ||
			!strings.Contains(got.stdout+got.stderr, "/app/expired") {
			t.Errorf("want exit code 0 and the name of the skipped key: %+v", got)
		}
		peers.MustValue(r.client.Revoke(peers.WithTimeout(t), live))(t)
		r.expectData(map[string]string{"/app/plain": "old"})
	})
}

func TestRestoreKeysGuardsEachWrite(t *testing.T) {
	t.Parallel()
	onKvorumAndEtcd(t, func(t *testing.T, r restoreTarget) {
		r.put("/app/uncontested", "old")
		r.put("/app/then-deleted", "old")
		source := r.diverge()["revision"]
		r.delete("/app/uncontested")
		r.put("/app/then-deleted", "new")
		r.beforeEachTxn(func(n int64) (err error) {
			if n == 1 {
				// Two of these puts change only the revision.
				_, err = r.client.Txn(t.Context()).Then(clientv3.OpPut("/app/missing", "new"),
					clientv3.OpPut("/app/changed", "new"), clientv3.OpPut("/app/newer", "new"),
					clientv3.OpDelete("/app/then-deleted")).Commit()
			}
			return err
		}).expectRestore(restoreCounts{Missing: 2, Changed: 2, Newer: 1, Unchanged: 1, Created: 1, Conflicts: 4},
			"--prefix=/app/", source, "--yes", "--overwrite", "--prune")
		r.expectData(map[string]string{"/app/missing": "new", "/app/changed": "new", "/app/newer": "new",
			"/app/same": "old", "/app/uncontested": "old", "/app0": "new"})
	})
}

func TestRestoreKeysRepeatsAKilledRun(t *testing.T) {
	t.Parallel()
	onKvorumAndEtcd(t, func(t *testing.T, r restoreTarget) {
		want := r.fill(500)
		args := []string{"--prefix=/app/", fromRevision(r.delete("/app/", clientv3.WithPrefix()) - 1), "--yes"}
		ctx, kill := context.WithTimeout(t.Context(), 5*time.Minute)
		defer kill()
		proxied := r.beforeEachTxn(func(n int64) error {
			if n == 1 {
				return nil
			}
			kill()
			return status.Error(codes.Unavailable, "the test interrupted the run")
		})
		cmd := exec.CommandContext(ctx, kvorumctlPath(t), proxied.arguments(args...)...)
		cmd.Env = []string{}
		if cmd.Run() == nil {
			t.Fatal("the run was not interrupted")
		}
		got := r.restore(args...)
		if got.Unchanged == 0 || got.Created == 0 || got.Unchanged+got.Created != len(want) {
			t.Errorf("the second run should write the remaining keys: %+v", got)
		}
		r.expectData(want)
	})
}

func TestRestoreKeysBesideWritersAndACompaction(t *testing.T) {
	count := 20_000
	if testing.Short() {
		count = 2000
	}
	onKvorumAndEtcd(t, func(t *testing.T, r restoreTarget) {
		want := r.fill(count)
		deletedAt := r.delete("/app/", clientv3.WithPrefix())

		// Each writer puts its own keys, from the last to the first. Every Txn of the restore
		// releases up to two puts, which race with it.
		var writers sync.WaitGroup
		turns, finished := make(chan struct{}, 2), make(chan struct{})
		written := []map[string]string{{}, {}, {}}
		write := func(writer, i int) error {
			written[writer][numberedKey(i)] = "concurrent"
			_, err := r.client.Put(t.Context(), numberedKey(i), "concurrent")
			return err
		}
		stopWriters := sync.OnceFunc(func() { close(finished); writers.Wait() })
		defer stopWriters()
		for writer := range 2 {
			writers.Go(func() {
				for i := count - 1 - writer; i > 0; i -= 50 {
					select {
					case <-finished:
						return
					case <-turns:
					}
					if err := write(writer, i); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}

		// The first write of the restore waits for one certain conflict, and for a compaction that
		// discards both the source and the revision that was shown.
		var once sync.Once
		start := time.Now()
		got := r.beforeEachTxn(func(int64) (err error) {
			for range cap(turns) {
				select {
				case turns <- struct{}{}:
				default:
				}
			}
			once.Do(func() {
				if err = write(2, 0); err == nil {
					_, err = r.client.Compact(t.Context(), r.revision())
				}
			})
			return err
		}).restore("--prefix=/app/", fromRevision(deletedAt-1), "--yes")
		t.Logf("%d keys in %v: %+v", count, time.Since(start), got)
		stopWriters()
		once.Do(func() { t.Error("the restore sent no Txn") })

		if got.Conflicts == 0 || got.Created+got.Conflicts != got.Missing || got.Missing+got.Changed != count {
			t.Errorf("the counts do not add up to %d keys with a conflict: %+v", count, got)
		}
		for _, data := range written {
			maps.Copy(want, data)
		}
		r.expectData(want)
	})
}
