package main

import (
	_ "embed"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// need is something a test cannot do without.
type need struct {
	name   string
	what   string         // for the reader of a summary
	met    bool           // kvorum has it: a test that needs it runs
	inArgs *regexp.Regexp // shows in what a server is started with; nil if only the table knows
}

// needs are the reasons a case may be excluded for; there is no other. One that needs several things is
// excluded for the first of them that is not met. Once kvorum has one, met says so, and nothing else
// changes: what else its tests need is known already.
var needs = []need{
	{name: "tls", what: "requires TLS", met: true,
		inArgs: regexp.MustCompile(`[= ,](https|unixs)://|--(peer-)?(auto-tls|cert-file)\b`)},
	{name: "auto-tls", what: "repeats a TLS test with --auto-tls; skipped if COMPAT_SHORT is set",
		met:    os.Getenv("COMPAT_SHORT") == "",
		inArgs: regexp.MustCompile(` --auto-tls\b.* --peer-auto-tls\b| --peer-auto-tls\b.* --auto-tls\b`)},
	{name: "discovery", what: "requires a discovery service", met: true,
		inArgs: regexp.MustCompile(`--discovery-`)},
	{name: "config-file", what: "requires a configuration file", met: true,
		inArgs: regexp.MustCompile(`--config-file\b`)},
	{name: "proxy", what: "tests etcd's gRPC proxy or gateway, which are separate programs"},
	{name: "bbolt-txn", what: "panics between the steps of a bbolt transaction; kvorum writes one RocksDB batch"},
	{name: "defrag-rename", what: "panics before a defragmented file is renamed; kvorum rewrites SST files"},
	{name: "forced-commit", what: "panics after the commit that etcd forces to schedule a compaction; " +
		"kvorum forces none"},
	{name: full, what: "runs only with -full"},
	{name: failpoint, what: "requires a binary with failpoints in $" + failpointEnv,
		inArgs: regexp.MustCompile(`^gofail `)},
	{name: paused, what: "uses failpoints only for delays, and also runs without them", met: true,
		inArgs: regexp.MustCompile(`^(gofail )?paused `)},
	{name: "blocked", what: "expects defragmentation to block clients, or to fail with an injected error"},
	{name: firstLags, what: "expects the first member to lag while its responses are dropped", met: true},
	{name: lastLags, what: "expects the last member to lag likewise, and to receive a bbolt file", met: true},
	{name: "bbolt", what: "edits a killed member's bbolt file, which kvorum writes only at shutdown"},
	{name: "go", what: "requires Go runtime metrics"},
	{name: "newer", what: "requires a feature that the older etcd release in its cluster lacks"},
	{name: "other", what: "does not run any kvorum binary"},
	{name: quiet, what: "measures millisecond latencies; run it with -delays on an idle host"},
}

// Failpoints: ports that tests set them by, and those that are set from the start.
const (
	failpoint = "failpoint"
	paused    = "paused"
)

// Members that lag behind while connections to them are cut off, and not those that they open themselves.
// A follower of kvorum sends its answers another way after some seconds and does not lag. One that led
// before does: its successor sends nothing before it has heard from it.
const (
	firstLags = "first-lags"
	lastLags  = "last-lags"
)

// An idle machine, as only a run with -delays has it: tests that need it run last, one by one.
const quiet = "quiet"

// The long form of the robustness suite.
const full = "full"

// meet has the tests run that need nothing else than this.
func meet(name string) {
	for i := range needs {
		needs[i].met = needs[i].met || needs[i].name == name
	}
}

// table names the tests whose need does not show in how their servers are started.
//
//go:embed needs.txt
var table string

// addNeeds notes what the cases need by table, whose lines are "<need> <package>/<test>". A line stands
// for a test with all its subtests, and must tell of one of them what was not known. Lines of packages
// that have no case at all are passed over.
func addNeeds(cases []*testCase, table string) error {
	chosen := map[string]bool{}
	for _, c := range cases {
		chosen[c.pkg.name] = true
	}
	for line := range strings.Lines(table) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, test, _ := strings.Cut(line, " ")
		if !slices.ContainsFunc(needs, func(n need) bool { return n.name == name }) {
			return fmt.Errorf("needs.txt: unknown requirement %q for %q", name, test)
		}
		if pkg, _, _ := strings.Cut(test, "/"); !chosen[pkg] && isPackage(pkg) {
			continue
		}
		used := false
		for _, c := range cases {
			if c.id() == test || strings.HasPrefix(c.id(), test+"/") {
				used = c.addNeed(name) || used
			}
		}
		if !used {
			return fmt.Errorf("needs.txt: %q matches no test case, or is redundant", line)
		}
	}
	return nil
}

// addNeed returns whether it was not known.
func (c *testCase) addNeed(name string) bool {
	if slices.Contains(c.needs, name) {
		return false
	}
	c.needs = append(c.needs, name)
	return true
}

// reason returns why the case is excluded; "" if it is not.
func (c *testCase) reason() string {
	for _, n := range needs {
		if !n.met && slices.Contains(c.needs, n.name) {
			return n.name
		}
	}
	return ""
}

// skipPattern returns what -test.skip needs to leave out the excluded and the passed cases, and no other.
func skipPattern(cases []*testCase, passed ...*testCase) string {
	var patterns []string
	for _, c := range cases {
		if c.reason() == "" && !slices.Contains(passed, c) {
			continue
		}
		elements := strings.Split(c.name, "/")
		for i, element := range elements {
			elements[i] = "^" + regexp.QuoteMeta(element) + "$"
		}
		patterns = append(patterns, strings.Join(elements, "/"))
	}
	return strings.Join(patterns, "|")
}
