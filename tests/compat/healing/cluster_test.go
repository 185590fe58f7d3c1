// Package healing tests --auto-join, --auto-maintenance and --leader-priority with real processes.
// The tests act as operators do: they start and kill members, wipe and damage their directories, and
// observe them through the client API, the server log and the metrics.
package healing

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

const (
	// All delays of --auto-join are multiples of the election timeout.
	electionTimeout = 500 * time.Millisecond
	// silence is how long a member must be silent before it may be replaced.
	silence = 10 * electionTimeout
	// The tests mostly wait for those delays, so more of them run at once than there are CPUs.
	parallelTests = "8"

	pollInterval = 50 * time.Millisecond
	rpcTimeout   = 2 * time.Second
)

func TestMain(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", parallelTests); err != nil {
		panic(err)
	}
	setS3Variables()
	code := netns.Run(m)
	removeAuthorities()
	os.Exit(code)
}

// member is a server with a connection that is reestablished quickly after a restart.
type member struct {
	*peers.Server
	pb.KVClient
	pb.LeaseClient
	pb.ClusterClient
	pb.MaintenanceClient
	pb.AuthClient
	t *testing.T
}

// cluster holds every member that a test has created, whether or not it is running.
type cluster struct {
	members []*member
	servers *peers.Cluster
	t       *testing.T
}

func plainSite(int) peers.Site { return peers.Site{} }

func kvorums(count int) []peers.Program {
	return slices.Repeat([]peers.Program{peers.KvorumProgram}, count)
}

// newClusterAt creates members that list each other in --initial-cluster, and starts none of them.
func newClusterAt(
	t *testing.T, site func(int) peers.Site, programs []peers.Program, flags ...string,
) *cluster {
	t.Helper()
	peers.Tool(t, "etcdctl") // The first call builds the tools, which must not delay a timed step.
	timing := []string{
		fmt.Sprintf("--election-timeout=%d", electionTimeout.Milliseconds()),
		fmt.Sprintf("--heartbeat-interval=%d", electionTimeout.Milliseconds()/10),
	}
	c := &cluster{servers: peers.NewClusterAt(t, site, programs, slices.Concat(timing, flags)...), t: t}
	for _, server := range c.servers.Members {
		c.connect(server)
	}
	return c
}

// newCluster creates members with --auto-join, and starts none of them.
func newCluster(t *testing.T, size int, flags ...string) *cluster {
	t.Helper()
	return newClusterAt(t, plainSite, kvorums(size), append(flags, "--auto-join")...)
}

// start launches all members and waits until they are voters.
func (c *cluster) start() *cluster {
	c.t.Helper()
	launch(c.members...)
	awaitVoters(c.t, c.members...)
	return c
}

// newMember creates a member whose list names itself and all earlier members.
func (c *cluster) newMember(flags ...string) *member {
	c.t.Helper()
	m := c.connect(c.servers.NewMember(peers.KvorumProgram, c.servers.Members...))
	// With --auto-join, this default must not lead to a new cluster.
	m.AddFlags("--initial-cluster-state=new")
	m.AddFlags(flags...)
	return m
}

func (c *cluster) connect(server *peers.Server) *member {
	c.t.Helper()
	transport := insecure.NewCredentials()
	if config := server.ClientTLS(); config != nil {
		transport = credentials.NewTLS(config)
	}
	conn, err := grpc.NewClient(server.Addr, grpc.WithTransportCredentials(transport),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 2 * pollInterval, Multiplier: 1, MaxDelay: time.Second},
			MinConnectTimeout: rpcTimeout,
		}))
	peers.Must(c.t, err)
	m := &member{
		server, pb.NewKVClient(conn), pb.NewLeaseClient(conn), pb.NewClusterClient(conn),
		pb.NewMaintenanceClient(conn), pb.NewAuthClient(conn), c.t,
	}
	c.t.Cleanup(func() {
		conn.Close()
		if c.t.Failed() {
			c.t.Logf("last auto-join message of %s: %.600s", m.Name, m.LastLine(`"msg":"auto-join`))
		}
	})
	c.members = append(c.members, m)
	return m
}

// leader waits until one of the members is the leader, and returns it and the others.
func (c *cluster) leader() (leader *member, followers []*member) {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		for _, m := range c.members {
			if s, err := m.status(); err == nil && s.Leader == s.Header.MemberId {
				leader = m
				return ""
			}
		}
		return "there is no leader"
	})
	return leader, slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m == leader })
}

func launch(members ...*member) {
	for _, m := range members {
		m.Launch()
	}
}

func initialCluster(members ...*member) string {
	var list []string
	for _, m := range members {
		list = append(list, m.Name+"="+m.PeerURL)
	}
	return "--initial-cluster=" + strings.Join(list, ",")
}

// once sends an RPC with a short timeout.
func once[Request, Response any](
	rpc func(context.Context, Request, ...grpc.CallOption) (Response, error), request Request,
) (Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), rpcTimeout)
	defer cancel()
	return rpc(ctx, request)
}

// retry sends an idempotent RPC until it succeeds.
func retry[Request, Response any](
	t *testing.T, rpc func(context.Context, Request, ...grpc.CallOption) (Response, error),
	request Request,
) (response Response) {
	t.Helper()
	peers.Eventually(t, func() string {
		var err error
		if response, err = once(rpc, request); err != nil {
			return fmt.Sprintf("%T: %v", request, err)
		}
		return ""
	})
	return response
}

// change sends an RPC that is not idempotent until it succeeds. An error that contains `done` means
// that an earlier attempt has taken effect.
func change[Request, Response any](
	t *testing.T, rpc func(context.Context, Request, ...grpc.CallOption) (Response, error),
	request Request, done string,
) {
	t.Helper()
	peers.Eventually(t, func() string {
		if _, err := once(rpc, request); err != nil && !strings.Contains(err.Error(), done) {
			return fmt.Sprintf("%T: %v", request, err)
		}
		return ""
	})
}

// consistently fails the test if `violation` returns a text at any time within the duration.
func consistently(t *testing.T, duration time.Duration, violation func() string) {
	t.Helper()
	tick := time.NewTicker(4 * pollInterval)
	defer tick.Stop()
	for end := time.Now().Add(duration); ; <-tick.C {
		last := time.Now().After(end)
		if why := violation(); why != "" {
			t.Fatal(why)
		}
		if last {
			return
		}
	}
}

func (m *member) status() (*pb.StatusResponse, error) { return once(m.Status, &pb.StatusRequest{}) }

func (m *member) header() *pb.ResponseHeader {
	m.t.Helper()
	return retry(m.t, m.Status, &pb.StatusRequest{}).Header
}

func (m *member) id() uint64 {
	m.t.Helper()
	return m.header().MemberId
}

func (m *member) put(key, value string) {
	m.t.Helper()
	retry(m.t, m.Put, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
}

// expectValue reads the member's own copy, which needs no quorum.
func (m *member) expectValue(key, value string) {
	m.t.Helper()
	kvs := retry(m.t, m.Range, &pb.RangeRequest{Key: []byte(key), Serializable: true}).Kvs
	if len(kvs) != 1 || string(kvs[0].Value) != value {
		m.t.Fatalf("%s has %.100v for key %q; want %.100q", m.Name, kvs, key, value)
	}
}

// membership returns the member's own view of the cluster, which needs no quorum.
func (m *member) membership() []*pb.Member {
	m.t.Helper()
	return retry(m.t, m.MemberList, &pb.MemberListRequest{}).Members
}

// entryOf returns the entry with the peer URL of `other` in this member's view, or nil.
func (m *member) entryOf(other *member) *pb.Member {
	m.t.Helper()
	for _, entry := range m.membership() {
		if slices.Contains(entry.PeerURLs, other.PeerURL) {
			return entry
		}
	}
	return nil
}

// membershipChange returns a check for consistently that reports any change from now on.
func (m *member) membershipChange() func() string {
	m.t.Helper()
	describe := func() (text string) {
		for _, entry := range m.membership() {
			text += fmt.Sprintf("[%x %v learner=%t]", entry.ID, entry.PeerURLs, entry.IsLearner)
		}
		return text
	}
	before := describe()
	return func() string {
		if now := describe(); now != before {
			return fmt.Sprintf("the membership at %s changed from %s to %s", m.Name, before, now)
		}
		return ""
	}
}

// awaitVoters waits until these members serve and agree that they are the cluster's only members,
// and all voters.
func awaitVoters(t *testing.T, members ...*member) {
	t.Helper()
	peers.Eventually(t, func() string {
		var ids []uint64
		for _, m := range members {
			s, err := m.status()
			if err != nil {
				return fmt.Sprintf("status of %s: %v", m.Name, err)
			}
			ids = append(ids, s.Header.MemberId)
		}
		for _, m := range members {
			list, err := once(m.MemberList, &pb.MemberListRequest{Linearizable: true})
			if err != nil {
				return fmt.Sprintf("member list at %s: %v", m.Name, err)
			}
			if len(list.Members) != len(ids) || slices.ContainsFunc(list.Members, func(e *pb.Member) bool {
				return e.IsLearner || e.Name == "" || !slices.Contains(ids, e.ID)
			}) {
				return fmt.Sprintf("%s lists %v; want the voters %d", m.Name, list.Members, ids)
			}
		}
		return ""
	})
}

// awaitLog waits until the member has logged the message more than `seen` times.
func (m *member) awaitLog(message string, seen int) {
	m.t.Helper()
	peers.Eventually(m.t, func() string {
		if m.Logged(message) <= seen {
			return fmt.Sprintf("%s has not logged %q", m.Name, message)
		}
		return ""
	})
}

// logged returns how often the member has logged any of the messages.
func (m *member) logged(messages ...string) (count int) {
	for _, message := range messages {
		count += m.Logged(message)
	}
	return count
}

// killAt kills the member as soon as it has logged the messages more than `seen` times in all.
func (m *member) killAt(seen int, messages ...string) {
	m.t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(peers.WaitTimeout); m.logged(messages...) <= seen; <-tick.C {
		if time.Now().After(deadline) {
			m.t.Fatalf("%s has not logged any of %q", m.Name, messages)
		}
	}
	m.Kill()
}

// awaitWaiting waits until the last reason that the member has logged for waiting is one of these,
// and returns the fields of that log entry.
func (m *member) awaitWaiting(reasons ...string) (entry map[string]any) {
	m.t.Helper()
	peers.Eventually(m.t, func() string {
		entry = nil
		err := json.Unmarshal([]byte("{"+m.LastLine(`"msg":"auto-join is waiting"`)), &entry)
		if err != nil || !slices.Contains(reasons, fmt.Sprint(entry["reason"])) {
			return fmt.Sprintf("%s is not waiting for one of %v: %v", m.Name, reasons, entry)
		}
		return ""
	})
	return entry
}

// serving returns a check for consistently that reports a member that serves clients.
func serving(members ...*member) func() string {
	return func() string {
		for _, m := range members {
			if s, err := m.status(); err == nil {
				return fmt.Sprintf("%s serves clients: %v", m.Name, s)
			}
		}
		return ""
	}
}

// anyOf combines checks for consistently.
func anyOf(checks ...func() string) func() string {
	return func() string {
		for _, check := range checks {
			if why := check(); why != "" {
				return why
			}
		}
		return ""
	}
}

// get returns the status code and the body of an HTTP response from the client port.
func (m *member) get(path string) (code int, body string) {
	m.t.Helper()
	client := http.Client{
		Timeout:   rpcTimeout,
		Transport: &http.Transport{TLSClientConfig: m.ClientTLS(), DisableKeepAlives: true},
	}
	peers.Eventually(m.t, func() string {
		response, err := client.Get(m.URL() + path)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if err != nil {
			return err.Error()
		}
		code, body = response.StatusCode, string(text)
		return ""
	})
	return code, body
}

// metric returns the value of a series, which is given with its labels in alphabetical order.
func (m *member) metric(series string) float64 {
	m.t.Helper()
	_, text := m.get("/metrics")
	value, found := peers.MustValue(peers.ParseMetrics(text))(m.t)[series]
	if !found {
		m.t.Fatalf("%s does not export %s", m.Name, series)
	}
	return value
}

func (m *member) raise(alarm pb.AlarmType, id uint64) {
	m.t.Helper()
	retry(m.t, m.Alarm, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: alarm})
}

func (m *member) hasAlarm(alarm pb.AlarmType) bool {
	m.t.Helper()
	return len(retry(m.t, m.Alarm, &pb.AlarmRequest{Action: pb.AlarmRequest_GET, Alarm: alarm}).Alarms) > 0
}

// enableAuth enables authentication. The tests then authenticate by the client certificate "root".
func (m *member) enableAuth() {
	m.t.Helper()
	const exists = "already exists"
	change(m.t, m.UserAdd, &pb.AuthUserAddRequest{Name: "root", Options: &authpb.UserAddOptions{NoPassword: true}}, exists)
	change(m.t, m.RoleAdd, &pb.AuthRoleAddRequest{Name: "root"}, exists)
	retry(m.t, m.UserGrantRole, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	retry(m.t, m.AuthEnable, &pb.AuthEnableRequest{})
}
