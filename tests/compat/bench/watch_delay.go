package main

// This file measures how long the events of one key take to reach many watches, and whether some streams are favored.

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	fanOutKey     = "fan-out"
	fanOutStreams = 20
	fanOutWatches = 100 // on each stream
)

// watchDelay returns a workload that puts the watched key at this rate. Each stream has its own connection. StreamSpread
// is the ratio of the highest to the lowest median delay of a stream.
func watchDelay(rate int) func(context.Context, *Bed) (Sample, error) {
	return func(ctx context.Context, b *Bed) (Sample, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
		defer cancel()
		streams, watches := b.Sizes.part(fanOutStreams), b.Sizes.part(fanOutWatches)
		origin := time.Now()
		delays, failures := make([][]time.Duration, streams), make([]error, streams)
		var reading sync.WaitGroup
		for i := range streams {
			client, err := b.Server.Connect(ctx)
			if err != nil {
				return nil, err
			}
			defer client.Close()
			stream, err := openFanOutStream(ctx, pb.NewWatchClient(client.ActiveConnection()), watches)
			if err != nil {
				return nil, err
			}
			reading.Go(func() { delays[i], failures[i] = readDelays(stream, watches, origin) })
		}
		writer, err := b.Server.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer writer.Close()
		puts, err := steadily(ctx, rate, b.Sizes.Window, 1, func(_ int, due time.Time) error {
			_, err := writer.Put(ctx, fanOutKey, string(binary.BigEndian.AppendUint64(nil, uint64(due.Sub(origin)))))
			return err
		})
		if err != nil {
			return nil, err
		}
		if _, err := writer.Delete(ctx, fanOutKey); err != nil {
			return nil, err
		}
		reading.Wait()
		if err := firstError(failures...); err != nil {
			return nil, err
		}
		return delaySample(delays, len(puts[0])*watches)
	}
}

func openFanOutStream(ctx context.Context, client pb.WatchClient, watches int) (pb.Watch_WatchClient, error) {
	stream, err := client.Watch(ctx)
	for i := 0; i < watches && err == nil; i++ {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte(fanOutKey)}}})
		if err == nil {
			_, err = stream.Recv()
		}
	}
	return stream, err
}

// readDelays returns the delay of each put, once all watches have received the key's deletion.
func readDelays(stream pb.Watch_WatchClient, watches int, origin time.Time) ([]time.Duration, error) {
	var delays []time.Duration
	for watches > 0 {
		response, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		for _, event := range response.Events {
			if len(event.Kv.Value) == 0 {
				watches--
			} else {
				delays = append(delays, time.Since(origin)-time.Duration(binary.BigEndian.Uint64(event.Kv.Value)))
			}
		}
	}
	return delays, nil
}

func delaySample(streams [][]time.Duration, eventsEach int) (Sample, error) {
	var medians []float64
	for _, delays := range streams {
		if len(delays) != eventsEach {
			return nil, fmt.Errorf("a stream received %d events, expected %d", len(delays), eventsEach)
		}
		medians = append(medians, latencies(delays)[P50])
	}
	all := slices.Concat(streams...)
	return Sample{WatchP50: latencies(all)[P50], WatchP99: p99(all), StreamSpread: slices.Max(medians) / slices.Min(medians)}, nil
}
