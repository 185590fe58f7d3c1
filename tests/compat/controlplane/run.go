package controlplane

import (
	"time"

	"kvorum/tests/compat/peers"
)

const (
	warmUp = 10 * time.Second
	// The phase without faults comes last, and exceeds the 50 s after which a node is marked NotReady.
	steadyPhase = time.Minute
)

// outcome is the result of the schedule of faults on one store.
type outcome struct {
	Version string
	Nodes   int
	Host    hostLoad

	Faults        []faultOutcome
	FaultsStorage latency // from the end of the conversion or restart to the end of the last fault
	Steady        steadyOutcome

	FailedNodes, LostLeaderships, CacheInitializations int

	ListedObjects, AcknowledgedWrites int
	InformerDifferences, LostWrites   []string
}

type faultOutcome struct {
	Name            string
	Start, End      time.Time // including the recovery
	LostLeaderships int
	impact
}

type steadyOutcome struct {
	Storage, Mutating             latency
	PodsPerSecond, StoreCores     float64
	ResidentBytes, AnonymousBytes uint64
}

// runFaults fills the cluster, and runs the schedule of faults under load.
func (p *plane) runFaults(store peers.Program, nodes int) outcome {
	peers.Must(p.t, p.grow(nodes))
	result := outcome{Nodes: nodes}
	stopChurn, probe := p.startChurn(), p.startProbe()
	hold(warmUp)

	schedule := p.schedule(store)
	p.expectStore(peers.EtcdProgram)
	first := p.metrics()
	result.Faults = append(result.Faults, p.inject(schedule[0]))
	p.expectStore(store)
	converted := p.metrics()
	for _, f := range schedule[1:] {
		result.Faults = append(result.Faults, p.inject(f))
	}
	result.FaultsStorage = p.metrics().storage.since(converted.storage)
	result.Steady = p.measureSteadyPhase()
	result.CacheInitializations = p.metrics().cacheInitializations - first.cacheInitializations

	stopChurn()
	probe.stop()
	for i, f := range result.Faults {
		result.Faults[i].impact = impactBetween(probe.writes, f.Start, f.End)
	}
	p.stopControllers()
	p.verify(&result)
	p.expectStore(store)
	peers.ExpectSameData(p.t, p.seats)
	return result
}

func (p *plane) inject(f fault) faultOutcome {
	p.t.Logf("%s: %s", time.Now().Format(time.TimeOnly), f.name)
	start, lostBefore := time.Now(), p.lostLeaderships()
	f.inject()
	hold(recovery)
	return faultOutcome{
		Name: f.name, Start: start, End: time.Now(), LostLeaderships: p.lostLeaderships() - lostBefore,
	}
}

func (p *plane) measureSteadyPhase() steadyOutcome {
	metricsBefore := p.metrics()
	start, usageBefore, podsBefore := time.Now(), p.storeUsage(), p.status().StartedPods
	hold(steadyPhase)
	elapsed, usage, pods := time.Since(start).Seconds(), p.storeUsage(), p.status().StartedPods
	metrics := p.metrics()
	return steadyOutcome{
		Storage:       metrics.storage.since(metricsBefore.storage),
		Mutating:      metrics.mutating.since(metricsBefore.mutating),
		PodsPerSecond: float64(pods-podsBefore) / elapsed,
		StoreCores:    (usage.cpuSeconds - usageBefore.cpuSeconds) / elapsed,
		ResidentBytes: usage.residentBytes, AnonymousBytes: usage.anonymousBytes,
	}
}

// verify compares the informers and the ledger with the store. All writers must have stopped.
func (p *plane) verify(result *outcome) {
	// The first API server would list from the same watch cache that has fed the informers.
	fresh := p.startAPIServer("kube-apiserver-without-cache", "--watch-cache=false")
	var listed objects
	// An event may still be in flight, and the API servers renew their leases.
	for range 5 {
		var err error
		listed, err = fresh.list()
		peers.Must(p.t, err)
		var cached objects
		peers.Must(p.t, p.observe("/objects", &cached))
		if result.InformerDifferences = differences(cached, listed); len(result.InformerDifferences) == 0 {
			break
		}
		hold(time.Second)
	}
	result.ListedObjects, result.AcknowledgedWrites = len(listed), p.ledger.writes
	result.LostWrites = p.ledger.lostWrites(listed)
	result.FailedNodes, result.LostLeaderships = p.status().FailedNodes, p.lostLeaderships()
}
