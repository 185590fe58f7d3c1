package compat

import (
	"encoding/binary"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/route"
)

// lengthPrefixed adds gRPC's message prefix to a payload.
func lengthPrefixed(compressed byte, payload []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{compressed}, uint32(len(payload))), payload...)
}

func rpcBody(t *testing.T, request proto.Message) []byte {
	t.Helper()
	payload, err := proto.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	return lengthPrefixed(0, payload)
}

// sendRequest sends a message that fits into one frame, and half-closes the stream.
func (c *rawConn) sendRequest(t *testing.T, id uint32, request proto.Message) {
	t.Helper()
	if err := c.WriteData(id, true, rpcBody(t, request)); err != nil {
		t.Fatal(err)
	}
}

// streamResult describes how the server ended a stream.
type streamResult struct {
	status    string // grpc-status; empty after RST_STREAM
	message   string // grpc-message
	reset     http2.ErrCode
	dataBytes int
}

// awaitEnd reads frames until the stream ends. The test fails if the connection closes first.
func (c *rawConn) awaitEnd(t *testing.T, id uint32) streamResult {
	t.Helper()
	var result streamResult
	for {
		frame, err := c.ReadFrame()
		if err != nil {
			t.Fatalf("stream %d did not end: %v", id, err)
		}
		if goAway, ok := frame.(*http2.GoAwayFrame); ok {
			t.Fatalf("GOAWAY %v %q before stream %d ended", goAway.ErrCode, goAway.DebugData(), id)
		}
		if frame.Header().StreamID != id {
			continue
		}
		switch f := frame.(type) {
		case *http2.DataFrame:
			result.dataBytes += len(f.Data())
		case *http2.RSTStreamFrame:
			result.reset = f.ErrCode
			return result
		case *http2.MetaHeadersFrame:
			for _, field := range f.RegularFields() {
				switch field.Name {
				case "grpc-status":
					result.status = field.Value
				case "grpc-message":
					result.message = field.Value
				}
			}
			if f.StreamEnded() {
				return result
			}
		}
	}
}

// A stream beyond the limit is a stream error (RFC 9113, section 5.1.2): the others continue.
func TestConnectionSurvivesAStreamBeyondTheLimit(t *testing.T) {
	t.Parallel()
	route.Each(t, route.Direct, func(t *testing.T, r route.Route) {
		c := dialRaw(t, r.Start(t, "--max-concurrent-streams=2"))
		for _, id := range []uint32{1, 3, 5} {
			c.openStream(t, id, pb.KV_Put_FullMethodName)
		}
		if got := c.awaitEnd(t, 5); got.reset != http2.ErrCodeRefusedStream && got.reset != http2.ErrCodeProtocol {
			t.Errorf("the third stream ended with %+v", got)
		}
		for _, id := range []uint32{1, 3} {
			c.sendRequest(t, id, &pb.PutRequest{Key: []byte("k")})
			if got := c.awaitEnd(t, id); got.status != "0" {
				t.Errorf("stream %d ended with %+v", id, got)
			}
		}
	})
}

// A malformed request (RFC 9113, section 8.2) fails without being executed, and the connection
// stays usable.
func TestConnectionRejectsMalformedHeaderFields(t *testing.T) {
	t.Parallel()
	valid := rpcHeaders(pb.KV_Put_FullMethodName)
	with := func(name, value string) [][2]string { return slices.Concat(valid, [][2]string{{name, value}}) }
	malformed := map[string][][2]string{
		"uppercase name":        with("X-Upper", "v"),
		"space in a name":       with("x space", "v"),
		"newline in a value":    with("x-value", "a\nb"),
		"NUL in a value":        with("x-value", "a\x00b"),
		"connection field":      with("connection", "keep-alive"),
		"late pseudo-header":    slices.Concat(valid[1:], valid[:1]),
		"repeated :path":        slices.Concat(valid[2:3], valid),
		"unknown pseudo-header": slices.Concat([][2]string{{":unknown", "v"}}, valid),
	}
	route.Each(t, route.Direct, func(t *testing.T, r route.Route) {
		skipEtcdWithTLS(t, r, "closes the connection or does not respond")
		e := r.Start(t)
		c, id := dialRaw(t, e), uint32(1)
		put := func(key string, fields [][2]string) streamResult {
			defer func() { id += 2 }()
			c.sendHeaders(t, id, fields)
			c.sendRequest(t, id, &pb.PutRequest{Key: []byte(key)})
			return c.awaitEnd(t, id)
		}
		for name, fields := range malformed {
			if put(name, fields).status == "0" {
				t.Errorf("%s: the put succeeded", name)
			}
		}
		if got := put("valid", valid); got.status != "0" {
			t.Errorf("a valid put after the malformed ones ended with %+v", got)
		}
		expectOnlyKey(t, e, "valid")
	})
}
