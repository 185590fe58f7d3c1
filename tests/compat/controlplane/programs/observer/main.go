//go:build clientgo

package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

type version struct{ UID, ResourceVersion string }

// contents returns the version of every cached object, by "resource/namespace/name".
func contents(byResource map[string]cache.SharedIndexInformer) map[string]version {
	versions := map[string]version{}
	for resource, informer := range byResource {
		for _, item := range informer.GetStore().List() {
			object := must(meta.Accessor(item))
			key := resource + "/" + object.GetNamespace() + "/" + object.GetName()
			versions[key] = version{string(object.GetUID()), object.GetResourceVersion()}
		}
	}
	return versions
}

func serveJSON[T any](path string, value func() T) {
	http.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(value()); err != nil {
			log.Print(err)
		}
	})
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: observer KUBECONFIG ADDRESS")
	}
	config := must(clientcmd.BuildConfigFromFlags("", os.Args[1]))
	config.ContentType = runtime.ContentTypeProtobuf
	factory := informers.NewSharedInformerFactory(must(kubernetes.NewForConfig(config)), 0)
	byResource := map[string]cache.SharedIndexInformer{
		"configmaps":  factory.Core().V1().ConfigMaps().Informer(),
		"deployments": factory.Apps().V1().Deployments().Informer(),
		"events":      factory.Core().V1().Events().Informer(),
		"leases":      factory.Coordination().V1().Leases().Informer(),
		"nodes":       factory.Core().V1().Nodes().Informer(),
		"pods":        factory.Core().V1().Pods().Informer(),
		"replicasets": factory.Apps().V1().ReplicaSets().Informer(),
	}
	tracker := newTracker()
	must(byResource["nodes"].AddEventHandler(onChange(tracker.nodeChanged)))
	must(byResource["pods"].AddEventHandler(onChange(tracker.podChanged)))
	must(byResource["deployments"].AddEventHandler(onChange(tracker.deploymentChanged)))
	factory.Start(wait.NeverStop)
	factory.WaitForCacheSync(wait.NeverStop)

	serveJSON("/objects", func() map[string]version { return contents(byResource) })
	serveJSON("/status", tracker.status)
	log.Fatal(http.ListenAndServe(os.Args[2], nil))
}
