// Package upstream pins the release of Kubernetes that is compared with, whose tests of its storage run
// here against kvorum: `./dev compat kubernetes`.
package upstream

import (
	_ "k8s.io/apiserver/pkg/registry/generic/registry"
	_ "k8s.io/apiserver/pkg/storage/cacher"
	_ "k8s.io/apiserver/pkg/storage/etcd3"
	_ "k8s.io/apiserver/pkg/storage/storagebackend/factory"

	// These imports make `go mod tidy` keep the dependencies of the tests that ../sidebyside builds.
	_ "k8s.io/apiextensions-apiserver/test/integration"
	_ "k8s.io/kubernetes/test/e2e"
	_ "k8s.io/kubernetes/test/integration/etcd"
	_ "k8s.io/kubernetes/test/integration/framework"
	_ "k8s.io/kubernetes/test/integration/util"
)
