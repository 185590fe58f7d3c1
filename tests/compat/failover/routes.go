package failover

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

// A method has a path for gRPC, and one under /v3/ for the JSON gateway.
type method struct{ grpc, gateway string }

func (m method) name() string { return path.Base(m.grpc) }

var (
	get             = method{"/etcdserverpb.KV/Range", "kv/range"}
	put             = method{"/etcdserverpb.KV/Put", "kv/put"}
	deleteRange     = method{"/etcdserverpb.KV/DeleteRange", "kv/deleterange"}
	txn             = method{"/etcdserverpb.KV/Txn", "kv/txn"}
	compaction      = method{"/etcdserverpb.KV/Compact", "kv/compaction"}
	leaseGrant      = method{"/etcdserverpb.Lease/LeaseGrant", "lease/grant"}
	leaseRevoke     = method{"/etcdserverpb.Lease/LeaseRevoke", "lease/revoke"}
	leaseKeepAlive  = method{"/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive"}
	leaseTimeToLive = method{"/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive"}
	lockMethod      = method{"/v3lockpb.Lock/Lock", "lock/lock"}
	unlock          = method{"/v3lockpb.Lock/Unlock", "lock/unlock"}
	campaign        = method{"/v3electionpb.Election/Campaign", "election/campaign"}
	proclaim        = method{"/v3electionpb.Election/Proclaim", "election/proclaim"}
	resign          = method{"/v3electionpb.Election/Resign", "election/resign"}
	roleAdd         = method{"/etcdserverpb.Auth/RoleAdd", "auth/role/add"}
	roleGrant       = method{"/etcdserverpb.Auth/RoleGrantPermission", "auth/role/grant"}
	roleRevoke      = method{"/etcdserverpb.Auth/RoleRevokePermission", "auth/role/revoke"}
	roleDelete      = method{"/etcdserverpb.Auth/RoleDelete", "auth/role/delete"}
	userAdd         = method{"/etcdserverpb.Auth/UserAdd", "auth/user/add"}
	userGrant       = method{"/etcdserverpb.Auth/UserGrantRole", "auth/user/grant"}
	userRevoke      = method{"/etcdserverpb.Auth/UserRevokeRole", "auth/user/revoke"}
	userPassword    = method{"/etcdserverpb.Auth/UserChangePassword", "auth/user/changepw"}
	userDelete      = method{"/etcdserverpb.Auth/UserDelete", "auth/user/delete"}
	authenticate    = method{"/etcdserverpb.Auth/Authenticate", "auth/authenticate"}
	authEnable      = method{"/etcdserverpb.Auth/AuthEnable", "auth/enable"}
	authDisable     = method{"/etcdserverpb.Auth/AuthDisable", "auth/disable"}
	alarm           = method{"/etcdserverpb.Maintenance/Alarm", "maintenance/alarm"}
)

// An invoker sends one request. It discards the response if `response` is nil.
type invoker func(ctx context.Context, m method, request, response proto.Message) error

// A route is one kind of client at one server.
type route struct {
	name   string
	plots  []plot
	invoke invoker
}

func newClient(setup Setup, member string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{member}, Username: setup.User, Password: setup.Password,
		DialTimeout: requestTimeout, Logger: zap.NewNop()})
}

// connect returns the routes, and a function that closes them, also after an error.
func connect(ctx context.Context, setup Setup) (routes []*route, closeAll func(), err error) {
	var clients []*clientv3.Client
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}
	closeAll = func() {
		web.CloseIdleConnections()
		for _, client := range clients {
			client.Close()
		}
	}
	plots := etcdPlots(setup)
	for _, member := range setup.Survivors {
		client, err := newClient(setup, member)
		if err != nil {
			return nil, closeAll, err
		}
		clients = append(clients, client)
		g := gateway{client: web, url: "http://" + member}
		if setup.User != "" {
			login, err := client.Authenticate(ctx, setup.User, setup.Password)
			if err != nil {
				return nil, closeAll, err
			}
			g.token = login.Token
		}
		overGRPC := invokerOf(client)
		requiringLeader := func(ctx context.Context, m method, request, response proto.Message) error {
			return overGRPC(clientv3.WithRequireLeader(ctx), m, request, response)
		}
		routes = append(routes,
			&route{"clientv3 at " + member, plots, overGRPC},
			&route{"clientv3 with WithRequireLeader at " + member, plots, requiringLeader},
			&route{"the gateway at " + member, plots, g.invoke})
	}
	if setup.APIServer != nil {
		routes = append(routes, &route{name: "kube-apiserver", plots: []plot{setup.APIServer.editConfigMap}})
	}
	return routes, closeAll, nil
}

// invokerOf uses the client's connection and interceptors. They treat every request as a write, so that a repeated
// read or lease request cannot hide a failure.
func invokerOf(client *clientv3.Client) invoker {
	return func(ctx context.Context, m method, request, response proto.Message) error {
		if response == nil {
			response = &emptypb.Empty{}
		}
		return client.ActiveConnection().Invoke(ctx, m.grpc, request, response)
	}
}

type gateway struct {
	client *http.Client
	url    string
	token  string // It is empty without authentication.
}

func (g gateway) invoke(ctx context.Context, m method, request, response proto.Message) error {
	body, err := protojson.Marshal(request)
	if err != nil {
		return err
	}
	header := http.Header{}
	if g.token != "" {
		header.Set("Authorization", g.token)
	}
	body, err = send(ctx, g.client, http.MethodPost, g.url+"/v3/"+m.gateway, header, body)
	if err != nil || response == nil {
		return err
	}
	if m == leaseKeepAlive { // The gateway wraps each message of a stream.
		var message struct{ Result json.RawMessage }
		if json.Unmarshal(body, &message) != nil || message.Result == nil {
			return fmt.Errorf("the stream has no result: %s", body)
		}
		body = message.Result
	}
	return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(body, response)
}

// send returns the body of a successful response.
func send(ctx context.Context, client *http.Client, verb, url string, header http.Header, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, verb, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = header
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(body))
	}
	return body, err
}

// readVersions returns the versions of a member's leases, roles and users, and of a trial's keys.
func readVersions(ctx context.Context, setup Setup, member, prefix string) (map[string]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	client, err := newClient(setup, member)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	versions := map[string]int64{}
	// These reads are linearizable, so the member has caught up for the others too.
	for _, under := range []string{prefix, configMapKeys + prefix} {
		keys, err := client.Get(ctx, under, clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			return nil, err
		}
		for _, kv := range keys.Kvs {
			versions[keyObject(string(kv.Key))] = kv.Version
		}
	}
	leases, err := clientv3.RetryLeaseClient(client).LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
	if err != nil {
		return nil, err
	}
	for _, lease := range leases.Leases {
		versions[leaseObject(lease.ID)] = 1
	}
	roles, err := client.RoleList(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range roles.Roles {
		versions[roleObject(name)] = 1
	}
	users, err := client.UserList(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range users.Users {
		versions[userObject(name)] = 1
	}
	return versions, nil
}
