package main

import (
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// memberClients are connections to single members, in their order, without clientv3's own tries and
// waits between tries, and redialed almost at once.
type memberClients []*grpc.ClientConn

func connectAll(cluster Cluster) (memberClients, error) {
	return connectAllEvery(cluster, 2*time.Millisecond)
}

// connectAllEvery is like connectAll, with a given pause between two attempts to connect.
func connectAllEvery(cluster Cluster, redial time.Duration) (memberClients, error) {
	var clients memberClients
	for _, member := range cluster {
		transport := insecure.NewCredentials()
		if member.secure != nil {
			transport = credentials.NewTLS(member.secure.clientConfig())
		}
		conn, err := grpc.NewClient("passthrough:///"+member.Addr(),
			grpc.WithTransportCredentials(transport),
			grpc.WithConnectParams(grpc.ConnectParams{
				Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
				MinConnectTimeout: time.Second,
			}))
		if err != nil {
			return nil, errors.Join(err, clients.Close())
		}
		clients = append(clients, conn)
	}
	return clients, nil
}

func (m memberClients) Close() error {
	var failures []error
	for _, conn := range m {
		failures = append(failures, conn.Close())
	}
	return errors.Join(failures...)
}
