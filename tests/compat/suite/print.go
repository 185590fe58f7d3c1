package main

import (
	"fmt"
	"io"
	"os"
	"strings"
)

// out is where all of this goes; elsewhere in the tests of this program, as who counts the results of
// `go test` would count what they print.
var out io.Writer = os.Stdout

func printList(cases []*testCase) {
	for _, c := range cases {
		if c.reason() == "" {
			fmt.Fprintln(out, c.id())
		} else {
			fmt.Fprintf(out, "%s (excluded: %s)\n", c.id(), strings.Join(c.needs, ", "))
		}
	}
	printExcluded(cases)
}

// newPrinter returns what shows the end of a case in the words of `go test -v`, and what a test that
// failed had to say.
func newPrinter(cases []*testCase) func(*testPackage, event, string) {
	isCase := map[string]bool{}
	for _, c := range cases {
		isCase[c.id()] = true
	}
	return func(pkg *testPackage, e event, output string) {
		id := pkg.name + "/" + e.Test
		if e.Action == "fail" && e.Test != "" {
			fmt.Fprint(out, output)
		}
		if isCase[id] {
			fmt.Fprintf(out, "--- %s: %s (%.2fs)\n", strings.ToUpper(e.Action), id, e.Elapsed)
		}
	}
}

// printExcluded prints how many cases each package has, and how many are excluded for what.
func printExcluded(cases []*testCase) {
	total, excluded := map[*testPackage]int{}, map[*testPackage]map[string]int{}
	for _, c := range cases {
		if total[c.pkg]++; excluded[c.pkg] == nil {
			excluded[c.pkg] = map[string]int{}
		}
		excluded[c.pkg][c.reason()]++
	}
	for _, pkg := range packages {
		if total[pkg] == 0 {
			continue
		}
		fmt.Fprintf(out, "suite: %d cases in %s, %d excluded\n", total[pkg], pkg.title(),
			total[pkg]-excluded[pkg][""])
		for _, n := range needs {
			if count := excluded[pkg][n.name]; count > 0 {
				fmt.Fprintf(out, "suite: %6d %s: %s\n", count, n.name, n.what)
			}
		}
	}
}

// verdict returns how a case counts. To skip itself a case needs a reason that has nothing to do with
// the server under test, so it must do so before it starts one.
func verdict(c *testCase, result string) string {
	if result == "skip" && c.starts {
		fmt.Fprintf(out, "--- FAIL: %s (it skipped itself after starting a server)\n", c.id())
		return "fail"
	}
	return result
}

// summary prints the totals and returns whether all went well: every case that is not excluded has a
// result, unless only some were asked for, nothing failed, and nothing ran that is on no list.
func summary(cases []*testCase, found results, some bool, retries int) bool {
	count := map[string]int{}
	for _, c := range cases {
		if c.reason() != "" {
			continue
		}
		result := verdict(c, found[c.pkg][c.name])
		count[result]++
		if result == "" && !some {
			fmt.Fprintf(out, "--- FAIL: %s (it did not run)\n", c.id())
		}
	}
	failed := count["fail"] + unlisted(cases, found) + failedParents(cases, found)
	if !some {
		failed += count[""]
	}
	printExcluded(cases)
	ran := count["pass"] + count["skip"] + count["fail"]
	if ran == 0 {
		fmt.Fprintln(out, "--- FAIL: nothing ran")
		failed++
	}
	fmt.Fprintf(out, "suite: %d run: %d passed, %d skipped by the suite itself, %d failed, %d retried\n",
		ran, count["pass"], count["skip"], failed, retries)
	return failed == 0
}

// failedParents returns the number of top-level tests that failed although none of their cases did.
func failedParents(cases []*testCase, found results) int {
	counted := map[string]bool{}
	for _, c := range cases {
		if found[c.pkg][c.name] == "fail" {
			counted[c.testID()] = true
		}
	}
	count := 0
	for _, c := range cases {
		if found[c.pkg][topLevel(c.name)] == "fail" && !counted[c.testID()] {
			fmt.Fprintf(out, "--- FAIL: %s (it failed outside its subtests)\n", c.testID())
			counted[c.testID()] = true
			count++
		}
	}
	return count
}

// unlisted returns how many tests ran of which no case is a part, and which are part of none.
func unlisted(cases []*testCase, found results) int {
	listed, above := map[string]bool{}, map[string]bool{}
	for _, c := range cases {
		listed[c.id()] = true
		for _, parent := range parentsOf(c.id()) {
			above[parent] = true
		}
	}
	count := 0
	for pkg, tests := range found {
		for test := range tests {
			id := pkg.name + "/" + test
			known := listed[id] || above[id]
			for _, parent := range parentsOf(id) {
				known = known || listed[parent]
			}
			if !known {
				fmt.Fprintf(out, "--- FAIL: %s (it ran but is not a known test case)\n", id)
				count++
			}
		}
	}
	return count
}
