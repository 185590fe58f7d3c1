package k8sobjects

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Leases returns the Lease objects of any number of nodes, of about 480 bytes each.
func Leases() *Set {
	const prefix = "/registry/leases/kube-node-lease/"
	const apiVersion = "coordination.k8s.io/v1"
	t := newTemplate(0)
	name := t.text(func(d *draw) []byte { return nodeName(d.object) })
	renewed := t.lastUpdate()
	// A smaller number of nanoseconds would have a shorter varint.
	nanoseconds := t.number(func(d *draw) int64 { return 1000 * (300_000 + d.changing.Int64N(700_000)) })
	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: "kube-node-lease", UID: t.uid(), CreationTimestamp: t.afterCreation(0),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: name, UID: t.uid()}},
		},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity: &name, LeaseDurationSeconds: new(int32(40)),
			RenewTime: &metav1.MicroTime{Time: renewed.Add(time.Duration(nanoseconds))},
		},
	}
	lease.ManagedFields = []metav1.ManagedFieldsEntry{managedBy("kubelet", apiVersion, "", renewed, map[string]any{
		"metadata": map[string]any{"ownerReferences": lease.OwnerReferences}, "spec": lease.Spec,
	})}
	t.encode(apiVersion, "Lease", lease)
	return &Set{Prefix: prefix, templateOf: func(int) *template { return t },
		key: func(object int) string { return prefix + string(nodeName(object)) }}
}
