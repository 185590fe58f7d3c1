package compat

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

// deepTxn returns a txn with that many txns inside it. The innermost one replaces a key, so that the
// response has its greatest depth.
func deepTxn(levels int) *pb.TxnRequest {
	put := putOp("deep")
	put.GetRequestPut().PrevKv = true
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{put}}
	for range levels {
		txn = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn}}}}
	}
	return txn
}

func deepTxnJSON(t testing.TB, levels int) []gatewayRequest {
	return gatewayRequests("/v3/kv/txn", string(peers.MustValue(protojson.Marshal(deepTxn(levels)))(t)))
}

// deepTxnResult returns the encoded response or the error.
func deepTxnResult(t testing.TB, s *peers.Server, levels int) string {
	response, err := pb.NewKVClient(s.Client(t).ActiveConnection()).Txn(peers.WithTimeout(t), deepTxn(levels))
	if err != nil {
		return fmt.Sprint(status.Code(err), ": ", status.Convert(err).Message())
	}
	return fmt.Sprintf("%x", peers.MustValue(proto.Marshal(response))(t))
}

func TestNestedTxnDepth(t *testing.T) {
	for maxOps, depths := range map[string][]int{
		"128":  {0, 28, 29, 30, 31, 49, 50, 127, 128, 500, 501, 4998},
		"1000": {0, 128, 500},
	} {
		t.Run(maxOps, func(t *testing.T) {
			servers := peers.StartBoth(t, "--max-txn-ops="+maxOps)
			for _, levels := range depths {
				want, got := deepTxnResult(t, servers[0], levels), deepTxnResult(t, servers[1], levels)
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("the results at %d levels differ (-etcd +kvorum):\n%s", levels, diff)
				}
				if levels <= 500 {
					compareGateway(t, servers, deepTxnJSON(t, levels))
				}
			}
		})
	}
}

// kvorum rejects a client's txn above 500 levels, but applies the deepest one that etcd can propose.
func TestNestedTxnFromEtcdMember(t *testing.T) {
	cluster := peers.StartCluster(t, []peers.Program{peers.EtcdProgram, peers.KvorumProgram}, "--max-txn-ops=10000")
	etcd, kvorum := cluster.Members[0], cluster.Members[1]
	if got := deepTxnResult(t, kvorum, 501); got != "InvalidArgument: etcdserver: too many operations in txn request" {
		t.Errorf("gRPC returned %.200s", got)
	}
	if got := askGateway(t, kvorum, deepTxnJSON(t, 501)[0]).Body; got != `{"code":3,"message":"proto: exceeded max recursion depth"}` {
		t.Errorf("the gateway returned %.200s", got)
	}
	deepTxnResult(t, kvorum, 500)
	deepTxnResult(t, etcd, 4998)
	if got := peers.MustValue(kvorum.Client(t).Get(peers.WithTimeout(t), "deep"))(t); got.Header.Revision != 3 {
		t.Errorf("two txns led to revision %d", got.Header.Revision)
	}
	peers.ExpectSameData(t, peers.Seats(t, etcd, kvorum))
}
