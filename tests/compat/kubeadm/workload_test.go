package kubeadm

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
)

const workloadManifest = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: shop}, data: {color: blue}}
---
{apiVersion: v1, kind: Secret, metadata: {name: password, namespace: shop},
 stringData: {root: example}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop},
 spec: {selector: {app: web}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node-1}
      tolerations: [{operator: Exists}]
      containers:
        - name: web
          image: pause
          imagePullPolicy: Never
          envFrom: [{configMapRef: {name: settings}}, {secretRef: {name: password}}]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: orders.shop.test}
spec:
  group: shop.test
  scope: Namespaced
  names: {kind: Order, plural: orders}
  versions:
    - {name: v1, served: true, storage: true,
       schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

const orderManifest = `{apiVersion: shop.test/v1, kind: Order,
 metadata: {name: first, namespace: shop}, data: {items: 3}}`

// workload is a Deployment with its objects, and a client that keeps creating ConfigMaps.
type workload struct {
	node *node
	// objects is the output of describeObjects after the deployment.
	objects string
	// containers is that of describeContainers, or empty if the containers may have restarted.
	containers string
	// acknowledged holds the names of the ConfigMaps that the API server has confirmed.
	acknowledged []string
}

const describeObjects = `kubectl -n shop get --no-headers \
  deployments,replicasets,pods,services,secrets,configmaps,orders -o custom-columns=` +
	`:.kind,:.metadata.name,:.metadata.uid,:.data,:.spec.clusterIP`

const describeContainers = `kubectl -n shop get pods --no-headers -o custom-columns=` +
	`:.status.containerStatuses[0].containerID,:.status.containerStatuses[0].state.running.startedAt`

func deployWorkload(n *node) *workload {
	n.t.Helper()
	n.write("workload.yaml", workloadManifest)
	n.write("order.yaml", orderManifest)
	n.run("kubectl create -f workload.yaml")
	n.eventually("kubectl create -f order.yaml")
	n.eventually("kubectl -n shop rollout status deployment web --timeout=1m")
	n.run(`awk '/client-(certificate|key)-data/ {print $2}' "$KUBECONFIG" | base64 -d >admin.pem`)
	return &workload{node: n, objects: n.run(describeObjects), containers: n.run(describeContainers)}
}

// create creates a ConfigMap. It uses curl, which needs far less CPU time than kubectl.
func (w *workload) create(name string) error {
	_, err := w.node.try(fmt.Sprintf(`curl --fail-with-body -sS --max-time 10 --cert admin.pem \
  --cacert /etc/kubernetes/pki/ca.crt -H 'Content-Type: application/json' \
  -d '{"metadata": {"name": %q}}' https://%s:6443/api/v1/namespaces/default/configmaps`,
		name, w.node.address))
	return err
}

// step runs `change` under a write each second, and then verifies the workload.
func (w *workload) step(name string, change func()) {
	t := w.node.t
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	began, written := time.Now(), make(chan []string, 1)
	go func() {
		var names []string
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			if name := fmt.Sprint("write-", time.Now().UnixNano()); w.create(name) == nil {
				names = append(names, name)
			}
		}
		written <- names
	}()
	change()
	w.waitForControlPlane()
	stop()
	names := <-written
	if len(names) == 0 {
		t.Fatalf("%s: no write was acknowledged", name)
	}
	w.acknowledged = append(w.acknowledged, names...)
	w.verify()
	t.Logf("%s: %v, %d acknowledged writes", name, time.Since(began).Round(time.Second), len(names))
}

// waitForControlPlane runs a Job, which needs the watches of the controller manager, the scheduler
// and the kubelet.
func (w *workload) waitForControlPlane() {
	w.node.t.Helper()
	name := fmt.Sprint("probe-", time.Now().UnixNano())
	w.node.write("job.yaml", `{apiVersion: batch/v1, kind: Job, metadata: {name: `+name+`},
 spec: {template: {spec: {restartPolicy: Never, nodeSelector: {kubernetes.io/hostname: node-1},
  tolerations: [{operator: Exists}], terminationGracePeriodSeconds: 0,
  containers: [{name: probe, image: pause, imagePullPolicy: Never, command: [sleep, "0"]}]}}}}`)
	w.node.eventually("kubectl apply --validate=false --server-side -f job.yaml")
	w.node.eventually("kubectl wait --for=condition=Complete --timeout=1m job/" + name)
}

// verify checks that the objects and their containers are unchanged, and that no write is lost.
func (w *workload) verify() {
	t := w.node.t
	t.Helper()
	if diff := cmp.Diff(w.objects, w.node.eventually(describeObjects)); diff != "" {
		t.Fatalf("the objects have changed (-before +after):\n%s", diff)
	}
	if now := w.node.eventually(describeContainers); w.containers != "" && now != w.containers {
		t.Fatalf("the containers have changed from\n%sto\n%s", w.containers, now)
	}
	// The keys come from the member, because the API server's cache could hide a loss.
	const prefix = "/registry/configmaps/default/"
	keys := strings.Fields(w.node.eventually("etcdctl get --prefix --keys-only " + prefix))
	for _, name := range w.acknowledged {
		if !slices.Contains(keys, prefix+name) {
			t.Fatalf("the acknowledged ConfigMap %s is lost", name)
		}
	}
}
