// Runs etcd's own tests/common and tests/e2e, in the form that drives a server binary, etcdctl and
// etcdutl (build tag e2e), against kvorum.
//
// The list of what there is to run comes from the tests themselves: every one is once given a server
// that only writes down how it was started and ends (probe.go). Taken off that list is what needs
// something kvorum does not have (needs.go, needs.txt), and nothing else. The rest runs, each test in a
// process of its own, several at a time (place.go, run.go), and each case must report a result.
// Only the tests in retries.txt are retried after a failure (retry.go).
//
//	go run ./suite [-list] [-delays] [-run REGEX] [-jobs N] [PACKAGE...]
//	go run ./suite [-list] [-full] [-run REGEX] [-count N] robustness
//
// A package is common, e2e, or e2e-kvorumutl: those tests of e2e that use etcdutl, with kvorumutl in
// its place. Where a test wants an older release beside the new one, it gets etcd 3.6.
// The package robustness has its own runner (robustness.go), and -run matches its cases by their full names.
//
// The binary under test is $KVORUM_BIN; kvorumutl is $KVORUMUTL_BIN or lies beside it. Tests that set
// failpoints run if $KVORUM_FAILPOINT_BIN names a server that has them. Where the machine allows no
// network namespaces, the ports 20000 to 20024 have to be free.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"kvorum/tests/compat/peers"
)

// options are the arguments.
type options struct {
	list     bool
	only     string
	jobs     int
	delays   bool
	full     bool
	count    int
	packages []string
}

func main() {
	var o options
	flag.BoolVar(&o.list, "list", false, "list every test case, with the reason if it is excluded, and exit")
	flag.StringVar(&o.only, "run", "", "run only the cases that match, as `go test -run` does")
	flag.IntVar(&o.jobs, "jobs", 2*runtime.NumCPU()+1, "number of tests to run in parallel; they mostly wait")
	flag.BoolVar(&o.delays, "delays", false, "also run the latency tests, which require an idle host")
	flag.BoolVar(&o.full, "full", false, "robustness: also inject each failpoint in turn")
	flag.IntVar(&o.count, "count", 1, "robustness: run each case `N` times")
	flag.Parse()
	o.packages = flag.Args()
	ok, err := suite(o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
	}
	if !ok || err != nil {
		os.Exit(1)
	}
}

// suite returns whether every case that ran passed or skipped itself.
func suite(o options) (bool, error) {
	chosen, err := choose(o.packages)
	if err != nil {
		return false, err
	}
	only, err := newSelection(o.only)
	if err != nil {
		return false, err
	}
	if o.delays {
		meet(quiet)
	}
	if o.full {
		meet(full)
	}
	if os.Getenv(failpointEnv) != "" {
		meet(failpoint)
	}
	dir, err := os.MkdirTemp("", "kvorum-suite-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(dir)
	at := newPlace(dir)
	if err := at.portsFree(); err != nil {
		return false, err
	}
	cases, err := list(at, chosen, at.jobs(o.jobs))
	if err != nil {
		return false, err
	}
	retryable, err := parseRetries(retryList, cases)
	if err != nil {
		return false, err
	}
	if o.list {
		printList(cases)
		return true, nil
	}
	if chosen[0] == robustness {
		return runRobustness(at, cases, o)
	}
	bin, err := binaries(dir)
	if err != nil {
		return false, err
	}
	r := runner{at: at, bin: bin, only: only, report: newPrinter(cases), retryable: retryable}
	found, err := r.runAll(cases, at.jobs(o.jobs))
	if err != nil {
		return false, err
	}
	return summary(cases, found, o.only != "", r.retries), nil
}

// list returns the cases of the packages, with all they need.
func list(at *place, chosen []*testPackage, jobs int) ([]*testCase, error) {
	if err := build(at.dir, chosen); err != nil {
		return nil, err
	}
	if err := peers.BuildTools(); err != nil {
		return nil, err
	}
	cases, err := probe(at, chosen, jobs)
	if err != nil {
		return nil, err
	}
	return cases, addNeeds(cases, table)
}

// programs says which ones a test runs.
type programs int

const (
	ordinary       programs = iota // the server under test, and the original's tools
	withKvorumutl                  // in place of etcdutl
	withFailpoints                 // in the server, if there is one that has them
	firstLeads                     // those, and the member named -0 is a new cluster's first leader
	lastLeads                      // likewise the one named -2, and snapshots are sent as bbolt files
)

// Names a server built with the preset failpoints.
const failpointEnv = "KVORUM_FAILPOINT_BIN"

// binaries makes the directories with what the tests look for: the server by etcd's name, the tools, and
// the older release.
func binaries(dir string) (map[programs]string, error) {
	kvorum, err := peers.KvorumPath()
	if err != nil {
		return nil, err
	}
	kvorumutl, err := peers.KvorumutlPath()
	if err != nil {
		return nil, err
	}
	failing := cmp.Or(os.Getenv(failpointEnv), kvorum)
	servers := map[programs]string{
		ordinary: kvorum, withKvorumutl: kvorum, withFailpoints: failing,
		firstLeads: filepath.Join(dir, "first-leads"), lastLeads: filepath.Join(dir, "last-leads"),
	}
	err = errors.Join(writeLeader(servers[firstLeads], failing, 0, "auto"),
		writeLeader(servers[lastLeads], failing, 2, "bbolt"))
	if err != nil {
		return nil, err
	}
	bin := map[programs]string{}
	for of, server := range servers {
		path := filepath.Join(dir, fmt.Sprintf("bin-%d", of))
		bin[of] = path
		if err := os.Mkdir(path, 0o700); err != nil {
			return nil, err
		}
		if of == withKvorumutl {
			err = os.Symlink(kvorumutl, filepath.Join(path, "etcdutl"))
		}
		older := peers.ToolPath("etcd-3.6")
		err = errors.Join(err, os.Symlink(server, filepath.Join(path, "etcd")),
			os.Symlink(older, filepath.Join(path, "etcd-last-release")), linkTools(path))
		if err != nil {
			return nil, err
		}
	}
	return bin, nil
}

// writeLeader makes a program that runs the server, and has the member whose name ends in that number stand
// for election before any other.
func writeLeader(path, server string, member int, snapshotFormat string) error {
	return os.WriteFile(path, fmt.Appendf(nil, `#!/bin/sh
export ETCD_INITIAL_ELECTION_TICK_ADVANCE=false ETCD_ELECTION_TIMEOUT=2000 ETCD_SNAPSHOT_SEND_FORMAT=%s
case "$*" in *-test-%d\ *) ETCD_ELECTION_TIMEOUT=1000 ;; esac
exec '%s' "$@"
`, snapshotFormat, member, server), 0o700)
}

// linkTools puts the original's tools into a directory that does not have them yet.
func linkTools(bin string) error {
	var err error
	for _, name := range []string{"etcdctl", "etcdutl"} {
		linkErr := os.Symlink(peers.ToolPath(name), filepath.Join(bin, name))
		if !errors.Is(linkErr, os.ErrExist) {
			err = errors.Join(err, linkErr)
		}
	}
	return err
}
