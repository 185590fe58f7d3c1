package main

import "slices"

// maxAttempts limits how often a test runs on one server while its two results differ.
const maxAttempts = 3

// A verdict compares the results of one test on the two servers.
type verdict int

const (
	undecided verdict = iota
	passesOnBoth
	failsOnBoth
	failsOnlyOnKvorum
	failsOnlyOnEtcd
	skippedOnBoth
	usesNoStore
)

// A history holds the attempts of one test, by the name of the server, oldest first.
type history map[string][]Result

// outcomeRanks orders the outcomes. The server with the lower rank has the worse result.
var outcomeRanks = map[Outcome]int{Crashed: 0, Failed: 0, Skipped: 1, Unused: 2, Passed: 3}

// judge returns the verdict. If that is undecided, it also returns the name of the server on which
// the test must run next.
func (h history) judge() (verdict, string) {
	for _, server := range []string{kvorum, etcd} {
		if len(h[server]) == 0 {
			return undecided, server
		}
	}
	ours, theirs := h.last(kvorum).Outcome, h.last(etcd).Outcome
	bothFail := outcomeRanks[ours] == 0 && outcomeRanks[theirs] == 0
	switch {
	case ours == Crashed:
		return failsOnlyOnKvorum, ""
	case outcomeRanks[ours] < outcomeRanks[theirs], bothFail && h.hasUnsharedSubtestFailure():
		return h.repeatOr(kvorum, failsOnlyOnKvorum)
	case outcomeRanks[ours] > outcomeRanks[theirs]:
		return h.repeatOr(etcd, failsOnlyOnEtcd)
	case bothFail:
		return failsOnBoth, ""
	case ours == Skipped:
		return skippedOnBoth, ""
	case ours == Unused:
		return usesNoStore, ""
	default:
		return passesOnBoth, ""
	}
}

func (h history) last(server string) Result { return h[server][len(h[server])-1] }

func (h history) endsInFailure(server string) bool {
	return len(h[server]) > 0 && outcomeRanks[h.last(server).Outcome] == 0
}

func (h history) repeatOr(server string, final verdict) (verdict, string) {
	if len(h[server]) < maxAttempts {
		return undecided, server
	}
	return final, ""
}

// hasUnsharedSubtestFailure reports whether a subtest has failed in every attempt on kvorum, and in
// no attempt on etcd.
func (h history) hasUnsharedSubtestFailure() bool {
	return slices.ContainsFunc(h.last(kvorum).FailedSubtests, func(subtest string) bool {
		return h.failures(kvorum, subtest) == len(h[kvorum]) && h.failures(etcd, subtest) == 0
	})
}

func (h history) failures(server, subtest string) (count int) {
	for _, result := range h[server] {
		if slices.Contains(result.FailedSubtests, subtest) {
			count++
		}
	}
	return count
}

// repeats returns the number of attempts after the first on each server.
func (h history) repeats() int { return max(len(h[kvorum])-1, 0) + max(len(h[etcd])-1, 0) }
