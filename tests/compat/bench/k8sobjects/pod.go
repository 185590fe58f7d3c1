package k8sobjects

// This file turns a Deployment's specification into running pods, as the controller manager, the
// admission plugins, the scheduler and a kubelet would.

import (
	"fmt"
	"math/rand/v2"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// PodBytes is the approximate average size of a pod.
	PodBytes = 12_000

	maxDeployments = 300
	podNodes       = 5000
	// variableBytes is the average size of an environment variable, including its managed fields.
	variableBytes = 135
)

// Pods returns running pods of up to 300 Deployments, which differ in their containers, volumes and
// environment variables. The pods of one Deployment differ in names, UIDs, nodes, IP addresses,
// container IDs and timestamps. An update replaces the first container, as a restart does.
func Pods(count int) *Set {
	const prefix = "/registry/pods/"
	deployments := make([]deployment, min(count, maxDeployments))
	for i := range deployments {
		deployments[i] = newDeployment(i)
	}
	pods := newReplicas(count, deployments)
	var templates []*template
	for i, d := range pods.deployments {
		t := newTemplate(pods.firstOf(i))
		name := t.text(func(from *draw) []byte { return pods.name(from.object) })
		t.encode("v1", "Pod", newPod(t, d, name))
		templates = append(templates, t)
	}
	return &Set{Prefix: prefix, key: func(pod int) string { return prefix + pods.path(pod) },
		templateOf: func(pod int) *template { return templates[pods.deploymentOf(pod)] }}
}

func newPod(t *template, d deployment, name string) *corev1.Pod {
	created, updated := t.afterCreation(0), t.lastUpdate()
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, GenerateName: d.replicaSet() + "-", Namespace: d.namespace, UID: t.uid(), Generation: 1,
			CreationTimestamp: created, Labels: d.labels(), Annotations: d.annotations(),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: d.replicaSet(),
				UID: types.UID(randomUID(d.Rand)), Controller: new(true), BlockOwnerDeletion: new(true)}},
		},
		Spec: d.spec(),
	}
	submitted := pod.Spec.DeepCopy() // The controller manager does not own what admission adds.
	admit(t, &pod.Spec)
	pod.Spec.NodeName = t.text(func(from *draw) []byte { return nodeName(nodeOf(from.object)) })
	pod.Status = runningStatus(t, d, pod, updated)
	setManagedFields := func() {
		pod.ManagedFields = []metav1.ManagedFieldsEntry{
			managedBy("kube-controller-manager", "v1", "", created, map[string]any{"spec": submitted,
				"metadata": map[string]any{"annotations": pod.Annotations, "generateName": pod.GenerateName,
					"labels": pod.Labels, "ownerReferences": pod.OwnerReferences}}),
			managedBy("kubelet", "v1", "status", updated, map[string]any{"status": pod.Status}),
		}
	}
	setManagedFields()
	size := PodBytes*3/4 + d.IntN(PodBytes/2)
	d.addVariables(&pod.Spec.Containers[0], (size-pod.Size())/variableBytes)
	submitted.Containers[0].Env = pod.Spec.Containers[0].Env
	setManagedFields()
	return pod
}

func nodeOf(object int) int { return int(rand.NewPCG(uint64(object), 1<<61).Uint64() % podNodes) }

// admit adds the service account's token, and the default tolerations and priority.
func admit(t *template, spec *corev1.PodSpec) {
	volume := t.text(func(d *draw) []byte { return append([]byte("kube-api-access-"), randomName(d.stable, 5)...) })
	spec.Volumes = append(spec.Volumes, corev1.Volume{Name: volume, VolumeSource: corev1.VolumeSource{
		Projected: &corev1.ProjectedVolumeSource{DefaultMode: new(int32(0o644)), Sources: []corev1.VolumeProjection{
			{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{ExpirationSeconds: new(int64(3607)), Path: "token"}},
			{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "kube-root-ca.crt"},
				Items: []corev1.KeyToPath{{Key: "ca.crt", Path: "ca.crt"}}}},
			{DownwardAPI: &corev1.DownwardAPIProjection{Items: []corev1.DownwardAPIVolumeFile{{Path: "namespace",
				FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: "metadata.namespace"}}}}},
		}}}})
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			containers[i].VolumeMounts = append(containers[i].VolumeMounts, corev1.VolumeMount{
				Name: volume, ReadOnly: true, MountPath: "/var/run/secrets/kubernetes.io/serviceaccount"})
		}
	}
	for _, taint := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		spec.Tolerations = append(spec.Tolerations, corev1.Toleration{Key: taint, Operator: corev1.TolerationOpExists,
			Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300))})
	}
	spec.Priority, spec.PreemptionPolicy = new(int32(0)), new(corev1.PreemptLowerPriority)
}

func runningStatus(t *template, d deployment, pod *corev1.Pod, updated metav1.Time) corev1.PodStatus {
	// Every octet has three digits, because a field's length is constant.
	hostIP := t.text(func(from *draw) []byte {
		node := nodeOf(from.object)
		return fmt.Appendf(nil, "10.100.%d.%d", 100+node/150, 100+node%150)
	})
	podIP := t.text(func(from *draw) []byte {
		return fmt.Appendf(nil, "10.%d.%d.%d", 128+from.stable.IntN(128), 100+from.stable.IntN(156), 100+from.stable.IntN(155))
	})
	created, started := pod.CreationTimestamp, t.afterCreation(2+d.Int64N(20))
	condition := func(kind corev1.PodConditionType, since metav1.Time) corev1.PodCondition {
		return corev1.PodCondition{Type: kind, Status: corev1.ConditionTrue, LastTransitionTime: since, ObservedGeneration: 1}
	}
	status := corev1.PodStatus{
		Phase: corev1.PodRunning, QOSClass: corev1.PodQOSBurstable, StartTime: &created, ObservedGeneration: 1,
		HostIP: hostIP, HostIPs: []corev1.HostIP{{IP: hostIP}}, PodIP: podIP, PodIPs: []corev1.PodIP{{IP: podIP}},
		Conditions: []corev1.PodCondition{
			condition(corev1.PodReadyToStartContainers, started), condition(corev1.PodInitialized, started),
			condition(corev1.PodReady, updated), condition(corev1.ContainersReady, updated),
			condition(corev1.PodScheduled, created),
		},
	}
	stableID := func(from *draw) []byte { return randomHex(from.stable, 64) }
	for _, container := range pod.Spec.InitContainers {
		finished := containerStatus(d, container, t.text(stableID))
		finished.State.Terminated = &corev1.ContainerStateTerminated{
			Reason: "Completed", StartedAt: created, FinishedAt: started, ContainerID: finished.ContainerID}
		status.InitContainerStatuses = append(status.InitContainerStatuses, finished)
	}
	for i, container := range pod.Spec.Containers {
		id, since := stableID, started
		if i == 0 {
			id, since = func(from *draw) []byte { return randomHex(from.changing, 64) }, updated
		}
		running := containerStatus(d, container, t.text(id))
		running.Started, running.State.Running = new(true), &corev1.ContainerStateRunning{StartedAt: since}
		status.ContainerStatuses = append(status.ContainerStatuses, running)
	}
	return status
}

func containerStatus(d deployment, container corev1.Container, id string) corev1.ContainerStatus {
	repository, _, _ := strings.Cut(container.Image, ":")
	status := corev1.ContainerStatus{
		Name: container.Name, Ready: true, Started: new(false), ContainerID: "containerd://" + id,
		Image: container.Image, ImageID: repository + "@sha256:" + string(randomHex(d.Rand, 64)),
		AllocatedResources: container.Resources.Requests, Resources: &container.Resources,
	}
	for _, mount := range container.VolumeMounts {
		status.VolumeMounts = append(status.VolumeMounts,
			corev1.VolumeMountStatus{Name: mount.Name, MountPath: mount.MountPath, ReadOnly: mount.ReadOnly})
	}
	return status
}
