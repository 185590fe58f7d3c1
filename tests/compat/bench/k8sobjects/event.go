package k8sobjects

// This file generates the events that the scheduler and a kubelet record when a pod starts.

import (
	"fmt"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// EventNamespaces is the number of namespaces among which the events are divided.
const EventNamespaces = 20

// eventReasons are those of one pod's events, in the order of their times.
var eventReasons = []string{"Scheduled", "Pulling", "Pulled", "Created", "Started"}

// Events returns the events of pods that started within one hour. They have about 500 bytes, and no
// managedFields. The pods belong to up to 300 Deployments, and each pod has five events.
func Events(count int) *Set {
	const prefix = "/registry/events/"
	podCount := (count + len(eventReasons) - 1) / len(eventReasons)
	deployments := make([]deployment, min(podCount, maxDeployments))
	for i := range deployments {
		deployments[i] = newDeployment(i)
		deployments[i].namespace = "team-" + subjects[i%EventNamespaces] + "-production-eu"
	}
	pods := newReplicas(podCount, deployments)
	var templates []*template
	for i, d := range pods.deployments {
		container := d.spec().Containers[0]
		for step := range eventReasons {
			t := newTemplate(pods.firstOf(i)*len(eventReasons) + step)
			t.encode("v1", "Event", newEvent(t, pods, d.namespace, container, eventReasons[step]))
			templates = append(templates, t)
		}
	}
	return &Set{
		Prefix: prefix,
		key:    func(event int) string { return prefix + pods.path(podOf(event)) + "." + string(eventSuffix(event)) },
		templateOf: func(event int) *template {
			return templates[pods.deploymentOf(podOf(event))*len(eventReasons)+event%len(eventReasons)]
		},
	}
}

func podOf(event int) int { return event / len(eventReasons) }

// eventTime returns a time that ascends within the events of one pod.
func eventTime(event int) time.Time {
	start := rand.NewPCG(uint64(podOf(event)), 1<<60).Uint64() % 3600
	nanoseconds := rand.NewPCG(uint64(event), 1<<59).Uint64() % 1e9
	return time.Unix(firstCreation+int64(start)+int64(event%len(eventReasons)), int64(nanoseconds))
}

// eventSuffix returns the part of an event's name that follows the pod's name, as client-go forms it.
func eventSuffix(event int) []byte { return fmt.Appendf(nil, "%x", eventTime(event).UnixNano()) }

func newEvent(t *template, pods replicas, namespace string, container corev1.Container, reason string) *corev1.Event {
	// ofPod adds a field that is equal in all events of one pod.
	ofPod := func(stream uint64, generate func(*rand.Rand) []byte) string {
		return t.text(func(d *draw) []byte { return generate(rand.New(rand.NewPCG(uint64(podOf(d.object)), stream))) })
	}
	pod := t.text(func(d *draw) []byte { return pods.name(podOf(d.object)) })
	node := t.text(func(d *draw) []byte { return nodeName(nodeOf(podOf(d.object))) })
	at := metav1.NewTime(time.Unix(t.number(func(d *draw) int64 { return eventTime(d.object).Unix() }), 0))
	event := &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{
			Name:      pod + "." + t.text(func(d *draw) []byte { return eventSuffix(d.object) }),
			Namespace: namespace, UID: t.uid(), CreationTimestamp: at,
		},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: "v1", Kind: "Pod", Namespace: namespace, Name: pod, UID: types.UID(ofPod(1<<58, randomUID)),
			ResourceVersion: ofPod(1<<57, func(r *rand.Rand) []byte { return fmt.Append(nil, 481_000_000+r.IntN(3_000_000)) }),
			FieldPath:       "spec.containers{" + container.Name + "}",
		},
		Reason: reason, Type: corev1.EventTypeNormal, Count: 1, FirstTimestamp: at, LastTimestamp: at,
		Source: corev1.EventSource{Component: "kubelet", Host: node}, ReportingController: "kubelet", ReportingInstance: node,
	}
	switch reason {
	case "Scheduled":
		event.Message = fmt.Sprintf("Successfully assigned %s/%s to %s", namespace, pod, node)
		event.Source, event.InvolvedObject.FieldPath = corev1.EventSource{Component: "default-scheduler"}, ""
		event.ReportingController, event.ReportingInstance = "default-scheduler", "default-scheduler-control-plane-1"
		event.Action = "Binding"
	case "Pulling":
		event.Message = fmt.Sprintf("Pulling image %q", container.Image)
	case "Pulled":
		took := t.text(func(d *draw) []byte { return fmt.Appendf(nil, "%.3fs", 1+8*d.stable.Float64()) })
		event.Message = fmt.Sprintf("Successfully pulled image %q in %s (%s including waiting). Image size: %d bytes.",
			container.Image, took, took, 20_000_000+t.sample.stable.IntN(400_000_000))
	case "Created":
		event.Message = "Created container: " + container.Name
	case "Started":
		event.Message = "Started container " + container.Name
	}
	return event
}
