package audit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"kvorum/tests/compat/peers"
)

// authBed is a member on which root has a certificate, and anna has logged in.
type authBed struct {
	member *peers.Server
	path   string
	conn   *grpc.ClientConn // Unlike clientv3, it repeats no request.
	asAnna context.Context
}

func startAuthBed(t *testing.T, flags ...string) authBed {
	b := authBed{path: newLogPath(t)}
	flags = append(flags, "--audit-log="+b.path, "--client-cert-auth", "--bcrypt-cost=4")
	b.member = peers.StartClusterAt(t, peers.NewAuthority(t).Site, []peers.Program{peers.KvorumProgram}, flags...).Members[0]
	enableAuth(t, b.member.Client(t), "anna")
	b.conn = peers.MustValue(grpc.NewClient(b.member.Addr, grpc.WithTransportCredentials(credentials.NewTLS(b.member.ClientTLS()))))(t)
	t.Cleanup(func() { b.conn.Close() })
	login := peers.MustValue(pb.NewAuthClient(b.conn).Authenticate(t.Context(), &pb.AuthenticateRequest{Name: "anna", Password: secret}))(t)
	b.asAnna = metadata.AppendToOutgoingContext(t.Context(), "token", login.Token)
	return b
}

// denials stops the member, and returns its records of denials.
func (b authBed) denials(t *testing.T) []record {
	b.member.Stop()
	return slices.DeleteFunc(readLog(t, b.path), func(r record) bool { return r.Type != "denied" })
}

// useKey sends each kind of request whose permission check depends on the auth revision.
func (b authBed) useKey(ctx context.Context, key []byte) error {
	kv, leases, locks := pb.NewKVClient(b.conn), pb.NewLeaseClient(b.conn), v3lockpb.NewLockClient(b.conn)
	lease, err := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 600})
	if err != nil {
		return fmt.Errorf("LeaseGrant: %w", err)
	}
	if _, err := kv.Put(ctx, &pb.PutRequest{Key: key, Lease: lease.ID}); err != nil {
		return fmt.Errorf("Put: %w", err)
	}
	if read, err := kv.Range(ctx, &pb.RangeRequest{Key: key}); err != nil || read.Count != 1 || read.Kvs[0].Version != 1 {
		return fmt.Errorf("Range: %v, %w", read, err)
	}
	if _, err := leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease.ID, Keys: true}); err != nil {
		return fmt.Errorf("LeaseTimeToLive: %w", err)
	}
	if _, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: key, Lease: lease.ID}); err != nil {
		return fmt.Errorf("Lock: %w", err)
	}
	if _, err := leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease.ID}); err != nil {
		return fmt.Errorf("LeaseRevoke: %w", err)
	}
	return nil
}

func TestUnrelatedAuthChangesFailNoRequestAndRecordNoDenial(t *testing.T) {
	b := startAuthBed(t)
	adding, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for name, ctx := range map[string]context.Context{"token": b.asAnna, "certificate": t.Context()} {
		clients.Go(func() {
			for i := 0; adding.Err() == nil; i++ {
				if err := b.useKey(ctx, fmt.Appendf(nil, "/%s/%d", name, i)); err != nil {
					t.Errorf("with a %s: %v", name, err)
					return
				}
			}
		})
	}
	root := b.member.Client(t)
	for i := range 300 {
		if _, err := root.RoleAdd(peers.WithTimeout(t), fmt.Sprint("unrelated", i)); err != nil {
			t.Error(err)
			break
		}
	}
	stop()
	clients.Wait()
	if denials := b.denials(t); len(denials) > 0 {
		t.Errorf("denials: %v", denials)
	}
}

func TestAWriteWithAnOldJWTIsDeniedOnce(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	peers.Must(t, os.WriteFile(key, []byte("a key of at least thirty-two bytes"), 0o600))
	b := startAuthBed(t, "--auth-token=jwt,sign-method=HS256,priv-key="+key)
	peers.MustValue(b.member.Client(t).RoleAdd(peers.WithTimeout(t), "unrelated"))(t)
	_, err := pb.NewKVClient(b.conn).Put(b.asAnna, &pb.PutRequest{Key: []byte("/k")})
	expectPart(t, err, "revision of auth store is old")
	if got, want := fmt.Sprint(b.denials(t)), "[denied anna Put stale credentials [put /k]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
