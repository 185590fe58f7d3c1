package kvorumctl

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"

	"kvorum/tests/compat/peers"
)

// heldTxn is a Txn request that a proxy has received and not yet forwarded.
type heldTxn struct {
	number   int64 // It counts from 1, across all proxies of a target.
	member   *peers.Server
	upstream *grpc.ClientConn
	ctx      context.Context // It carries the request's gRPC metadata, including the token.
	forward  func() error    // It sends the request to the member and returns the member's error.
	hangUp   func()          // It closes the proxy's port and connections, and cancels ctx.
}

// aroundEachTxn returns a target with one proxied endpoint for each member, in order. The proxies
// forward gRPC metadata, and call `hook` in place of each Txn. If `hook` fails, so does the RPC.
func (r restoreTarget) aroundEachTxn(members []*peers.Server, hook func(heldTxn) error) restoreTarget {
	var txns atomic.Int64
	var urls []string
	for _, member := range members {
		upstream := peers.MustValue(grpc.NewClient(member.Addr,
			grpc.WithTransportCredentials(insecure.NewCredentials())))(r.t)
		var proxy *grpc.Server
		proxy = grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, down grpc.ServerStream) error {
			method, _ := grpc.MethodFromServerStream(down)
			var request, response emptypb.Empty // They carry the messages as unknown fields.
			err := down.RecvMsg(&request)
			if err != nil {
				return err
			}
			headers, _ := metadata.FromIncomingContext(down.Context())
			ctx := metadata.NewOutgoingContext(down.Context(), headers)
			forward := func() error { return upstream.Invoke(ctx, method, &request, &response) }
			if method == "/etcdserverpb.KV/Txn" {
				hangUp := func() { go proxy.Stop(); <-ctx.Done() }
				err = hook(heldTxn{txns.Add(1), member, upstream, ctx, forward, hangUp})
			} else {
				err = forward()
			}
			if err != nil {
				return err
			}
			return down.SendMsg(&response)
		}))
		listener := peers.MustValue(net.Listen("tcp", "127.0.0.1:0"))(r.t)
		go proxy.Serve(listener)
		r.t.Cleanup(func() { proxy.Stop(); upstream.Close() })
		urls = append(urls, "http://"+listener.Addr().String())
	}
	r.endpoint = strings.Join(urls, ",")
	return r
}

// divergeInEveryWay leaves 100 keys each to create, to revert and to delete. It returns the flags of
// the restore and its expected outcome.
func (r restoreTarget) divergeInEveryWay() (args []string, counts restoreCounts, data map[string]string) {
	r.t.Helper()
	const each = 100
	data = r.fill(2 * each)
	args = []string{"--prefix=/app/", fromRevision(r.revision()), "--yes", "--overwrite", "--prune"}
	var ops []clientv3.Op
	for i := range each {
		ops = append(ops, clientv3.OpDelete(numberedKey(2*i)), clientv3.OpPut(numberedKey(2*i+1), "new"),
			clientv3.OpPut(numberedKey(2*i+1)+"/newer", "new"))
	}
	for batch := range slices.Chunk(ops, 128) {
		peers.MustValue(r.client.Txn(peers.WithTimeout(r.t)).Then(batch...).Commit())(r.t)
	}
	counts = restoreCounts{Missing: each, Changed: each, Newer: each,
		Created: each, Reverted: each, Deleted: each}
	return args, counts, data
}

// startWithLogin starts a cluster of `size` members. Their clients can log in after enableAuth.
func startWithLogin(t *testing.T, size int, flags ...string) []*peers.Server {
	site := func(int) peers.Site { return peers.Site{User: "root", Password: "se:cret"} }
	programs := slices.Repeat([]peers.Program{ours}, size)
	return peers.StartClusterAt(t, site, programs, append(flags, "--bcrypt-cost=4")...).Members
}

func TestRestoreKeysSurvivesAKilledLeader(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		txn       int64 // The leader is killed while this Txn is in flight.
		committed bool  // The Txn is committed first, so only its response is lost.
		login     bool  // The token is revoked as well, so a surviving member must issue a new one.
	}{
		"before the first write":    {txn: 1},
		"after a commit":            {txn: 2, committed: true},
		"after a commit with login": {txn: 3, committed: true, login: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			members := startWithLogin(t, 3)
			r := restoreTarget{t: t, client: members[0].Client(t)}
			args, counts, data := r.divergeInEveryWay()
			if test.login {
				enableAuth(t, members[0])
				args = append(args, "--user=root:se:cret")
			}
			seats := peers.Seats(t, members...)
			leader := slices.Index(members, peers.LeaderAmong(t, seats).Server)
			members = slices.Concat(members[leader:], members[:leader])
			r.client = seats[leader].Conn

			killed := make(chan *peers.Server, 1)
			r.aroundEachTxn(members, func(txn heldTxn) error {
				if txn.number != test.txn {
					return txn.forward()
				}
				if test.committed {
					if err := txn.forward(); err != nil {
						t.Errorf("the Txn before the kill failed: %v", err)
					}
				}
				if test.login {
					if err := setRootPassword("se:cret")(r, txn); err != nil {
						t.Errorf("cannot revoke the token: %v", err)
					}
				}
				// This is the first endpoint, unless a stalled host has caused an election.
				txn.member.Kill()
				killed <- txn.member
				txn.hangUp()
				return txn.ctx.Err()
			}).expectRestore(counts, args...)

			if len(killed) == 0 {
				t.Fatalf("the restore sent fewer than %d Txns", test.txn)
			}
			victim := <-killed
			for _, member := range members {
				if member != victim {
					r.client = member.Client(t)
					r.expectData(data)
				}
			}
		})
	}
}

// setRootPassword returns a function that revokes root's tokens, even if the password stays the same.
func setRootPassword(password string) func(restoreTarget, heldTxn) error {
	return func(r restoreTarget, _ heldTxn) error {
		_, err := r.client.UserChangePassword(peers.WithTimeout(r.t), "root", password)
		return err
	}
}

// addRole advances the auth revision, which makes every JWT stale.
func addRole(r restoreTarget, _ heldTxn) error {
	_, err := r.client.RoleAdd(peers.WithTimeout(r.t), "unrelated")
	return err
}

// awaitExpiry returns when the member rejects the token of `txn`. The token must be a JWT, because
// each use extends the lifetime of a simple token.
func awaitExpiry(_ restoreTarget, txn heldTxn) error {
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	for {
		_, err := pb.NewKVClient(txn.upstream).Range(txn.ctx, &pb.RangeRequest{Key: []byte("any")})
		if rpctypes.Error(err) == rpctypes.ErrInvalidAuthToken {
			return nil
		} else if err != nil {
			return err
		}
		<-poll.C
	}
}

func TestRestoreKeysRenewsItsToken(t *testing.T) {
	t.Parallel()
	jwt := "jwt,sign-method=HS256,priv-key=" + writeTempFile(t, []byte(strings.Repeat("k", 32)))
	for name, test := range map[string]struct {
		tokens     string
		txn        int64 // The token is invalidated before this Txn is forwarded.
		invalidate func(restoreTarget, heldTxn) error
		rejection  error
	}{
		"revoked simple token": {"simple", 1, setRootPassword("se:cret"), rpctypes.ErrInvalidAuthToken},
		"expired JWT":          {jwt + ",ttl=3s", 1, awaitExpiry, rpctypes.ErrInvalidAuthToken},
		"stale JWT":            {jwt, 2, addRole, rpctypes.ErrAuthOldRevision},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			members := startWithLogin(t, 1, "--auth-token="+test.tokens)
			r := restoreTarget{t: t, client: members[0].Client(t)}
			args, counts, data := r.divergeInEveryWay()
			enableAuth(t, members[0])
			r.client = members[0].Client(t)

			var rejected atomic.Bool
			r.aroundEachTxn(members, func(txn heldTxn) error {
				if txn.number != test.txn {
					return txn.forward()
				}
				if err := test.invalidate(r, txn); err != nil {
					t.Errorf("cannot invalidate the token: %v", err)
				}
				err := txn.forward()
				rejected.Store(rpctypes.Error(err) == test.rejection)
				return err
			}).expectRestore(counts, append(args, "--user=root:se:cret")...)

			if !rejected.Load() {
				t.Errorf("the member did not reject the Txn with %q", test.rejection)
			}
			r.client = members[0].Client(t)
			r.expectData(data)
		})
	}
}

// A token cannot be renewed if the password has changed, or if the token came from the command line.
func TestRestoreKeysStopsIfItCannotRenewItsToken(t *testing.T) {
	t.Parallel()
	members := startWithLogin(t, 1)
	r := restoreTarget{t: t, client: members[0].Client(t)}
	args, _, _ := r.divergeInEveryWay()
	enableAuth(t, members[0])
	r.client = members[0].Client(t)
	token := peers.MustValue(r.client.Authenticate(peers.WithTimeout(t), "root", "se:cret"))(t).Token

	for _, test := range []struct{ login, newPassword, reason string }{
		{"--auth-jwt-token=" + token, "se:cret", "invalid auth token"},
		{"--user=root:se:cret", "changed", "cannot log in again"},
	} {
		var txns atomic.Int64
		got := r.aroundEachTxn(members, func(txn heldTxn) error {
			if txns.Add(1) == 1 {
				if err := setRootPassword(test.newPassword)(r, txn); err != nil {
					t.Errorf("cannot revoke the token: %v", err)
				}
			}
			return txn.forward()
		}).run(append(args, test.login)...)
		if got.code == 0 || txns.Load() != 1 || !strings.Contains(got.stderr, test.reason) ||
			!strings.Contains(got.stderr, "stopped with 0 created, 0 reverted, 0 deleted;") {
			t.Errorf("want one Txn and an error that contains %q: %d Txns, exit code %d, %s",
				test.reason, txns.Load(), got.code, got.stderr)
		}
	}
}
