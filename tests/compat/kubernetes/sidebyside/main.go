// Command sidebyside runs Kubernetes' own tests on kvorum and on etcd, and compares the results.
// `./dev compat kubernetes side-by-side` starts it; see tests/compat/kubernetes/README.md.
//
// It saves each result as the test ends, and a later run continues with the tests that have no
// verdict. Its exit status is 0 if etcd shares every failure, 1 if not or if no test has passed, and
// 2 if a suite could not run or a signal stopped the run.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"syscall"
	"time"
)

// suites returns every suite.
func suites(workspace Workspace) []Suite {
	var all []Suite
	all = append(all, integrationSuites(workspace)...)
	all = append(all, conformanceSuites(workspace)...)
	return all
}

type options struct {
	root, dir, kvorum, etcd      string
	suites, tests                regexp.Regexp
	budget                       time.Duration
	parallel                     int
	report, again, acceptEarlier bool
}

func parseOptions() *options {
	o := &options{}
	all := regexp.MustCompile("")
	flag.StringVar(&o.root, "root", ".", "Root of the repository.")
	flag.StringVar(&o.dir, "dir", "", "Directory for all output (default ROOT/build/side-by-side).")
	flag.StringVar(&o.kvorum, "kvorum", os.Getenv("KVORUM_BIN"), "Path of kvorum.")
	flag.StringVar(&o.etcd, "etcd", "", "Path of etcd (default ROOT/tests/compat/bin/etcd).")
	flag.TextVar(&o.suites, "suite", all, "Run and report only the suites that match this `regexp`.")
	flag.TextVar(&o.tests, "run", all, "Run only the tests that match this `regexp`.")
	flag.DurationVar(&o.budget, "budget", 0, "Stop after this time, including builds. 0 is unlimited.")
	flag.IntVar(&o.parallel, "parallel", runtime.NumCPU(), "Number of tests that run at the same time.")
	flag.BoolVar(&o.report, "report", false, "Print the results, and run nothing.")
	flag.BoolVar(&o.again, "again", false, "Discard the results of failed tests, and run them again.")
	flag.BoolVar(&o.acceptEarlier, "accept-earlier", false, "Count tests that passed on another build.")
	flag.Parse()
	if flag.NArg() > 0 || o.parallel < 1 || o.budget < 0 || o.kvorum == "" {
		flag.Usage()
		os.Exit(2)
	}
	o.dir = cmp.Or(o.dir, filepath.Join(o.root, "build/side-by-side"))
	o.etcd = cmp.Or(o.etcd, filepath.Join(o.root, "tests/compat/bin/etcd"))
	return o
}

func main() {
	var succeeded bool
	var err error
	switch filepath.Base(os.Args[0]) {
	case sandboxProgram:
		succeeded, err = sandboxMain(os.Args[1:])
	case witnessProgram:
		succeeded, err = witnessMain(os.Args[1:])
	default:
		succeeded, err = compare(parseOptions())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "side-by-side:", err)
		os.Exit(2)
	}
	if !succeeded {
		os.Exit(1)
	}
}

// compare runs the tests, prints the report, and returns whether etcd shares every failure.
func compare(o *options) (bool, error) {
	workspace, err := newWorkspace(o.root, o.dir)
	if err != nil {
		return false, err
	}
	servers := map[string]Server{}
	for name, path := range map[string]string{kvorum: o.kvorum, etcd: o.etcd} {
		if servers[name], err = identifyServer(name, path); err != nil {
			return false, err
		}
	}
	var tracked []trackedSuite
	for _, suite := range suites(workspace) {
		if !o.suites.MatchString(suite.Info().Name) {
			continue
		}
		dir := filepath.Join(workspace.Dir, "results", suite.Info().Name)
		journal, err := readJournal(dir, selector{servers, o.acceptEarlier})
		if err != nil {
			return false, err
		}
		tracked = append(tracked, trackedSuite{suite, journal})
	}
	if tracked == nil {
		return false, fmt.Errorf("no suite matches %q", &o.suites)
	}
	timeDir := filepath.Join(workspace.Dir, "runs")
	var runErr error
	if !o.report {
		stop := trackMachineTime(timeDir)
		runErr = runWithinBudget(o, servers, tracked)
		runErr = errors.Join(runErr, stop())
	}
	used, err := totalMachineTime(timeDir)
	report := newReport(tracked)
	report.print(os.Stdout, used)
	return report.succeeded(), errors.Join(runErr, err)
}

func runWithinBudget(o *options, servers map[string]Server, suites []trackedSuite) error {
	if os.Geteuid() != 0 {
		return errors.New("the tests run in namespaces, which requires root")
	}
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	// Under nohup, SIGHUP stays ignored.
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	signalled, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	ctx := signalled
	if o.budget > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.budget)
		defer cancel()
	}
	r := runner{servers: servers, selected: &o.tests, again: o.again, parallel: o.parallel,
		progress: os.Stderr}
	err := r.run(ctx, suites)
	if signalled.Err() != nil {
		return errors.Join(err, errors.New("stopped; run the command again to resume"))
	}
	return err
}
