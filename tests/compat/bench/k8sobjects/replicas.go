package k8sobjects

// This file names the pods of a number of Deployments.

import (
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	suffixLength = 5
	suffixes     = 27 * 27 * 27 * 27 * 27 // of that length, in nameAlphabet
)

// replicas divides pods evenly among Deployments, so that their paths ascend with their numbers.
type replicas struct {
	pods        int
	deployments []deployment // in the order of their pods
}

func newReplicas(pods int, deployments []deployment) replicas {
	slices.SortFunc(deployments, func(a, b deployment) int { return strings.Compare(a.pathPrefix(), b.pathPrefix()) })
	return replicas{pods, deployments}
}

func (d deployment) pathPrefix() string { return d.namespace + "/" + d.replicaSet() + "-" }

// deploymentOf returns the index of a pod's Deployment.
func (r replicas) deploymentOf(pod int) int { return pod * len(r.deployments) / r.pods }

// firstOf returns the first pod of a Deployment.
func (r replicas) firstOf(deployment int) int {
	return (deployment*r.pods + len(r.deployments) - 1) / len(r.deployments)
}

// path returns "NAMESPACE/NAME".
func (r replicas) path(pod int) string {
	return r.deployments[r.deploymentOf(pod)].pathPrefix() + r.suffix(pod)
}

func (r replicas) name(pod int) []byte {
	return []byte(r.deployments[r.deploymentOf(pod)].replicaSet() + "-" + r.suffix(pod))
}

// suffix returns a random suffix from the pod's own interval, so that the names ascend.
func (r replicas) suffix(pod int) string {
	replica, interval := pod-r.firstOf(r.deploymentOf(pod)), suffixes/r.firstOf(1)
	number := replica*interval + int(rand.NewPCG(uint64(pod), 1<<62).Uint64()%uint64(interval))
	name := make([]byte, suffixLength)
	for i := suffixLength - 1; i >= 0; i-- {
		name[i], number = nameAlphabet[number%len(nameAlphabet)], number/len(nameAlphabet)
	}
	return string(name)
}
