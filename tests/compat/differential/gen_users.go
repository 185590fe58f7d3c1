package differential

import (
	"bytes"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// asker returns who sends a request: mostly root, or there would be little to compare.
func (g *generator) asker() string {
	if g.chance(3) {
		return g.oneOf(append([]string{nobody}, userNames...)...)
	}
	return ""
}

// aboutUsers changes or asks for users and roles, or needs what they have: locks and elections.
func (g *generator) aboutUsers() step {
	if !g.secured && g.chance(30) {
		return g.toggle()
	}
	switch n := g.IntN(100); {
	case n < 30:
		return g.changeUser()
	case n < 50:
		return g.changeRole()
	case n < 58:
		return g.askForUsers()
	case n < 75:
		return g.login()
	case n < 86:
		return g.lock()
	case n < 99:
		return g.elect()
	}
	return g.toggle()
}

// user names one, rarely one that cannot be. Root is at risk only where the rules protect it.
func (g *generator) user() string {
	if g.chance(15) {
		if names := []string{"", "absent", "é", root}; g.secured {
			return g.oneOf(names...)
		} else {
			return g.oneOf(names[:3]...)
		}
	}
	return g.oneOf(userNames...)
}

func (g *generator) role() string {
	if g.chance(12) {
		return g.oneOf("", "absent", root)
	}
	return g.oneOf(roleNames...)
}

// A hash of the password, and what is none. Clients may send either instead of a password.
const hashOfPassword = "JDJhJDA0JGFiY2RlZmdoaWprbG1ub3BxcnN0dXV5dlBYSWJ1N3hlNi9DRUQyRHpYOHo2U2kwOU1semxX"

func (g *generator) changeUser() step {
	name := g.user()
	switch g.IntN(10) {
	case 0, 1, 2, 3:
		r := &pb.AuthUserAddRequest{Name: name, Password: g.password()}
		if g.chance(5) {
			r.Options = &authpb.UserAddOptions{NoPassword: g.chance(2)}
		}
		if g.chance(10) {
			r.HashedPassword = g.oneOf(hashOfPassword, "eA==", "!")
		}
		return g.call(authCall("UserAdd", r))
	case 4:
		return g.call(authCall("UserDelete", &pb.AuthUserDeleteRequest{Name: name}))
	case 5:
		if name == root {
			name = ""
		}
		r := &pb.AuthUserChangePasswordRequest{Name: name, Password: g.password()}
		if r.Password == "" {
			r.HashedPassword = g.oneOf("", hashOfPassword, "eA==", "!")
		}
		return g.call(authCall("UserChangePassword", r))
	case 6, 7, 8:
		return g.call(authCall("UserGrantRole", &pb.AuthUserGrantRoleRequest{User: name, Role: g.role()}))
	}
	return g.call(authCall("UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: name, Role: g.role()}))
}

func (g *generator) password() string {
	if g.chance(8) {
		return g.oneOf("", "another", strings.Repeat("long", 18), strings.Repeat("long", 18)+"!")
	}
	return password
}

// Of permissions that begin with the same key the reference keeps the order only in a role of few; so
// there are few to choose from, and as many are taken away as are given.
var permittedKeys, permittedEnds = []string{"a", unsharedKey, "k/"}, []string{"", "k0", "\x00"}

// Only one range begins at this key, so a grant can always narrow its permission.
const unsharedKey = "b"

func (g *generator) changeRole() step {
	name := g.role()
	key, end := []byte(g.oneOf(permittedKeys...)), []byte(g.oneOf(permittedEnds...))
	if string(key) == unsharedKey {
		end = []byte("k0")
	}
	switch g.IntN(12) {
	case 0, 1:
		return g.call(authCall("RoleAdd", &pb.AuthRoleAddRequest{Name: name}))
	case 2:
		return g.call(authCall("RoleDelete", &pb.AuthRoleDeleteRequest{Role: name}))
	case 3, 4, 5, 6, 7:
		r := &pb.AuthRoleGrantPermissionRequest{Name: name, Perm: &authpb.Permission{
			PermType: authpb.Permission_Type(g.numberOf(3)), Key: key, RangeEnd: end,
		}}
		if g.chance(10) {
			r.Perm.Key, r.Perm.RangeEnd = end, key
		}
		g.avoidIneffectiveGrant(r)
		if g.chance(20) {
			r.Perm = nil
		}
		return g.call(authCall("RoleGrantPermission", r))
	}
	r := &pb.AuthRoleRevokePermissionRequest{Role: name, Key: key, RangeEnd: end}
	return g.call(authCall("RoleRevokePermission", r))
}

// avoidIneffectiveGrant widens a grant that might not replace an earlier one. kvorum rejects such a
// grant, whereas etcd reports success; TestMixedIneffectiveGrantIsRejected covers that.
func (g *generator) avoidIneffectiveGrant(r *pb.AuthRoleGrantPermissionRequest) {
	for _, held := range g.granted {
		if held.Name == r.Name && bytes.Equal(held.Perm.Key, r.Perm.Key) &&
			bytes.Equal(held.Perm.RangeEnd, r.Perm.RangeEnd) && held.Perm.PermType != r.Perm.PermType &&
			string(r.Perm.Key) != unsharedKey {
			r.Perm.PermType = authpb.Permission_READWRITE
		}
	}
}

func (g *generator) askForUsers() step {
	steps := allUsers()
	return g.call(steps[g.IntN(len(steps))].(call))
}

func (g *generator) login() step {
	r := &pb.AuthenticateRequest{Name: g.user(), Password: g.password()}
	if r.Name == root {
		r.Password = password
	}
	return g.call(authCall("Authenticate", r))
}

// toggle enables authentication, or disables it, which ends all tokens. The streams of before would go
// on without one, so they end first.
func (g *generator) toggle() step {
	for slot := range watchSlots {
		g.then(watchClose{slot})
	}
	if g.secured {
		g.then(authCall("AuthDisable", &pb.AuthDisableRequest{}))
		return barrier{}
	}
	// The first keepalive ends the stream that has no token.
	g.then(authCall("AuthEnable", &pb.AuthEnableRequest{}), login(root), keepAlive{firstLockLease})
	for _, user := range userNames {
		g.then(login(user))
	}
	return barrier{}
}
