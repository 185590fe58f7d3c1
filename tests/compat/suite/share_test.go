package main

import (
	"fmt"
	"testing"
)

func TestSharesCoverEveryTestOnceAndTheCoreAlways(t *testing.T) {
	cases := []*testCase{{name: "TestKVPut/TLS"}}
	for i := range 30 {
		for _, subtest := range []string{"TLS", "NoTLS"} {
			cases = append(cases, &testCase{name: fmt.Sprintf("TestMember%d/%s", i, subtest)})
		}
	}
	shares := map[string][]uint32{}
	for index := uint32(1); index <= 3; index++ {
		for _, c := range (&share{index: index, count: 3}).filter(cases) {
			shares[c.name] = append(shares[c.name], index)
		}
	}
	if got := shares["TestKVPut/TLS"]; len(got) != 3 {
		t.Errorf("the core test is in shares %v, want all three", got)
	}
	for _, c := range cases[1:] {
		got, sibling := shares[c.name], shares[topLevel(c.name)+"/TLS"]
		if len(got) != 1 || len(sibling) != 1 || got[0] != sibling[0] {
			t.Errorf("%s is in shares %v and its sibling in %v, want the same single share", c.name, got, sibling)
		}
	}
	if got := len((&share{}).filter(cases)); got != len(cases) {
		t.Errorf("without -share, %d of %d cases run", got, len(cases))
	}
}

func TestInvalidSharesAreRejected(t *testing.T) {
	var s share
	for _, value := range []string{"", "2", "0/3", "4/3", "1/0", "-1/3", "1/3/5", "a/b"} {
		if s.Set(value) == nil {
			t.Errorf("-share %q was accepted", value)
		}
	}
	if err := s.Set("2/3"); err != nil || s != (share{index: 2, count: 3}) {
		t.Errorf("-share 2/3 gave %v, %v", s, err)
	}
}
