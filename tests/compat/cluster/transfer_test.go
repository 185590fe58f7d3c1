package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"kvorum/tests/compat/peers"
)

// The third member is etcd in the mixed cluster, and finally stops while it leads.
func TestTransfersFailNoRead(t *testing.T) {
	for name, third := range map[string]peers.Program{"Kvorum": ourProgram, "BesideEtcd": etcd} {
		t.Run(name, func(t *testing.T) {
			// The long timeout prevents unplanned elections on a busy host.
			c := peers.StartCluster(t, programs{ourProgram, ourProgram, third}, "--election-timeout=3000")
			members := peers.Seats(t, c.Members...)
			lease, err := members[0].Conn.Grant(peers.WithTimeout(t), 600)
			if err != nil {
				t.Fatal(err)
			}
			var readers sync.WaitGroup
			defer readers.Wait()
			ctx, stop := context.WithCancel(clientv3.WithRequireLeader(t.Context()))
			defer stop()
			for _, m := range members[:2] {
				for _, request := range requestsWithoutRetries(m.Conn.ActiveConnection(), int64(lease.ID)) {
					readers.Go(func() {
						err := request(ctx)
						for err == nil {
							err = request(ctx)
						}
						if ctx.Err() == nil {
							t.Errorf("%s: %v", m.Name, err)
						}
					})
				}
			}
			for i := range 3 * len(members) {
				makeLeader(t, members, members[i%len(members)])
			}
			members[2].Stop()
			peers.LeaderAmong(t, members[:2])
		})
	}
}

// requestsWithoutRetries returns a linearizable read, a TimeToLive, and a keepalive on a new stream.
func requestsWithoutRetries(conn *grpc.ClientConn, lease int64) []func(context.Context) error {
	alive := func(ttl int64, err error) error {
		if err == nil && ttl <= 0 {
			return fmt.Errorf("the lease has TTL %d", ttl)
		}
		return err
	}
	return []func(context.Context) error{
		func(ctx context.Context) error {
			_, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("a")})
			return err
		},
		func(ctx context.Context) error {
			response, err := pb.NewLeaseClient(conn).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease})
			return alive(response.GetTTL(), err)
		},
		func(ctx context.Context) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			stream, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
			if err != nil {
				return err
			}
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv returns the stream's error.
			response, err := stream.Recv()
			return alive(response.GetTTL(), err)
		},
	}
}
