package controlplane

import (
	"fmt"
	"slices"
)

// A run is valid if its last phase starts at least this share of the pods that the churn requests.
const minimumChurn = 0.75

// differences describes each object on which the informers and a list disagree.
func differences(cached, listed objects) []string {
	var found []string
	for key, want := range listed {
		if have, exists := cached[key]; !exists {
			found = append(found, key+" is missing from the informer")
		} else if have != want {
			found = append(found, fmt.Sprintf("%s is %v in the informer, but %v in the list", key, have, want))
		}
	}
	for key := range cached {
		if _, exists := listed[key]; !exists {
			found = append(found, key+" is only in the informer")
		}
	}
	slices.Sort(found)
	return found
}

// failures returns the verdicts that a run fails by itself.
func (o outcome) failures() []string {
	var failed []string
	if n := len(o.InformerDifferences); n > 0 {
		failed = append(failed, fmt.Sprintf("the informers differ from a fresh list in %d objects, first: %s",
			n, o.InformerDifferences[0]))
	}
	if n := len(o.LostWrites); n > 0 {
		failed = append(failed, fmt.Sprintf("%d acknowledged writes are lost, first: %s", n, o.LostWrites[0]))
	}
	if o.AcknowledgedWrites == 0 || o.ListedObjects == 0 || o.Steady.Storage.Requests == 0 {
		failed = append(failed, "the run has measured nothing")
	}
	if want := churnRate(o.Nodes); o.Steady.PodsPerSecond < minimumChurn*want {
		failed = append(failed, fmt.Sprintf("the churn has not recovered: %.1f pods/s instead of %.1f",
			o.Steady.PodsPerSecond, want))
	}
	return failed
}

// judge returns all verdicts that the two runs fail.
func judge(etcd, kvorum outcome) []string {
	if etcd.Nodes != kvorum.Nodes {
		return []string{fmt.Sprintf("the runs are not comparable: %d nodes on etcd, %d on kvorum",
			etcd.Nodes, kvorum.Nodes)}
	}
	var failed []string
	for _, failure := range etcd.failures() {
		failed = append(failed, "on etcd, "+failure)
	}
	for _, failure := range kvorum.failures() {
		failed = append(failed, "on kvorum, "+failure)
	}
	if kvorum.FailedNodes > etcd.FailedNodes {
		failed = append(failed, fmt.Sprintf("%d nodes became NotReady on kvorum, and %d on etcd",
			kvorum.FailedNodes, etcd.FailedNodes))
	}
	if kvorum.LostLeaderships > etcd.LostLeaderships {
		failed = append(failed, fmt.Sprintf("controllers lost %d leaderships on kvorum, and %d on etcd",
			kvorum.LostLeaderships, etcd.LostLeaderships))
	}
	return failed
}
