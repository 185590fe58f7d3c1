package differential

import (
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// The permissions of this role share keys, and their number varies around etcd's limit for a stable sort.
const wideRole = "wide"

// Only this user's password changes, so that the others keep their tokens.
const passwordUser = "p"

func addUser(name string) call {
	return authCall("UserAdd", &pb.AuthUserAddRequest{Name: name, Password: password})
}

func addRole(name string) call { return authCall("RoleAdd", &pb.AuthRoleAddRequest{Name: name}) }

func grantRole(user, role string) call {
	return authCall("UserGrantRole", &pb.AuthUserGrantRoleRequest{User: user, Role: role})
}

func permit(role string, kind authpb.Permission_Type, key, end string) call {
	return authCall("RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{
		Name: role, Perm: &authpb.Permission{PermType: kind, Key: []byte(key), RangeEnd: []byte(end)}})
}

func sentBy(user string, c call) call {
	c.by = user
	return c
}

// Unknown fields that both protobuf libraries decode: a varint, bytes, a fixed32 and a group.
var unknownFields = []string{"\xf8\x07\x01", "\xfa\x07\x02\xff\xfe", "\xfd\x07abcd", "\xfb\x07\x08\x01\xfc\x07"}

// Unknown fields that only Go decodes: a padded length, a field number of 2^29, and 10,000 nested groups.
var goOnlyFields = []string{
	"\xfa\x07\x81\x80\x80\x80\x80\x00x",
	"\xfb\x07\x80\x80\x80\x80\x10\x01\xfc\x07",
	strings.Repeat("\xfb\x07", 10000) + strings.Repeat("\xfc\x07", 10000),
}

func withUnknown[M proto.Message](m M, fields string) M {
	m.ProtoReflect().SetUnknown([]byte(fields))
	return m
}

// hazard generates requests that etcd and kvorum apply differently if they are proposed unchecked.
type hazard struct {
	name string
	make func(*generator) call
}

var hazards = []hazard{
	{"reversed ranges", (*generator).reversedRangeTxn},
	{"permission order", (*generator).changeWideRole},
	{"encodings", (*generator).oddEncoding},
}

func (g *generator) letter() string { return string(rune('a' + g.IntN(12))) }

// reversedRangeTxn writes a key and names a range that begins there and often ends before it.
func (g *generator) reversedRangeTxn() call {
	key, end := []byte(g.letter()), []byte(g.letter())
	r := &pb.TxnRequest{Success: []*pb.RequestOp{putOp(&pb.PutRequest{Key: key, Value: g.value()})}}
	switch g.IntN(4) {
	case 0:
		r.Compare = []*pb.Compare{{Key: key, RangeEnd: end}}
	case 1:
		r.Failure = append(r.Failure, deleteOp(string(key), string(end)))
	case 2:
		r.Failure = append(r.Failure, nested(rangeOp(&pb.RangeRequest{Key: key, RangeEnd: end})))
	default:
		r.Success = append(r.Success, rangeOp(&pb.RangeRequest{Key: key, RangeEnd: end}))
	}
	return sentBy(g.oneOf(userNames...), callOf(r))
}

func (g *generator) changeWideRole() call {
	key := g.letter()
	end := g.oneOf("", key+"~", "\x00")
	if g.chance(3) {
		return authCall("RoleRevokePermission",
			&pb.AuthRoleRevokePermissionRequest{Role: wideRole, Key: []byte(key), RangeEnd: []byte(end)})
	}
	return permit(wideRole, authpb.Permission_Type(g.numberOf(3)), key, end)
}

func (g *generator) oddEncoding() call {
	if g.chance(3) {
		c := g.changeNarrowRole()
		if r, ok := c.request.(*pb.AuthRoleGrantPermissionRequest); ok {
			withUnknown(r.Perm, g.oneOf(unknownFields...))
		}
		return c
	}
	hash := g.oneOf("", "eA==", "eHg=", "eHh4", "eB==")
	for range g.IntN(3) {
		at := g.IntN(len(hash) + 1)
		hash = hash[:at] + g.oneOf("", "\n", "\r\n", " ", "\t", "=", ".", "-", "\x00", "é") + hash[min(at+g.IntN(2), len(hash)):]
	}
	return authCall("UserChangePassword",
		&pb.AuthUserChangePasswordRequest{Name: passwordUser, HashedPassword: strings.ToValidUTF8(hash, "_")})
}

// changeNarrowRole never gives a role two permissions with the same key.
func (g *generator) changeNarrowRole() call {
	role, key := g.oneOf(roleNames...), g.letter()
	end := []string{"", key + "~", string(key[0] + 2)}[key[0]%3]
	if g.chance(4) {
		return authCall("RoleRevokePermission",
			&pb.AuthRoleRevokePermissionRequest{Role: role, Key: []byte(key), RangeEnd: []byte(end)})
	}
	return permit(role, authpb.Permission_Type(g.oneOfInts(0, 1, 2, 2, 2, 2, 7)), key, end)
}

func (g *generator) oneOfInts(values ...int32) int32 { return values[g.IntN(len(values))] }

func (g *generator) oddName() string {
	return g.oneOf(passwordUser, passwordUser, "", "é", "a\x00", "\U0010ffff", "<&>\u2028", strings.Repeat("n", 32768))
}

// harmlessAuthChange returns a change of users or roles that every program applies alike.
func (g *generator) harmlessAuthChange() call {
	user := g.oneOf(append([]string{g.oddName()}, userNames...)...)
	role := g.oneOf(append([]string{g.oddName(), wideRole}, roleNames...)...)
	switch g.IntN(16) {
	case 0, 1:
		r := &pb.AuthUserAddRequest{Name: g.oddName(), Password: g.password()}
		if g.chance(2) {
			r.Options = withUnknown(&authpb.UserAddOptions{NoPassword: g.chance(2)}, g.oneOf(unknownFields...))
		}
		return authCall("UserAdd", r)
	case 2:
		return authCall("UserDelete", &pb.AuthUserDeleteRequest{Name: g.oddName()})
	case 3:
		return addRole(role)
	case 4:
		return authCall("RoleDelete", &pb.AuthRoleDeleteRequest{Role: g.oddName()})
	case 5, 6:
		return grantRole(user, role)
	case 7:
		return authCall("UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: user, Role: role})
	case 8:
		return call{method: "etcdserverpb.Auth/RoleAdd", bytes: []byte("\x0a\x03" + g.oneOf("a\xffb", "\xed\xa0\x80"))}
	}
	return g.changeNarrowRole()
}

// ordinaryWrite returns a write of the single-member comparison, or a change of users or roles.
// It also reports whether the request is a txn that is subject to the hazard of reversed ranges.
func (g *generator) ordinaryWrite() (c call, hazardous bool) {
	if g.chance(4) {
		return g.harmlessAuthChange(), false
	}
	makers := []func() step{g.put, g.put, g.put, g.transaction, g.transaction, g.remove, g.grant, g.revoke}
	if g.chance(40) {
		makers = []func() step{g.compact}
	}
	c = makers[g.IntN(len(makers))]().(call)
	c.metadata, c.gzip, g.next = nil, false, nil
	if r, ok := c.request.(*pb.LeaseGrantRequest); ok {
		r.TTL = max(r.TTL, shortestTTLSeconds)
	}
	if g.chance(10) {
		withUnknown(c.request, g.oneOf(unknownFields...))
	}
	_, isTxn := c.request.(*pb.TxnRequest)
	return c, isTxn && c.by != "" && asksForNothing(c.request.ProtoReflect())
}

// The reported cases, for user "a" and role "r".

func reversedRangeSetup() []call {
	return []call{addRole("r"), grantRole("a", "r"),
		permit("r", authpb.Permission_READWRITE, "/a/", "/a0"), permit("r", authpb.Permission_READWRITE, "/b/", "/b0")}
}

func reversedRangeWrite() call {
	key := []byte("/b/x")
	return sentBy("a", txnOf(putOp(&pb.PutRequest{Key: key}), rangeOp(&pb.RangeRequest{Key: key, RangeEnd: []byte("/")})))
}

// permissionOrderSetup leaves the role with 12 permissions.
func permissionOrderSetup() []call {
	calls := []call{addRole("r"), grantRole("a", "r"), permit("r", authpb.Permission_READWRITE, "/app", "/apq")}
	for i := range 11 {
		calls = append(calls, permit("r", authpb.Permission_READ, fmt.Sprintf("/k%02d", i), ""))
	}
	return calls
}

func permissionOrderGrants() []call {
	return []call{permit("r", authpb.Permission_READ, "/app", ""), permit("r", authpb.Permission_READ, "/app", "/apq")}
}

var oversizedName = strings.Repeat("n", 32769)
