package main

import (
	"context"
	"net"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// conflictingKV lets the first transaction time out, and reports a conflict at revision 5 for the next.
type conflictingKV struct {
	pb.UnimplementedKVServer
	applied bool // The first transaction was applied in spite of its error.
	stored  *mvccpb.KeyValue
}

func (kv *conflictingKV) Txn(_ context.Context, request *pb.TxnRequest) (*pb.TxnResponse, error) {
	if kv.stored == nil {
		kv.stored = &mvccpb.KeyValue{ModRevision: 5, Value: []byte("of another writer")}
		if kv.applied {
			kv.stored.Value = request.Success[0].GetRequestPut().Value
		}
		return nil, rpctypes.ErrGRPCTimeoutDueToLeaderFail
	}
	response := &pb.TxnResponse{Header: &pb.ResponseHeader{Revision: 9}}
	for range request.Failure {
		response.Responses = append(response.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{
			ResponseRange: &pb.RangeResponse{Kvs: []*mvccpb.KeyValue{kv.stored}}}})
	}
	return response, nil
}

func TestARetriedWriteAcceptsOnlyItsOwnValue(t *testing.T) {
	for _, applied := range []bool{true, false} {
		listener, err := net.Listen("tcp4", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer()
		pb.RegisterKVServer(server, &conflictingKV{applied: applied})
		go server.Serve(listener)
		defer server.Stop()
		client, err := (&Server{port: listener.Addr().(*net.TCPAddr).Port}).Connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		written, err := newResource(encodedLeases, 1, 1).write(t.Context(), client, 0)
		if (err == nil) != applied || applied && written.revision != 5 {
			t.Errorf("applied %v: got %+v, %v", applied, written, err)
		}
	}
}
