package main

import (
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/bench/certs"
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

func TestNothingIsInPlainTextWithTLS(t *testing.T) {
	secure, err := certs.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, member := range newCluster("etcd", "/data", 3, 20000, secure) {
		flags := member.flags()
		if slices.ContainsFunc(flags, func(f string) bool { return strings.Contains(f, "http://") }) {
			t.Errorf("%q", flags)
		}
		for _, authority := range []string{"--trusted-ca-file=", "--peer-trusted-ca-file="} {
			if !slices.Contains(flags, authority+secure.CA) {
				t.Errorf("no %s in %q", authority, flags)
			}
		}
	}
}

func TestAGaugeIsFoundByItsWholeName(t *testing.T) {
	const page = "# HELP a_bytes Of a.\n# TYPE a_bytes gauge\na_bytes_total 1\na_bytes 2.5e+09\nb 3\n"
	if value, err := parseGauge(strings.NewReader(page), "a_bytes"); err != nil || value != 2.5e9 {
		t.Errorf("got %v, %v", value, err)
	}
	if _, err := parseGauge(strings.NewReader(page), "a"); err == nil {
		t.Error("found what is not there")
	}
}
