package isolation

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/route"
)

// method names an RPC in both protocols.
type method struct{ grpc, json string }

var (
	putMethod       = method{pb.KV_Put_FullMethodName, "/v3/kv/put"}
	rangeMethod     = method{pb.KV_Range_FullMethodName, "/v3/kv/range"}
	grantMethod     = method{pb.Lease_LeaseGrant_FullMethodName, "/v3/lease/grant"}
	keepAliveMethod = method{pb.Lease_LeaseKeepAlive_FullMethodName, "/v3/lease/keepalive"}
	watchMethod     = method{pb.Watch_Watch_FullMethodName, "/v3/watch"}
)

// protocol is one client's access to the server, over gRPC or JSON. It never retries.
type protocol interface {
	call(ctx context.Context, m method, request, response proto.Message) error
	// stream sends one request on a new stream, which lasts until the context is cancelled.
	stream(ctx context.Context, m method, request proto.Message) (receiver, error)
	// live and ready are the liveness and readiness probes.
	live(ctx context.Context) error
	ready(ctx context.Context) error
}

// A receiver reads the next response of a stream.
type receiver func(response proto.Message) error

type grpcProtocol struct{ conn *grpc.ClientConn }

func (p grpcProtocol) call(ctx context.Context, m method, request, response proto.Message) error {
	return p.conn.Invoke(ctx, m.grpc, request, response)
}

func (p grpcProtocol) stream(ctx context.Context, m method, request proto.Message) (receiver, error) {
	stream, err := p.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, m.grpc)
	if err != nil {
		return nil, err
	}
	return func(response proto.Message) error { return stream.RecvMsg(response) }, stream.SendMsg(request)
}

func (p grpcProtocol) live(ctx context.Context) error {
	response, err := grpc_health_v1.NewHealthClient(p.conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	if err == nil && response.Status != grpc_health_v1.HealthCheckResponse_SERVING {
		return fmt.Errorf("the health service reports %v", response.Status)
	}
	return err
}

func (p grpcProtocol) ready(ctx context.Context) error {
	response, err := pb.NewMaintenanceClient(p.conn).Status(ctx, &pb.StatusRequest{})
	if err == nil && len(response.Errors) > 0 {
		return fmt.Errorf("Status reports %q", response.Errors)
	}
	return err
}

type jsonProtocol struct {
	client *http.Client
	url    string
}

func newJSON(t *testing.T, e route.Endpoint) jsonProtocol { return jsonProtocol{e.HTTP1(t), e.URL()} }

// open returns the body of a successful response. A nil request makes it a GET.
func (p jsonProtocol) open(ctx context.Context, path string, request proto.Message) (io.ReadCloser, error) {
	verb, body := "GET", []byte(nil)
	if request != nil {
		var err error
		if body, err = protojson.Marshal(request); err != nil {
			return nil, err
		}
		verb = "POST"
	}
	httpRequest, err := http.NewRequestWithContext(ctx, verb, p.url+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := p.client.Do(httpRequest)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s: %s: %s", path, response.Status, text)
	}
	return response.Body, nil
}

func (p jsonProtocol) fetch(ctx context.Context, path string, request proto.Message) ([]byte, error) {
	body, err := p.open(ctx, path, request)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func (p jsonProtocol) call(ctx context.Context, m method, request, response proto.Message) error {
	text, err := p.fetch(ctx, m.json, request)
	if err != nil {
		return err
	}
	return protojson.Unmarshal(text, response)
}

func (p jsonProtocol) stream(ctx context.Context, m method, request proto.Message) (receiver, error) {
	body, err := p.open(ctx, m.json, request)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(body)
	return func(response proto.Message) error {
		var line struct{ Result, Error json.RawMessage }
		if err := decoder.Decode(&line); err != nil {
			return err
		}
		if line.Error != nil {
			return fmt.Errorf("%s: %s", m.json, line.Error)
		}
		return protojson.Unmarshal(line.Result, response)
	}, nil
}

func (p jsonProtocol) live(ctx context.Context) error {
	_, err := p.fetch(ctx, "/livez", nil)
	return err
}

func (p jsonProtocol) ready(ctx context.Context) error {
	for _, path := range []string{"/readyz", "/health"} {
		if _, err := p.fetch(ctx, path, nil); err != nil {
			return err
		}
	}
	return nil
}
