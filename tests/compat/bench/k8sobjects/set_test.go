package k8sobjects

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func decode(t *testing.T, value []byte, kind string, into interface{ Unmarshal([]byte) error }) {
	t.Helper()
	var envelope runtime.Unknown
	rest, ok := bytes.CutPrefix(value, []byte("k8s\x00"))
	if err := envelope.Unmarshal(rest); !ok || err != nil || envelope.Kind != kind {
		t.Fatalf("the envelope of a %s is invalid: %v: %q", kind, err, value)
	}
	if err := into.Unmarshal(envelope.Raw); err != nil {
		t.Fatal(err)
	}
}

func TestPodsDecodeAndDifferAsRealPodsDo(t *testing.T) {
	const count = 1000
	pods := Pods(count)
	seen, total := map[string]bool{}, 0
	for i := range count {
		var pod, updated corev1.Pod
		decode(t, pods.Value(i, 0), "Pod", &pod)
		decode(t, pods.Value(i, 7), "Pod", &updated)
		key := pods.Key(i)
		if key != "/registry/pods/"+pod.Namespace+"/"+pod.Name || i > 0 && key <= pods.Key(i-1) {
			t.Fatalf("pod %d, %s in %s, has the key %s", i, pod.Name, pod.Namespace, key)
		}
		for _, unique := range []string{string(pod.UID), pod.Status.ContainerStatuses[0].ContainerID,
			updated.Status.ContainerStatuses[0].ContainerID, pod.Spec.NodeName + pod.Status.PodIP} {
			if seen[unique] {
				t.Fatalf("%s repeats %s", key, unique)
			}
			seen[unique] = true
		}
		if updated.UID != pod.UID || !reflect.DeepEqual(updated.Spec, pod.Spec) || updated.Status.PodIP != pod.Status.PodIP {
			t.Fatalf("an update changed the identity of %s", key)
		}
		spec, status := pod.ManagedFields[0].FieldsV1.Raw, pod.ManagedFields[1].FieldsV1.Raw
		variables := pod.Spec.Containers[0].Env
		if !json.Valid(spec) || !strings.Contains(string(spec), `"k:{\"name\":\"`+variables[len(variables)-1].Name) ||
			!strings.Contains(string(status), `"k:{\"ip\":\"`+pod.Status.PodIP) {
			t.Fatalf("%s has the managed fields %s and %s", key, spec, status)
		}
		size := len(pods.Value(i, 0))
		if total += size; size < 8500 || size >= 15_500 {
			t.Fatalf("%s has %d bytes", key, size)
		}
	}
	if average := total / count; average < PodBytes*95/100 || average > PodBytes*105/100 {
		t.Errorf("a pod has %d bytes on average", average)
	}
}

func TestLeasesDecodeAndAreRenewed(t *testing.T) {
	leases := Leases()
	for i := range 100 {
		var lease, renewed coordinationv1.Lease
		value := leases.Value(i, 0)
		decode(t, value, "Lease", &lease)
		decode(t, leases.Value(i, 7), "Lease", &renewed)
		if leases.Key(i) != leases.Prefix+*lease.Spec.HolderIdentity || renewed.UID != lease.UID ||
			renewed.Spec.RenewTime.Equal(lease.Spec.RenewTime) || len(value) < 460 || len(value) > 500 {
			t.Fatalf("%s has %d bytes: %v, then %v", leases.Key(i), len(value), &lease, &renewed)
		}
	}
}

func TestEventsDecodeAndAscend(t *testing.T) {
	for _, count := range []int{203, 6000} {
		events := Events(count)
		namespaces, uids, total := map[string]bool{}, map[string]bool{}, 0
		for i := range count {
			var event corev1.Event
			key, value := events.Key(i), events.Value(i, 0)
			decode(t, value, "Event", &event)
			if key != events.Prefix+event.Namespace+"/"+event.Name || i > 0 && key <= events.Key(i-1) ||
				!strings.HasPrefix(event.Name, event.InvolvedObject.Name+".") {
				t.Fatalf("event %d has the key %s: %v", i, key, &event)
			}
			namespaces[event.Namespace], uids[string(event.UID)] = true, true
			total += len(value)
		}
		if average := total / count; len(namespaces) != EventNamespaces || len(uids) != count || average < 450 || average > 550 {
			t.Errorf("%d events have %d namespaces, %d UIDs and %d bytes on average", count, len(namespaces), len(uids), average)
		}
	}
}
