package route

import (
	"context"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kvorum/tests/compat/peers"
)

// WithCppClient returns the route with the C++ client as its front. Each channel argument has the
// form "grpc.keepalive_time_ms=2000".
func (r Route) WithCppClient(channelArguments ...string) Route {
	r.front = cppRelay(channelArguments...)
	return r
}

// cppRelay returns a front that repeats each RPC with gRPC's C++ client (relay/grpc_relay.cc).
func cppRelay(channelArguments ...string) front {
	return func(t testing.TB, upstream Endpoint) Endpoint {
		t.Helper()
		program, caFile := peers.Helper(t, "grpc_relay"), ""
		if upstream.TLS != nil {
			caFile = certificateFile(t)
		}
		e := upstream
		e.Addr, e.TLS = peers.FreeAddr(t), nil
		e.dialOptions = []grpc.DialOption{grpc.WithUnaryInterceptor(compressInRelay)}
		serve(t, e.Addr, program, append([]string{e.Addr, upstream.Addr, caFile}, channelArguments...)...)
		return e
	}
}

// compressInRelay makes the C++ client compress the requests that the caller wants compressed.
func compressInRelay(ctx context.Context, method string, request, response any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	isCompressor := func(option grpc.CallOption) bool {
		_, ok := option.(grpc.CompressorCallOption)
		return ok
	}
	if slices.ContainsFunc(options, isCompressor) {
		ctx = metadata.AppendToOutgoingContext(ctx, "relay-gzip", "1")
	}
	return invoke(ctx, method, request, response, conn, options...)
}
