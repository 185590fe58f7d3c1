//go:build clientgo

package main

import (
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"
)

// status has the fields of controlplane.clusterStatus, which describes them.
type status struct {
	ReadyNodes, FailedNodes, StartedPods, CompleteDeployments int
	OldestRollout                                             time.Duration
}

// tracker derives the status from the informers' notifications.
type tracker struct {
	mu          sync.Mutex
	ready       map[string]bool      // nodes that are Ready now
	failed      map[string]bool      // nodes that have ever ceased to be Ready
	complete    map[string]bool      // Deployments without a rollout in progress
	rollouts    map[string]time.Time // the start of each rollout in progress
	startedPods int
}

func newTracker() *tracker {
	return &tracker{
		ready: map[string]bool{}, failed: map[string]bool{},
		complete: map[string]bool{}, rollouts: map[string]time.Time{},
	}
}

// onChange returns a handler of additions and updates. For an addition, `old` is nil.
func onChange[T any](changed func(old, current *T)) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc:    func(current any) { changed(nil, current.(*T)) },
		UpdateFunc: func(old, current any) { changed(old.(*T), current.(*T)) },
	}
}

func (t *tracker) nodeChanged(_, node *corev1.Node) {
	isReady := slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if isReady {
		t.ready[node.Name] = true
	} else if t.ready[node.Name] {
		delete(t.ready, node.Name)
		t.failed[node.Name] = true
	}
}

func (t *tracker) podChanged(old, pod *corev1.Pod) {
	wasRunning := old != nil && old.Status.Phase == corev1.PodRunning
	if pod.Status.Phase == corev1.PodRunning && !wasRunning {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.startedPods++
	}
}

func (t *tracker) deploymentChanged(_, d *appsv1.Deployment) {
	want, have := *d.Spec.Replicas, d.Status
	isComplete := have.ObservedGeneration == d.Generation &&
		have.Replicas == want && have.UpdatedReplicas == want && have.AvailableReplicas == want
	t.mu.Lock()
	defer t.mu.Unlock()
	if isComplete {
		t.complete[d.Name] = true
		delete(t.rollouts, d.Name)
	} else if _, started := t.rollouts[d.Name]; !started {
		delete(t.complete, d.Name)
		t.rollouts[d.Name] = time.Now()
	}
}

func (t *tracker) status() status {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := status{
		ReadyNodes: len(t.ready), FailedNodes: len(t.failed),
		StartedPods: t.startedPods, CompleteDeployments: len(t.complete),
	}
	for _, start := range t.rollouts {
		s.OldestRollout = max(s.OldestRollout, time.Since(start))
	}
	return s
}
