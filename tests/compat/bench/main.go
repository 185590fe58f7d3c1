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
	"cmp"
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
	runIfChildProcess()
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
	fmt.Printf("\nRaw results: %s\n", jsonPath)
	return report.FirstFailure()
}

func parseFlags(args []string) (Plan, string, error) {
	build := filepath.Join(peers.SourceRoot(), "build")
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	quick := flags.Bool("quick", false, "run fewer operations; without --rounds, start no round that\n"+
		"would take the total time beyond "+quickBudget.String())
	rounds := flags.Int("rounds", 3, "number of times that each workload runs on each server")
	only := flags.String("run", "", "run only the groups of workloads in which a name matches this regular expression;\n"+
		"\"deployed\", \"large\", \"lists\", \"lists-cached\", \"apiserver-start\",\n"+
		"\"slow-disk\", \"flood\", \"distance\", \"deletion\", \"snap-db\" (kvorum only) and\n"+
		"\"growth\" (the sweep \"growth-shape\") run only if it contains that word")
	phases := flags.String("phases", "", "comma-separated phases of \"deployed\", \"large\", \"lists\", \"apiserver-start\" or \"growth-shape\" to run,\n"+
		"such as \"update\" (default all); the first phase, which stores the objects, always runs")
	servers := flags.String("servers", "", "comma-separated servers to measure: \"kvorum\", \"etcd\" or both\n"+
		"(default both, but only kvorum for \"large\")")
	pods := flags.Int("pods", 0, fmt.Sprintf("number of pods in \"deployed\" (default %d, or %d with --quick)",
		fullSizes.DeployedPods, quickSizes.DeployedPods))
	rate := flags.Int("rate", fullSizes.DeployedRate, "updates per second in \"deployed\", \"snap-db\" and \"slow-disk\"")
	window := flags.Duration("window", 0, fmt.Sprintf("duration of the updates in \"deployed\" and \"snap-db\", \"large\", \"slow-disk\" and \"flood\"\n"+
		"(default %v, %v, %v and %v, or %v, %v, %v and %v with --quick),\n"+
		"of the requests in \"distance\" (default %v),\n"+
		"and the minimum duration of each measurement in \"lists\" (default %v, or %v with --quick)",
		fullSizes.DeployedWindow, fullSizes.LargeWindow, fullSizes.SlowDiskWindow, fullSizes.FloodWindow,
		quickSizes.DeployedWindow, quickSizes.LargeWindow, quickSizes.SlowDiskWindow, quickSizes.FloodWindow,
		fullSizes.DistanceWindow, fullSizes.ListWindow, quickSizes.ListWindow))
	largeGB := flags.Float64("large-gb", float64(fullSizes.LargeBytes)/1e9, "logical size of the \"large\" cluster, in GB")
	nodes := flags.Int("nodes", fullSizes.LargeNodes, "number of Kubernetes nodes whose traffic the \"large\" cluster receives")
	memberMiB := flags.Int64("member-mib", fullSizes.MemberBytes>>20, "memory limit of each member in \"large\", in MiB;\n"+
		"if given, it also replaces the 1024 of \"growth-shape\"; it requires root and cgroup v1, and 0 is unlimited")
	volumeMiB := flags.Uint("volume-mib", uint(fullSizes.SweepVolumeBytes>>20), "size of each member's volume in \"growth-shape\", in MiB;\n"+
		"it requires root and loop devices, and 0 uses --dir directly")
	keep := flags.String("keep", "", "directory in which \"large\" keeps its data, so that a later run can resume with other --phases")
	kvorum := flags.String("kvorum", filepath.Join(build, "release", "kvorum"), "path of the kvorum binary to measure")
	kvorumFlags := flags.String("kvorum-flags", "", "further flags for the kvorum binary, separated by spaces; --against does not get them")
	against := flags.String("against", peers.ToolPath("etcd"),
		"path of the binary to compare with; its results are labeled \"etcd\" even if it is another kvorum")
	dir := flags.String("dir", filepath.Join(build, "bench"), "parent of the data directories; it must be on a disk")
	members := flags.Int("members", 1, "number of members in each cluster; with more than one, the \"failover\" workloads run")
	port := flags.Int("port", 23790, "first port on 127.0.0.1; each member uses two consecutive ports")
	jsonPath := flags.String("json", "", "file for the raw results\n"+
		"(default build/bench[-MEMBERS].json)")
	if err := flags.Parse(args); err != nil {
		return Plan{}, "", err
	}
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return Plan{}, "", err
	}
	if *rounds < 1 || flags.NArg() > 0 {
		return Plan{}, "", fmt.Errorf("expected at least one round and no positional arguments, got --rounds %d and %q",
			*rounds, flags.Args())
	}
	if *members < 1 || *members == 2 {
		return Plan{}, "", fmt.Errorf("invalid --members %d: use 1, or at least 3 so that a quorum survives a failover", *members)
	}
	if *jsonPath == "" {
		*jsonPath = filepath.Join(build, "bench.json")
		if *members > 1 {
			*jsonPath = filepath.Join(build, fmt.Sprintf("bench-%d.json", *members))
		}
	}
	plan := Plan{Sizes: fullSizes, Rounds: *rounds, Only: pattern, Dir: *dir, Members: *members, Port: *port,
		Progress: os.Stderr, Generator: peers.ToolPath("benchmark"),
		Reference: *against, Kvorum: *kvorum, KvorumFlags: strings.Fields(*kvorumFlags)}
	if *quick {
		plan.Sizes, plan.Budget = quickSizes, quickBudget
	}
	flags.Visit(func(given *flag.Flag) {
		if given.Name == "rounds" {
			plan.Budget = 0
		}
		if given.Name == "member-mib" {
			plan.Sizes.SweepMemoryBytes = *memberMiB << 20
		}
	})
	plan.Sizes.SweepVolumeBytes = int64(*volumeMiB) << 20
	if *pods < 0 || *window < 0 || *rate < 4 || *rate > 100_000 {
		return Plan{}, "", fmt.Errorf("expected no negative --pods or --window, and --rate from 4 to 100000, got %d, %v and %d",
			*pods, *window, *rate)
	}
	plan.Sizes.DeployedRate = *rate
	plan.Sizes.DeployedPods = cmp.Or(*pods, plan.Sizes.DeployedPods)
	plan.Sizes.DeployedWindow = cmp.Or(*window, plan.Sizes.DeployedWindow)
	plan.Sizes.LargeWindow = cmp.Or(*window, plan.Sizes.LargeWindow)
	plan.Sizes.SlowDiskWindow = cmp.Or(*window, plan.Sizes.SlowDiskWindow)
	plan.Sizes.ListWindow = cmp.Or(*window, plan.Sizes.ListWindow)
	plan.Sizes.DistanceWindow = cmp.Or(*window, plan.Sizes.DistanceWindow)
	plan.Sizes.FloodWindow = cmp.Or(*window, plan.Sizes.FloodWindow)
	if !(*largeGB >= 0.001 && *largeGB <= 1000) || *nodes < 1 || *nodes > 1_000_000 || *memberMiB < 0 {
		return Plan{}, "", fmt.Errorf("expected --large-gb from 0.001 to 1000, --nodes from 1 to 1000000 and "+
			"--member-mib of at least 0, got %g, %d and %d", *largeGB, *nodes, *memberMiB)
	}
	plan.Sizes.LargeBytes, plan.Sizes.LargeNodes, plan.Sizes.MemberBytes = int64(*largeGB*1e9), *nodes, *memberMiB<<20
	plan.Keep = *keep
	plan.Phases, plan.Servers = commaSeparated(*phases), commaSeparated(*servers)
	for _, server := range plan.Servers {
		if server != "kvorum" && server != "etcd" {
			return Plan{}, "", fmt.Errorf("invalid --servers: %q is neither kvorum nor etcd", server)
		}
	}
	return plan, *jsonPath, plan.checkPhases()
}

func commaSeparated(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}
