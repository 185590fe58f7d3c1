package controlplane

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const (
	// The cluster has one Deployment of this many pods for each node.
	podsPerNode = 10
	// Each Deployment replaces all of its pods once in this period.
	rolloutPeriod = 3 * time.Minute
	// This many nodes and Deployments are created at once.
	growthBatch = 25

	nodesPath       = "/api/v1/nodes"
	deploymentsPath = "/apis/apps/v1/namespaces/default/deployments"
)

const nodeManifest = `{
  "metadata": {"name": "node-%[1]d", "labels": {"kubernetes.io/hostname": "node-%[1]d"}},
  "status": {"capacity": {"cpu": "32", "memory": "128Gi", "pods": "110"}}}`

const deploymentManifest = `{
  "metadata": {"name": "app-%[1]d"},
  "spec": {
    "replicas": %[2]d, "revisionHistoryLimit": 1, "selector": {"matchLabels": {"app": "app-%[1]d"}},
    "strategy": {"rollingUpdate": {"maxSurge": "100%%", "maxUnavailable": "100%%"}},
    "template": {
      "metadata": {"labels": {"app": "app-%[1]d"}},
      "spec": {"containers": [{
        "name": "app", "image": "registry.test/app:1", "ports": [{"containerPort": 8080}],
        "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}},
        "readinessProbe": {"httpGet": {"path": "/ready", "port": 8080}}}]}}}}`

const rolloutPatch = `{"spec": {"template": {"metadata": {"annotations": {"restartedAt": %q}}}}}`

// grow adds nodes and Deployments until there are `nodes` of each, and waits for their pods.
func (p *plane) grow(nodes int) error {
	for p.nodes < nodes {
		next := min(nodes, p.nodes+growthBatch)
		err := p.createAll(nodesPath, next, func(i int) string { return fmt.Sprintf(nodeManifest, i) },
			func(s clusterStatus) bool { return s.ReadyNodes == next })
		if err != nil {
			return err
		}
		err = p.createAll(deploymentsPath, next,
			func(i int) string { return fmt.Sprintf(deploymentManifest, i, podsPerNode) },
			func(s clusterStatus) bool { return s.CompleteDeployments == next })
		if err != nil {
			return err
		}
		p.nodes = next
	}
	return nil
}

// createAll creates the objects from number p.nodes up to `end`, and waits until they are ready.
func (p *plane) createAll(
	collection string, end int, manifest func(int) string, ready func(clusterStatus) bool,
) error {
	errs := make([]error, end)
	var requests sync.WaitGroup
	for i := p.nodes; i < end; i++ {
		requests.Go(func() {
			var created metadata
			if created, errs[i] = p.api.write(http.MethodPost, collection, manifest(i)); errs[i] == nil {
				p.ledger.stored(created.key(collection), created.version)
			}
		})
	}
	requests.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return p.await(collection, ready)
}

// churnRate returns the number of pods that the churn replaces per second.
func churnRate(nodes int) float64 { return float64(nodes*podsPerNode) / rolloutPeriod.Seconds() }

// startChurn restarts the Deployments in turn. It returns a function that stops the churn.
func (p *plane) startChurn() (stop func()) {
	nodes := p.nodes
	return p.every(rolloutPeriod/time.Duration(nodes), func(i int) {
		patched, err := p.api.write(http.MethodPatch, fmt.Sprintf("%s/app-%d", deploymentsPath, i%nodes),
			fmt.Sprintf(rolloutPatch, time.Now().Format(time.RFC3339Nano)))
		if err == nil {
			p.ledger.stored(patched.key(deploymentsPath), patched.version)
		}
	})
}

// every starts request(0), request(1) and so on at a fixed rate, whether or not earlier ones have
// returned. The returned function stops that, and waits for the requests in flight.
func (p *plane) every(interval time.Duration, request func(i int)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		ticks := time.NewTicker(interval)
		defer ticks.Stop()
		for i := 0; ; i++ {
			select {
			case <-ctx.Done():
				return
			case <-ticks.C:
				running.Go(func() { request(i) })
			}
		}
	})
	stop = func() { cancel(); running.Wait() }
	p.t.Cleanup(stop)
	return stop
}
