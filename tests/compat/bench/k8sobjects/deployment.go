package k8sobjects

// This file generates what the pods of one Deployment have in common.

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

var (
	subjects = strings.Fields(`account analytics audit auth billing cart catalog checkout content coupon
		customer delivery document email export feed forecast fraud identity image ingest inventory invoice
		ledger location loyalty media message metrics notification order partner payment pricing profile
		ranking refund report review risk routing schedule search session shipping stock tax video`)
	roles    = strings.Fields("api backend consumer frontend gateway indexer processor service sync worker")
	backends = strings.Fields("cache db grpc http kafka oauth otel postgres queue redis s3 smtp")
	settings = strings.Fields(`batch_size bucket client_id enabled endpoint host max_connections password
		pool_size port region retries timeout_ms token topic url`)
	sidecars = strings.Fields("envoy fluent-bit istio-proxy oauth2-proxy otel-collector pgbouncer vault-agent")
)

// deployment generates the labels, the annotations and the pod specification of one Deployment.
type deployment struct {
	*rand.Rand
	namespace, name, hash, version string
}

func newDeployment(number int) deployment {
	d := deployment{Rand: rand.New(rand.NewPCG(uint64(number), 1<<63))}
	d.namespace = d.pick(subjects) + "-" + d.pick([]string{"prod", "staging"})
	d.name = d.pick(subjects) + "-" + d.pick(roles)
	d.hash = string(randomName(d.Rand, 10))
	d.version = d.newVersion()
	return d
}

func (d deployment) replicaSet() string { return d.name + "-" + d.hash }

func (d deployment) pick(words []string) string { return words[d.IntN(len(words))] }

func (d deployment) newVersion() string {
	return fmt.Sprintf("%d.%d.%d", d.IntN(5), d.IntN(40), d.IntN(20))
}

func (d deployment) labels() map[string]string {
	return map[string]string{
		"app.kubernetes.io/name": d.name, "app.kubernetes.io/instance": d.name + "-" + d.namespace,
		"app.kubernetes.io/version": d.version, "app.kubernetes.io/managed-by": "Helm",
		"helm.sh/chart": d.name + "-" + d.newVersion(), "pod-template-hash": d.hash, "team": d.pick(subjects),
	}
}

func (d deployment) annotations() map[string]string {
	annotations := map[string]string{"checksum/config": string(randomHex(d.Rand, 64))}
	if d.IntN(2) == 0 {
		annotations["checksum/secret"] = string(randomHex(d.Rand, 64))
	}
	if d.IntN(3) > 0 {
		annotations["prometheus.io/scrape"], annotations["prometheus.io/port"] = "true", fmt.Sprint(9000+d.IntN(200))
	}
	return annotations
}

// spec returns the specification before admission and scheduling. It has one or two containers, and
// sometimes an init container.
func (d deployment) spec() corev1.PodSpec {
	spec := corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyAlways, TerminationGracePeriodSeconds: new(int64(30 * (1 + d.IntN(4)))),
		DNSPolicy: corev1.DNSClusterFirst, SchedulerName: corev1.DefaultSchedulerName, EnableServiceLinks: new(true),
		ServiceAccountName: d.name, DeprecatedServiceAccount: d.name,
		SecurityContext: &corev1.PodSecurityContext{RunAsNonRoot: new(true), FSGroup: new(int64(1000 + d.IntN(9000)))},
		NodeSelector:    map[string]string{"kubernetes.io/os": "linux"},
	}
	var mounts []corev1.VolumeMount
	for i := range 1 + d.IntN(3) {
		volume := corev1.Volume{Name: d.pick(backends) + "-" + []string{"config", "credentials", "scratch"}[i]}
		source := d.name + "-" + volume.Name
		switch i {
		case 0:
			volume.ConfigMap = &corev1.ConfigMapVolumeSource{DefaultMode: new(int32(0o644)),
				LocalObjectReference: corev1.LocalObjectReference{Name: source + "-" + string(randomName(d.Rand, 10))}}
		case 1:
			volume.Secret = &corev1.SecretVolumeSource{SecretName: source, DefaultMode: new(int32(0o440))}
		default:
			volume.EmptyDir = &corev1.EmptyDirVolumeSource{}
		}
		spec.Volumes = append(spec.Volumes, volume)
		mounts = append(mounts, corev1.VolumeMount{Name: volume.Name, MountPath: "/etc/" + volume.Name, ReadOnly: i < 2})
	}
	spec.Containers = []corev1.Container{d.server(d.name, d.version, mounts)}
	if d.IntN(3) > 0 {
		spec.Containers = append(spec.Containers, d.server(d.pick(sidecars), d.newVersion(), mounts[:1]))
	}
	if d.IntN(3) == 0 {
		spec.InitContainers = []corev1.Container{d.container("migrate-"+d.pick(backends), d.version, mounts[:1])}
	}
	if d.IntN(2) == 0 {
		spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
			MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.ScheduleAnyway,
			LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app.kubernetes.io/name": d.name}},
		}}
	}
	return spec
}

func (d deployment) container(name, version string, mounts []corev1.VolumeMount) corev1.Container {
	amounts := func(scale int) corev1.ResourceList {
		return corev1.ResourceList{
			corev1.ResourceCPU:    resource.MustParse(fmt.Sprintf("%dm", 50*(scale+d.IntN(scale)))),
			corev1.ResourceMemory: resource.MustParse(fmt.Sprintf("%dMi", 64*(scale+d.IntN(scale)))),
		}
	}
	container := corev1.Container{
		Name: name, Image: fmt.Sprintf("registry.example.com/%s/%s:v%s", d.pick(subjects), name, version),
		Args:            []string{"--config=" + mounts[0].MountPath + "/" + d.pick(roles) + ".yaml"},
		ImagePullPolicy: corev1.PullIfNotPresent, VolumeMounts: slices.Clone(mounts),
		Resources:              corev1.ResourceRequirements{Requests: amounts(4), Limits: amounts(8)},
		TerminationMessagePath: corev1.TerminationMessagePathDefault, TerminationMessagePolicy: corev1.TerminationMessageReadFile,
		SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}},
		Env: []corev1.EnvVar{{Name: "POD_NAME", ValueFrom: &corev1.EnvVarSource{
			FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: "metadata.name"}}}},
	}
	d.addVariables(&container, d.IntN(4))
	return container
}

// server returns a container with a port and probes.
func (d deployment) server(name, version string, mounts []corev1.VolumeMount) corev1.Container {
	container := d.container(name, version, mounts)
	port := 3000 + d.Int32N(13_000)
	probe := func(paths ...string) *corev1.Probe {
		return &corev1.Probe{
			ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{
				Path: d.pick(paths), Port: intstr.FromInt32(port), Scheme: corev1.URISchemeHTTP}},
			TimeoutSeconds: 1 + d.Int32N(5), PeriodSeconds: 5 + 5*d.Int32N(3), SuccessThreshold: 1, FailureThreshold: 3,
		}
	}
	container.Ports = []corev1.ContainerPort{{Name: "http", ContainerPort: port, Protocol: corev1.ProtocolTCP}}
	container.LivenessProbe = probe("/healthz", "/livez", "/actuator/health/liveness")
	container.ReadinessProbe = probe("/ready", "/readyz", "/actuator/health/readiness")
	return container
}

// addVariables adds environment variables with distinct names to a container.
func (d deployment) addVariables(container *corev1.Container, count int) {
	for total := len(container.Env) + count; len(container.Env) < total; {
		subject, backend, setting := d.pick(subjects), d.pick(backends), d.pick(settings)
		variable := corev1.EnvVar{Name: strings.ToUpper(subject + "_" + backend + "_" + setting)}
		switch setting {
		case "password", "token":
			variable.ValueFrom = &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
				LocalObjectReference: corev1.LocalObjectReference{Name: subject + "-" + backend}, Key: setting}}
		case "endpoint", "host", "url":
			variable.Value = fmt.Sprintf("%s-%s.%s.svc.cluster.local:%d", subject, backend, d.namespace, 1024+d.IntN(9000))
		case "bucket", "region", "topic":
			variable.Value = fmt.Sprintf("%s-%s-%s", subject, d.pick(subjects), randomName(d.Rand, 6))
		case "client_id":
			variable.Value = string(randomUID(d.Rand))
		case "enabled":
			variable.Value = d.pick([]string{"true", "false"})
		default:
			variable.Value = fmt.Sprint(d.IntN(10_000))
		}
		if !slices.ContainsFunc(container.Env, func(other corev1.EnvVar) bool { return other.Name == variable.Name }) {
			container.Env = append(container.Env, variable)
		}
	}
}
