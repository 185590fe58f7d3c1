package main

import (
	"strings"
	"testing"
)

// attempts parses outcomes such as "failed:a,b passed", where a and b are failed subtests.
func attempts(text string) (results []Result) {
	for _, field := range strings.Fields(text) {
		outcome, subtests, found := strings.Cut(field, ":")
		result := Result{Outcome: Outcome(outcome)}
		if found {
			result.FailedSubtests = strings.Split(subtests, ",")
		}
		results = append(results, result)
	}
	return results
}

func TestVerdictOfAHistory(t *testing.T) {
	for _, c := range []struct {
		onKvorum, onEtcd string
		verdict          verdict
		next             string
	}{
		{"", "", undecided, kvorum},
		{"", "passed", undecided, kvorum},
		{"failed", "", undecided, etcd},
		{"passed", "passed", passesOnBoth, ""},
		{"failed", "failed", failsOnBoth, ""},
		{"skipped", "skipped", skippedOnBoth, ""},
		{"unused", "unused", usesNoStore, ""},

		{"failed", "passed", undecided, kvorum},
		{"failed failed", "passed", undecided, kvorum},
		{"failed failed passed", "passed", passesOnBoth, ""},
		{"failed failed failed", "passed", failsOnlyOnKvorum, ""},
		{"passed", "failed", undecided, etcd},
		{"passed", "failed failed failed", failsOnlyOnEtcd, ""},

		// A test that avoids kvorum, but runs on etcd, has not passed.
		{"skipped skipped skipped", "passed", failsOnlyOnKvorum, ""},
		{"unused unused unused", "passed", failsOnlyOnKvorum, ""},

		{"crashed", "passed", failsOnlyOnKvorum, ""},
		{"crashed", "failed", failsOnlyOnKvorum, ""},
		{"passed", "crashed", undecided, etcd},

		{"failed:a", "failed:a,b", failsOnBoth, ""},
		{"failed:a,b", "failed:a", undecided, kvorum},
		{"failed:a,b failed:a,c", "failed:a", failsOnBoth, ""},
		{"failed:a,b failed:a,b failed:a,b", "failed:a", failsOnlyOnKvorum, ""},
	} {
		verdict, next := history{kvorum: attempts(c.onKvorum), etcd: attempts(c.onEtcd)}.judge()
		if verdict != c.verdict || next != c.next {
			t.Errorf("%+v: got verdict %d and next server %q", c, verdict, next)
		}
	}
}
