package locks

import (
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kvorum/tests/compat/peers"
)

const cheapPasswords = "--bcrypt-cost=4"

func jwtFlag(t *testing.T, ttl string) string {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("a key that only signs test tokens"), 0o600); err != nil {
		t.Fatal(err)
	}
	return "--auth-token=jwt,sign-method=HS256,priv-key=" + key + ",ttl=" + ttl
}

// permit sets the permission of the user "app" for the contenders.
func (c client) permit(kind authpb.Permission_Type) {
	c.t.Helper()
	permission := &authpb.Permission{PermType: kind, Key: []byte(name + "/"), RangeEnd: []byte(name + "0")}
	c.must(c.RoleGrantPermission(c.ctx(), &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: permission}))
}

// enableAuth adds the users "root" and "app", whose passwords are their names.
func (c client) enableAuth() {
	c.t.Helper()
	for _, user := range []string{"root", "app"} {
		c.must(c.UserAdd(c.ctx(), &pb.AuthUserAddRequest{Name: user, Password: user}))
		c.must(c.RoleAdd(c.ctx(), &pb.AuthRoleAddRequest{Name: user}))
		c.must(c.UserGrantRole(c.ctx(), &pb.AuthUserGrantRoleRequest{User: user, Role: user}))
	}
	c.permit(authpb.READWRITE)
	c.must(c.AuthEnable(c.ctx(), &pb.AuthEnableRequest{}))
}

// as returns a client with a new token of the user.
func (c client) as(user string) client {
	c.t.Helper()
	c.token = ""
	response, err := c.Authenticate(c.ctx(), &pb.AuthenticateRequest{Name: user, Password: user})
	c.must(response, err)
	c.token = response.Token
	return c
}

// awaitInvalidToken waits until the member rejects the client's token.
func (c client) awaitInvalidToken() {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		if _, err := c.Range(c.ctx(), &pb.RangeRequest{Key: []byte("q/1")}); err == nil {
			return "the token is still valid"
		}
		return ""
	})
}

func TestWaitersAndObserversOutliveTheirToken(t *testing.T) {
	t.Parallel()
	for cause, test := range map[string]struct {
		jwtTTL     string
		invalidate func(root client)
	}{
		"Expiry": {"5s", func(client) {}},
		"UserAdd": {"10m", func(root client) {
			root.must(root.UserAdd(root.ctx(), &pb.AuthUserAddRequest{Name: "other", Password: "other"}))
		}},
		"AnotherUsersPassword": {"10m", func(root client) {
			root.must(root.UserChangePassword(root.ctx(), &pb.AuthUserChangePasswordRequest{Name: "root", Password: "root"}))
		}},
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			flags := []string{cheapPasswords}
			if test.jwtTTL != "" {
				flags = append(flags, jwtFlag(t, test.jwtTTL))
			}
			c := startMember(t, flags...)
			c.must(c.LeaseGrant(c.ctx(), &pb.LeaseGrantRequest{ID: 4, TTL: 600}))
			c.enableAuth()
			c.as("app").hold(lock)
			cancelled := c.as("app").enqueue(campaign, 2)
			locker := c.as("app").enqueue(lock, 3)
			candidate := c.as("app").enqueue(campaign, 4)
			last := c.as("app")
			observer := last.observe()
			observer.expectLeader("q/1")
			test.invalidate(c.as("root"))
			last.awaitInvalidToken()

			cancelled.cancel()
			c.awaitHandled(campaign, 1)
			c.as("root").expectQueue("q/1", "q/3", "q/4")
			c.as("root").revoke(1)
			locker.expectSuccess()
			observer.expectLeader("q/3")
			c.as("root").revoke(3)
			candidate.expectSuccess()
		})
	}
}

func TestAPasswordChangeStopsWaitersAndObservers(t *testing.T) {
	t.Parallel()
	for tokens, flag := range map[string]string{"Simple": "--auth-token=simple", "JWT": jwtFlag(t, "10m")} {
		t.Run(tokens, func(t *testing.T) {
			t.Parallel()
			c := startMember(t, cheapPasswords, flag)
			c.enableAuth()
			root, app := c.as("root"), c.as("app")
			root.hold(lock)
			locker, candidate := app.enqueue(lock, 2), app.enqueue(campaign, 3)
			observer := app.observe()
			observer.expectLeader("q/1")
			root.must(root.UserChangePassword(root.ctx(), &pb.AuthUserChangePasswordRequest{Name: "app", Password: "new"}))
			c.as("root").awaitQueue("q/1")
			locker.expectError("invalid auth token")
			candidate.expectError("invalid auth token")
			_, err := observer.stream.Recv()
			expectError(t, err, "invalid auth token")
		})
	}
}

func TestWaiterThatLosesItsPermissionLeavesTheQueue(t *testing.T) {
	t.Parallel()
	for cause, revoke := range map[string]func(root client){
		"ReadOnly":  func(root client) { root.permit(authpb.READ) },
		"WriteOnly": func(root client) { root.permit(authpb.WRITE) },
		"UserDeleted": func(root client) {
			root.must(root.UserDelete(root.ctx(), &pb.AuthUserDeleteRequest{Name: "app"}))
		},
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			c := startMember(t, cheapPasswords)
			c.enableAuth()
			root, app := c.as("root"), c.as("app")
			root.hold(lock)
			locker, candidate := app.enqueue(lock, 2), app.enqueue(campaign, 3)
			revoke(root)
			for _, w := range []waiter{locker, candidate} {
				if err := <-w.result; status.Code(err) != codes.PermissionDenied {
					t.Fatalf("got %v, want PermissionDenied", err)
				}
			}
			root.awaitQueue("q/1")
		})
	}
}

func TestAnonymousWaiterLeavesTheQueueWhenAuthIsEnabled(t *testing.T) {
	t.Parallel()
	c := startMember(t, cheapPasswords)
	c.hold(lock)
	w := c.enqueue(lock, 2)
	c.enableAuth()
	w.expectError("permission denied")
	c.as("root").awaitQueue("q/1")
}

func TestRejectedRequestLeavesTheKeysOfOthers(t *testing.T) {
	t.Parallel()
	c := startMember(t, cheapPasswords, jwtFlag(t, "10m"))
	c.enableAuth()
	stale := c.as("app")
	c.as("root").permit(authpb.READ)
	root := c.as("root")
	root.hold(lock)
	root.enqueue(lock, 2)
	for lease := range int64(4) {
		for _, rejected := range []client{c, stale, c.as("app")} {
			if rejected.acquire(rejected.ctx(), lock, lease) == nil {
				t.Fatalf("Lock with lease %d succeeded without the permission", lease)
			}
		}
	}
	c.awaitHandled(lock, 13)
	root.expectQueue("q/1", "q/2")
	root.expectLeaseCount(3)
}
