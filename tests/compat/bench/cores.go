package main

// The "cores" workloads measure kvorum's serial fraction: the share of its CPU time that the busiest
// thread uses when the server is configured for many cores. The host does not need that many cores.

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	coresKeyword = "cores"
	manyCores    = 16
	burstWriters = 20
	// defaultCoresSuffix ends the name of a workload's baseline, which runs without GOMAXPROCS.
	defaultCoresSuffix = "-default"
)

// coresReads are the workloads whose CPU time per operation is compared with a baseline.
var coresReads = []Workload{
	{Name: "cores-get", Run: manyClientsGet("l")},
	{Name: "cores-tls-get", Run: manyClientsGet("l"), tls: true},
	{Name: "cores-pages", Run: concurrentPages},
	{Name: "cores-json-get", Run: withTarget(jsonGets)},
	{Name: "cores-keepalive", Run: manyClients("lease-keepalive")},
	{Name: "cores-handshake", Run: handshakes, tls: true},
}

// coresSessions runs each workload on a new server with GOMAXPROCS, and each read workload before
// that on a new server with the default settings.
func coresSessions() []Session {
	var sessions []Session
	for i, workload := range slices.Concat(coresReads, []Workload{
		{Name: "cores-watch", Run: watchFanOut(1)},
		{Name: "cores-burst-watch", Run: watchFanOut(burstWriters)},
		{Name: "cores-put", Run: manyClients("put", puts...)},
	}) {
		workload.own, workload.keyword = true, coresKeyword
		if i < len(coresReads) {
			baseline := workload
			baseline.Name += defaultCoresSuffix
			sessions = append(sessions, Session{baseline})
		}
		workload.configure = func(s *Server) { s.maxProcs = manyCores }
		sessions = append(sessions, Session{workload})
	}
	return sessions
}

// concurrentPages lists the objects in pages on all connections at once. An operation is one page.
func concurrentPages(ctx context.Context, b *Bed) (Sample, error) {
	bed := *b
	bed.Sizes.Keys, bed.Sizes.ValueBytes = b.Sizes.part(objects), objectBytes
	if err := fill(ctx, &bed); err != nil {
		return nil, err
	}
	var count atomic.Int64
	sample, err := withUsage(b.Cluster, 1, func() (Sample, error) {
		begin := time.Now()
		err := forEach(ctx, b, b.Sizes.Conns, b.Sizes.Conns, func(*clientv3.Client, int) error {
			client, err := b.Server.Connect(ctx)
			if err != nil {
				return err
			}
			defer client.Close()
			finished := make(chan error, 1)
			finished <- nil
			took, err := readPages(ctx, b, client, finished)
			count.Add(int64(len(took)))
			return err
		})
		return Sample{OpsPerSecond: float64(count.Load()) / time.Since(begin).Seconds()}, err
	})
	if err == nil {
		sample[CPUPerOp] /= float64(count.Load())
	}
	return sample, err
}

// jsonGets reads one key through the JSON gateway, on persistent HTTP/1.1 connections.
func jsonGets(ctx context.Context, b *Bed) (Sample, error) {
	url := b.Server.secure.scheme() + b.Server.Addr() + "/v3/kv/range"
	key := fmt.Sprintf(`"key":%q`, base64.StdEncoding.EncodeToString([]byte(readTarget)))
	each := b.Sizes.ManyClients / 2 / b.Sizes.Conns
	return withThroughput(b, each*b.Sizes.Conns, func() error {
		return forEach(ctx, b, b.Sizes.Conns, b.Sizes.Conns, func(*clientv3.Client, int) error {
			client := &http.Client{Transport: &http.Transport{}}
			defer client.CloseIdleConnections()
			for range each {
				if err := expectHTTP(ctx, client, http.MethodPost, url, "{"+key+"}", `"kvs"`); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// expectHTTP sends a request, and returns an error unless the response has status 200 and its body
// contains want.
func expectHTTP(ctx context.Context, client *http.Client, method, url, body, want string) error {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if err == nil && (response.StatusCode != http.StatusOK || !bytes.Contains(got, []byte(want))) {
		err = fmt.Errorf("%s %s: unexpected response: %s: %s", method, url, response.Status, got)
	}
	return err
}

// handshakes opens mTLS connections concurrently, and closes each after its first response.
func handshakes(ctx context.Context, b *Bed) (Sample, error) {
	total := b.Sizes.ManyClients / 40
	return withThroughput(b, total, func() error {
		return forEach(ctx, b, total, b.Sizes.Conns, func(*clientv3.Client, int) error {
			conn, err := connectAndGet(ctx, b.Server.Addr(), b.Server.secure.clientConfig())
			if err != nil {
				return err
			}
			return conn.Close()
		})
	})
}

// watchFanOut delivers each put to 1,000 connections with one watch each. An operation is one event.
// With several writers, events share socket writes, so the serial work weighs more.
func watchFanOut(writers int) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		const connections = 1000
		bed := *b
		bed.Sizes.ManyClients *= 4 // The usual number of events would need only 50 puts.
		if writers > 1 {
			bed.Sizes.ManyClients *= 4
		}
		return watchersOnConnections(connections, writers, connections, 1, 1, false)(ctx, &bed)
	}
}

// withThroughput measures the rate and the cost of run, which performs the given number of operations.
func withThroughput(b *Bed, operations int, run func() error) (Sample, error) {
	return withUsage(b.Cluster, operations, func() (Sample, error) {
		begin := time.Now()
		err := run()
		return Sample{OpsPerSecond: float64(operations) / time.Since(begin).Seconds()}, err
	})
}
