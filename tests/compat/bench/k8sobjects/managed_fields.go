package k8sobjects

// This file derives an object's managedFields, which are about half of a pod's size.

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// listKeys names the fields that identify an element, for each list whose elements are tracked
// separately. All other lists are atomic.
var listKeys = map[string][]string{
	"conditions": {"type"}, "containers": {"name"}, "env": {"name"}, "imagePullSecrets": {"name"},
	"initContainers": {"name"}, "ownerReferences": {"uid"}, "podIPs": {"ip"},
	"ports": {"containerPort", "protocol"}, "topologySpreadConstraints": {"topologyKey", "whenUnsatisfiable"},
	"volumeMounts": {"mountPath"}, "volumes": {"name"},
}

// atomicFields are the structures and maps that are tracked as a whole.
var atomicFields = map[string]bool{
	"configMapKeyRef": true, "fieldRef": true, "labelSelector": true, "nodeSelector": true,
	"ownerReferences": true, "secretKeyRef": true,
}

// managedBy returns the entry of a manager that has set the given parts of an object.
func managedBy(manager, apiVersion, subresource string, at metav1.Time, parts map[string]any) metav1.ManagedFieldsEntry {
	var decoded map[string]any
	if err := json.Unmarshal(must(json.Marshal(parts)), &decoded); err != nil {
		panic(err)
	}
	fields := map[string]any{}
	for name, part := range decoded {
		set := fieldSet(name, part)
		delete(set, ".") // No manager owns metadata, spec or status itself.
		fields["f:"+name] = set
	}
	return metav1.ManagedFieldsEntry{
		Manager: manager, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: apiVersion, Time: &at,
		FieldsType: "FieldsV1", FieldsV1: &metav1.FieldsV1{Raw: must(json.Marshal(fields))}, Subresource: subresource,
	}
}

// fieldSet returns the FieldsV1 form of a decoded JSON value that is stored under the name.
func fieldSet(name string, value any) map[string]any {
	set := map[string]any{}
	switch value := value.(type) {
	case map[string]any:
		if !atomicFields[name] {
			for child, content := range value {
				set["f:"+child] = fieldSet(child, content)
			}
		}
	case []any:
		if keys := listKeys[name]; keys != nil {
			for _, element := range value {
				identity := map[string]any{}
				for _, key := range keys {
					identity[key] = element.(map[string]any)[key]
				}
				set["k:"+string(must(json.Marshal(identity)))] = fieldSet(name, element)
			}
		}
	}
	if len(set) > 0 {
		set["."] = struct{}{}
	}
	return set
}
