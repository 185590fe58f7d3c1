package auth

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/testing/protocmp"

	"kvorum/tests/compat/peers"
)

// Those who ask. The first two are not logged in; the others are users.
const (
	nobody   = "nobody"   // sends no token
	forger   = "forger"   // sends one that no server gave
	roleless = "roleless" // may do nothing but log in
	reader   = "reader"   // may read k/...
	writer   = "writer"   // may write k/...
	editor   = "editor"   // may do both
	root     = "root"
)

var (
	everybody = []string{nobody, forger, roleless, reader, writer, editor, root}
	users     = everybody[2:]

	granted = map[string]authpb.Permission_Type{
		reader: authpb.READ, writer: authpb.WRITE, editor: authpb.READWRITE,
	}
)

const forged = "abcdefghijklmnop.1"

func passwordOf(user string) string { return "open-sesame-" + user }

// member is one server, with the tokens of those who ask it.
type member struct {
	*peers.Server
	conn     *grpc.ClientConn
	tokens   map[string]string
	secrets  []string // passwords and tokens that went in or out
	learners int      // The number of learner URLs used so far.
}

// pair is the reference and the binary under test.
type pair [2]*member

// The servers are told alike where clients reach them, as their lists of members name it. Passwords cost
// little, and the log says all that there is.
var commonFlags = []string{
	"--advertise-client-urls=http://127.0.0.1:20379", "--bcrypt-cost=4", "--log-level=debug",
}

// startPair starts both servers with the users above, their roles, some keys and leases, and authentication
// enabled.
func startPair(t *testing.T, flags ...string) pair {
	t.Helper()
	p := startEmptyPair(t, flags...)
	p.must(t, root, firstRequests()...)
	p.must(t, root, &pb.AuthEnableRequest{})
	p.login(t)
	return p
}

// startEmptyPair starts both servers without users.
func startEmptyPair(t *testing.T, flags ...string) (p pair) {
	t.Helper()
	for i, s := range peers.StartBoth(t, slices.Concat(commonFlags, flags)...) {
		conn, err := grpc.NewClient("passthrough:///"+s.Addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		p[i] = &member{Server: s, conn: conn, tokens: map[string]string{forger: forged}}
	}
	return p
}

// Leases by what has them: a key in the range that users have rights to, one outside, none, and locks and
// elections.
const (
	leaseInside = 1 + iota
	leaseOutside
	leaseWithoutKeys
	leaseOfLocks
	noLease
)

const leaseSeconds = 100_000

func firstRequests() (requests []proto.Message) {
	for _, user := range users {
		requests = append(requests, &pb.AuthUserAddRequest{Name: user, Password: passwordOf(user)})
		if kind, ok := granted[user]; ok {
			requests = append(requests, &pb.AuthRoleAddRequest{Name: user},
				&pb.AuthRoleGrantPermissionRequest{Name: user, Perm: permission(kind, "k/", "k0")},
				&pb.AuthUserGrantRoleRequest{User: user, Role: user})
		}
	}
	requests = append(requests, &pb.AuthUserGrantRoleRequest{User: root, Role: root})
	for id := range int64(noLease - leaseInside) {
		requests = append(requests, &pb.LeaseGrantRequest{ID: leaseInside + id, TTL: leaseSeconds})
	}
	return append(requests, put("k/1", 0), put("k/2", 0), put("z", 0),
		put("k/leased", leaseInside), put("z/leased", leaseOutside))
}

func permission(kind authpb.Permission_Type, key, end string) *authpb.Permission {
	return &authpb.Permission{PermType: kind, Key: []byte(key), RangeEnd: []byte(end)}
}

func put(key string, lease int64) *pb.PutRequest {
	return &pb.PutRequest{Key: []byte(key), Value: []byte("v"), Lease: lease}
}

// way is how a request gets to a server: overGRPC or overGateway.
type way func(m *member, method protoreflect.MethodDescriptor, token string, request proto.Message) answer

func (m *member) call(over way, method protoreflect.MethodDescriptor, by string, request proto.Message) answer {
	m.keep(request)
	a := over(m, method, m.tokens[by], request)
	m.keep(a.Message)
	return a
}

// ask has a request answered over gRPC, by the first RPC that takes its like.
func (m *member) ask(by string, request proto.Message) answer {
	return m.call((*member).overGRPC, methodOf(request), by, request)
}

// keep notes the password or the token of a message.
func (m *member) keep(message proto.Message) {
	secret := ""
	if r, ok := message.(interface{ GetPassword() string }); ok {
		secret = r.GetPassword()
	} else if r, ok := message.(*pb.AuthenticateResponse); ok {
		secret = r.GetToken()
	}
	if secret != "" && !slices.Contains(m.secrets, secret) {
		m.secrets = append(m.secrets, secret)
	}
}

// login gets every user a new token.
func (m *member) login() error {
	for _, user := range users {
		a := m.ask(user, &pb.AuthenticateRequest{Name: user, Password: passwordOf(user)})
		if a.Message == nil {
			return fmt.Errorf("%s does not let %s in: %s", m.Name, user, a.Refusal)
		}
		m.tokens[user] = a.Message.(*pb.AuthenticateResponse).Token
	}
	return nil
}

func (p pair) login(t testing.TB) {
	t.Helper()
	for _, m := range p {
		if err := m.login(); err != nil {
			t.Fatal(err)
		}
	}
}

// must has both do something that has to succeed.
func (p pair) must(t testing.TB, by string, requests ...proto.Message) {
	t.Helper()
	for _, request := range requests {
		for _, m := range p {
			if a := m.ask(by, request); !a.permitted() {
				t.Fatalf("%s refuses %T {%v} by %s: %s", m.Name, request, request, by, a.Refusal)
			}
		}
	}
}

// ask puts a request to both and fails the test if they differ. It returns the answer of kvorum.
func (p pair) ask(t testing.TB, by string, request proto.Message) answer {
	t.Helper()
	return p.compare(t, fmt.Sprintf("%T {%v} by %s", request, request, by),
		func(m *member) answer { return m.ask(by, request) })
}

// compare has both do something at the same time, as mostly they wait for disks.
func (p pair) compare(t testing.TB, what string, do func(*member) answer) answer {
	t.Helper()
	var answers [2]answer
	var both sync.WaitGroup
	for i, m := range p {
		both.Go(func() { answers[i] = do(m) })
	}
	both.Wait()
	if isMeant(answers[0], answers[1]) {
		return answers[1]
	}
	if diff := cmp.Diff(answers[0], answers[1], answersAlike...); diff != "" {
		t.Errorf("%s is not answered alike (- reference, + kvorum):\n%s", what, diff)
	}
	return answers[1]
}

// isMeant says whether two answers differ for one of these reasons: where the original ends a stream without a
// word, kvorum says why; and one who may not make a call at all is told so, whatever is wrong with the request.
func isMeant(want, got answer) bool {
	if want == (answer{}) {
		return got.Message == nil
	}
	aboutTheUser := func(a answer) bool {
		return strings.Contains(a.Refusal, "user name is empty") || strings.Contains(a.Refusal, "invalid auth token") ||
			strings.Contains(a.Refusal, "permission denied")
	}
	return want.Refusal != "" && !aboutTheUser(want) && aboutTheUser(got)
}

// Answers may differ in what depends on the moment, on chance or on the storage engine.
var answersAlike = cmp.Options{
	protocmp.Transform(),
	protocmp.IgnoreFields(&pb.ResponseHeader{}, "raft_term"),
	protocmp.IgnoreFields(&pb.AuthenticateResponse{}, "token"),
	protocmp.IgnoreFields(&pb.Member{}, "ID"),
	protocmp.IgnoreFields(&pb.LeaseTimeToLiveResponse{}, "TTL"),
	protocmp.IgnoreFields(&pb.HashResponse{}, "hash"), // covers the users, whose passwords have random salts
	protocmp.IgnoreFields(&pb.SnapshotResponse{}, "remaining_bytes", "blob"),
	protocmp.IgnoreFields(&pb.StatusResponse{}, "raftIndex", "raftAppliedIndex", "raftTerm", "dbSize", "dbSizeInUse",
		"storageVersion"),
	protocmp.SortRepeated(func(a, b *pb.LeaseStatus) bool { return a.ID < b.ID }),
}

// expectSecrecy searches the log of kvorum for all passwords and tokens so far, and for hashes, which the
// original logs.
func (p pair) expectSecrecy(t testing.TB) {
	t.Helper()
	m := p[1]
	if m.LoggedPart(`"level":"debug"`) == 0 {
		t.Errorf("%s logs nothing at debug level: there is nothing to search", m.Name)
	}
	secrets := m.secrets
	if !peers.OriginalUnderTest(t) {
		secrets = append(secrets, "$2a$", "JDJhJ")
	}
	for _, secret := range secrets {
		if n := m.LoggedPart(secret); n != 0 {
			t.Errorf("%s logs %q, %d times", m.Name, secret, n)
		}
	}
}

// expectNoSecret looks at what a refusal tells.
func (m *member) expectNoSecret(t testing.TB, a answer) {
	t.Helper()
	for _, secret := range m.secrets {
		if strings.Contains(a.Refusal, secret) {
			t.Errorf("%s tells %q", m.Name, a.Refusal)
		}
	}
}

func TestMain(m *testing.M) { peers.RunTests(m.Run) }
