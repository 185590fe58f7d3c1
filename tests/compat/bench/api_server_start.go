package main

// The "apiserver-start" workloads measure how long a real kube-apiserver needs to become ready and to
// list its pods and events, on three members with mTLS. README.md describes the method.

import (
	"context"
	"errors"
	"time"
)

const (
	apiServerKeyword = "apiserver-start"
	apiServerTimeout = 5 * time.Minute // of one start, including its lists
)

// apiServerBed is the state that the phases share.
type apiServerBed struct {
	server       *kubeAPIServer
	pods, events *dataSet
}

func apiServerSession() Session {
	return phasedSession(Workload{keyword: apiServerKeyword, independentPhases: true},
		Workload{Name: "load", Run: loadForAPIServer},
		Workload{Name: "running", Run: measureAPIServerStart},
		Workload{Name: "restarted", Run: measureAPIServerStartAfterRestart})
}

// loadForAPIServer starts the API server once, so that it creates its certificate and its default
// objects. It then stores the pods and events.
func loadForAPIServer(ctx context.Context, b *Bed) (Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	server, err := newKubeAPIServer(b, b.Cluster)
	if err != nil {
		return nil, err
	}
	if err := server.whileReady(ctx, func() error { return nil }); err != nil {
		return nil, err
	}
	pods, events := newDataSet(encodedPods, b.Sizes.ListedPods), newDataSet(encodedEvents, b.Sizes.ListedEvents)
	b.apiServer = &apiServerBed{server, pods, events}
	return b.measurePhase(ctx, func() (Sample, error) {
		begin := time.Now()
		for _, objects := range []*dataSet{pods, events} {
			if err := objects.store(ctx, b); err != nil {
				return nil, err
			}
		}
		sample := Sample{Took: milliseconds(time.Since(begin)), Logical: mebibytes(uint64(pods.liveBytes + events.liveBytes))}
		return sample, awaitIdle(ctx, b)
	})
}

// measureAPIServerStart starts the API server, and lists all pods and then all events through it.
func measureAPIServerStart(ctx context.Context, b *Bed) (Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, apiServerTimeout)
	defer cancel()
	server := b.apiServer.server
	return b.measurePhase(ctx, func() (Sample, error) {
		cpuBefore, err := b.Cluster.CPU()
		if err != nil {
			return nil, err
		}
		sample, begin := Sample{}, time.Now()
		return sample, server.whileReady(ctx, func() error {
			sample[Ready] = milliseconds(time.Since(begin))
			if err := server.expectList(ctx, b.apiServer.pods, fromWatchCache); err != nil {
				return err
			}
			if err := server.expectList(ctx, b.apiServer.events, fromStorage); err != nil {
				return err
			}
			sample[Took] = milliseconds(time.Since(begin))
			cpuAfter, cpuErr := b.Cluster.CPU()
			mib, memoryErr := b.Cluster.sumMiB((*Server).anonymousMiB)
			sample[CPUTime], sample[Anonymous] = (cpuAfter - cpuBefore).Seconds(), mib/float64(len(b.Cluster))
			return errors.Join(cpuErr, memoryErr)
		})
	})
}

// measureAPIServerStartAfterRestart restarts all members, and measures as soon as they serve reads.
func measureAPIServerStartAfterRestart(ctx context.Context, b *Bed) (Sample, error) {
	if err := b.Cluster.Stop(); err != nil {
		return nil, err
	}
	if err := b.Cluster.Start(ctx); err != nil {
		return nil, err
	}
	return measureAPIServerStart(ctx, b)
}
