package main

// The "reconnect" workload measures health probes and keepalives while thousands of mTLS clients
// connect at once, as they do after a failover or a network outage.

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

const (
	reconnectingClients = 5000
	connectTimeout      = 5 * time.Minute
	probeRate           = 50 // requests per second, of each kind
	probeRetryDelay     = 100 * time.Millisecond
	reconnectCommand    = "reconnect-clients"
)

func reconnectSession() Session {
	return Session{{Name: "reconnect", Run: reconnect, tls: true, configure: func(s *Server) {
		s.metricsURL = fmt.Sprintf("http://127.0.0.1:%d", s.port+2)
	}}}
}

// reconnect sends probes and keepalives open-loop until all clients have connected. An operation is
// one client's connection.
func reconnect(ctx context.Context, b *Bed) (Sample, error) {
	client, err := b.Server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	lease, err := client.Grant(ctx, int64(2*connectTimeout/time.Second))
	if err != nil {
		return nil, err
	}
	// Like the kubelet, this client opens a new connection for each probe.
	prober := &http.Client{Timeout: connectTimeout, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: b.Server.secure.clientConfig().Clone(),
	}}
	livez := func(url string) func() error {
		return func() error { return expectHTTP(ctx, prober, http.MethodGet, url+"/livez", "", "ok") }
	}
	probes := []struct {
		metric Metric
		send   func() error
	}{
		{LivezP99, livez(b.Server.metricsURL)},
		{LivezTLSP99, livez(b.Server.secure.scheme() + b.Server.Addr())},
		{KeepaliveP99, func() error { _, err := client.KeepAliveOnce(ctx, lease.ID); return err }},
	}
	for _, probe := range probes {
		if err := probe.send(); err != nil {
			return nil, err
		}
	}
	clients := b.Sizes.part(reconnectingClients)
	return withUsage(b.Cluster, clients, func() (Sample, error) {
		probing, stopProbing := context.WithCancel(ctx)
		defer stopProbing()
		var took time.Duration
		var clientsErr error
		var running sync.WaitGroup
		startClients := sync.OnceFunc(func() {
			running.Go(func() {
				defer stopProbing()
				begin := time.Now()
				files := b.Server.secure
				_, clientsErr = runChild(ctx, reconnectCommand, b.Server.Addr(), strconv.Itoa(clients),
					files.ca, files.clientCert, files.clientKey)
				took = time.Since(begin)
			})
		})
		delays, err := steadily(probing, probeRate*len(probes), math.MaxInt64, len(probes),
			func(kind int, due time.Time) error {
				if kind == len(probes)-1 { // From here on, every kind has at least one result.
					startClients()
				}
				return retryProbe(ctx, due, probes[kind].send)
			})
		running.Wait()
		sample := Sample{Took: milliseconds(took)}
		for kind, probe := range probes {
			sample[probe.metric] = p99(delays[kind])
		}
		return sample, errors.Join(clientsErr, err, ctx.Err())
	})
}

// retryProbe repeats a probe until it succeeds, so that a dropped connection counts as a slow probe.
func retryProbe(ctx context.Context, due time.Time, send func() error) error {
	for {
		err := send()
		if err == nil || time.Since(due) > connectTimeout || sleep(ctx, probeRetryDelay) != nil {
			return err
		}
	}
}

// connectClients connects all clients at once. Their connections stay open until the process exits.
func connectClients(args []string) error {
	if len(args) != 5 {
		return fmt.Errorf("expected ADDRESS COUNT CA CERT KEY, got %q", args)
	}
	addr, count, caFile, certFile, keyFile := args[0], args[1], args[2], args[3], args[4]
	clients, err := strconv.Atoi(count)
	if err != nil {
		return err
	}
	config, err := loadClientConfig(caFile, certFile, keyFile)
	if err != nil {
		return err
	}
	// By default, etcd would also compute an ML-KEM key exchange, which kvorum's OpenSSL may lack.
	config.CurvePreferences = []tls.CurveID{tls.X25519}
	results := make(chan error, clients)
	for range clients {
		go func() {
			_, err := connectAndGet(context.Background(), addr, config)
			results <- err
		}()
	}
	for range clients {
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}

// connectAndGet opens a gRPC connection with a full TLS handshake, and reads one key. In TLS 1.3, only
// a response proves that the server has accepted the client's certificate.
func connectAndGet(ctx context.Context, addr string, config *tls.Config) (*grpc.ClientConn, error) {
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(credentials.NewTLS(config)))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	request := &pb.RangeRequest{Key: []byte(readTarget)}
	if _, err := pb.NewKVClient(conn).Range(ctx, request, grpc.WaitForReady(true)); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
