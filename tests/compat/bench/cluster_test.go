package main

import (
	"slices"
	"testing"
)

func TestMembersOfAClusterKnowEachOther(t *testing.T) {
	cluster := newCluster("etcd", "/data", 3, 20000, nil)
	const all = "bench0=http://127.0.0.1:20001,bench1=http://127.0.0.1:20003,bench2=http://127.0.0.1:20005"
	for i, member := range cluster {
		if !slices.Contains(member.flags(), "--initial-cluster="+all) {
			t.Errorf("member %d: %q", i, member.flags())
		}
	}
	if got := cluster.endpoints(); got != "127.0.0.1:20000,127.0.0.1:20002,127.0.0.1:20004" {
		t.Errorf("endpoints %s", got)
	}
}
