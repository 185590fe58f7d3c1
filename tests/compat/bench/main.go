// Bench compares kvorum with etcd v3.7 on one machine in one run: ./dev bench calls it.
//
// Every round runs each session of workloads (sessions.go) on a fresh server of each kind, or with
// --members on a fresh cluster of each, one after the other, never both at once; which goes first
// changes from round to round, so that a machine that gets slower over time favours neither. The
// report has the median over the rounds and the ratio of the medians. On a shared machine only the
// ratios and the CPU time per operation mean much.
//
// Calls are driven by etcd's own load generator, what it lacks by clientv3. A server's CPU time and
// memory are asked of the kernel, so this runs on Linux only.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"kvorum/tests/compat/peers"
)

const quickBudget = 10 * time.Minute

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	plan, jsonPath, err := parseFlags(args)
	if err != nil {
		return err
	}
	report, err := plan.Execute(ctx)
	if err != nil {
		return err
	}
	report.WriteTable(os.Stdout)
	encoded, err := json.MarshalIndent(report, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(jsonPath, append(encoded, '\n'), 0o644); err != nil {
		return err
	}
	fmt.Printf("\nAll runs: %s\n", jsonPath)
	if report.hasPlot() {
		if err := writePlot(report, strings.TrimSuffix(jsonPath, ".json")+".svg"); err != nil {
			return err
		}
	}
	return report.FirstFailure()
}

func writePlot(report *Report, path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	report.WritePlot(file)
	fmt.Printf("Plot: %s\n", path)
	return file.Close()
}

func parseFlags(args []string) (Plan, string, error) {
	build := filepath.Join(peers.SourceRoot(), "build")
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	quick := flags.Bool("quick", false, "fewer operations; without --rounds, no new round after "+quickBudget.String())
	rounds := flags.Int("rounds", 3, "how often each workload runs on each server")
	only := flags.String("run", "", "only sessions with a workload that matches this regular expression;\n"+
		"the \"big\" ones, of kvorum alone, and \"growth\", which draws a plot, run only if it has that word")
	bigGiB := flags.Int64("big-gib", fullSizes.BigBytes>>30, "of values in the store of the big workloads")
	kvorum := flags.String("kvorum", filepath.Join(build, "release", "kvorum"), "binary to measure")
	against := flags.String("against", peers.ToolPath("etcd"),
		"binary to compare with, which may be another kvorum: its figures stand under \"etcd\"")
	dir := flags.String("dir", filepath.Join(build, "bench"), "where data directories are made: on a disk")
	members := flags.Int("members", 1, "of each cluster; more than one have workloads of their own")
	secure := flags.Bool("tls", false, "puts and gets with TLS, and certificates on both sides")
	auth := flags.Bool("auth", false, "puts and gets of a user, with authentication on")
	port := flags.Int("port", 23790, "the first of two ports of 127.0.0.1 for each member")
	jsonPath := flags.String("json", "", "file the results are written to (default build/bench.json, "+
		"with more members than one build/bench-MEMBERS.json, with TLS build/bench-tls[-MEMBERS].json, and\n"+
		"likewise -auth)")
	if err := flags.Parse(args); err != nil {
		return Plan{}, "", err
	}
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return Plan{}, "", err
	}
	if *rounds < 1 || flags.NArg() > 0 {
		return Plan{}, "", fmt.Errorf("--rounds %d, arguments %q: at least one round, no arguments",
			*rounds, flags.Args())
	}
	if *members < 1 || *members == 2 {
		return Plan{}, "", fmt.Errorf("--members %d: one, or enough of them to go on without one", *members)
	}
	if *bigGiB < 1 {
		return Plan{}, "", fmt.Errorf("--big-gib %d: at least one", *bigGiB)
	}
	if *jsonPath == "" {
		*jsonPath = filepath.Join(build, resultName(*members, *secure, *auth))
	}
	plan := Plan{Sizes: fullSizes, Rounds: *rounds, Only: pattern, Dir: *dir, Members: *members, Port: *port,
		TLS: *secure, Auth: *auth, Progress: os.Stderr, Generator: peers.ToolPath("benchmark"), Drain: peers.ToolPath("drain"),
		BareStore: bareStorePath(), Reference: *against, Kvorum: *kvorum}
	if *quick {
		plan.Sizes, plan.Budget = quickSizes, quickBudget
	}
	flags.Visit(func(given *flag.Flag) {
		if given.Name == "rounds" {
			plan.Budget = 0
		}
	})
	plan.Sizes.BigBytes = *bigGiB << 30
	return plan, *jsonPath, nil
}

func bareStorePath() string {
	return filepath.Join(peers.SourceRoot(), "build", "release", "tests", "bench", "bare_store")
}

func resultName(members int, secure, auth bool) string {
	name := "bench"
	if secure {
		name += "-tls"
	}
	if auth {
		name += "-auth"
	}
	if members > 1 {
		name += fmt.Sprintf("-%d", members)
	}
	return name + ".json"
}
