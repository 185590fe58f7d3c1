//go:build pins

package upstream

// These imports are never compiled. They make `go mod tidy` keep the dependencies of Kubernetes'
// integration and conformance tests, which ../sidebyside builds.
import (
	_ "k8s.io/apiextensions-apiserver/test/integration"
	_ "k8s.io/kubernetes/test/e2e"
	_ "k8s.io/kubernetes/test/integration/etcd"
	_ "k8s.io/kubernetes/test/integration/framework"
	_ "k8s.io/kubernetes/test/integration/util"
)
