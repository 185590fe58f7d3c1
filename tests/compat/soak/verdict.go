package soak

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

const (
	wholeCluster = "cluster"
	// longRunSeconds is the shortest steady phase in which slow quantities are judged.
	longRunSeconds = 600
	// An activity may fail this many times, plus this fraction of its attempts.
	toleratedFailures, toleratedFailureShare = 5, 0.2
	// An activity with this many successes must also succeed in the last third of the run.
	frequentSuccesses = 100
	// A member that never merges small SST files begins to accumulate them after clients have written
	// fileLeakOnsetBytes of random values. It then gains one per 16 MiB, to which this adds a margin.
	fileLeakOnsetBytes, bytesPerLeakedFile = 128 << 20, 24 << 20
)

// The sources of a quantity. The operator restarts m3, so only its files age.
var (
	allMembers  = []string{"m1", "m2", "m3"}
	agedMembers = allMembers[:2]
	clusterOnly = []string{wholeCluster}
)

// behavior determines how a quantity is judged.
type behavior struct {
	needsLongRun bool    // The quantity needs minutes to settle, or to average out other load.
	quantile     float64 // This quantile of a window is its level.
}

const lowerQuartile = 0.25

var (
	fast = behavior{false, lowerQuartile}
	slow = behavior{true, lowerQuartile}
	// Other load delays almost every request, so only the best moments reflect the member.
	timing = behavior{true, 0.02}
)

// quantity is a measurement that must not grow.
type quantity struct {
	key, title string
	sources    []string
	limit      tolerance
	behavior   behavior
	// calibrated is the key of a variant of the quantity that excludes the effect of other load on
	// the host. If it is set, both series must grow for the run to fail.
	calibrated string
}

var smallSSTFiles = quantity{
	"small_sst_files", "SST files under 1 MB", allMembers, tolerance{8, 0}, fast, "",
}

var quantities = []quantity{
	{"keys", "Live keys", agedMembers, tolerance{200, 0.02}, fast, ""},
	{"descriptors", "Open descriptors", agedMembers, tolerance{16, 0}, slow, ""},
	{"sockets", "Open sockets", agedMembers, tolerance{12, 0}, fast, ""},
	{"threads", "Threads", agedMembers, tolerance{4, 0}, slow, ""},
	{"resident_mb", "Resident memory (MB)", agedMembers, tolerance{16, 0.1}, slow, ""},
	{"allocated_mb", "Allocated memory (MB)", agedMembers, tolerance{8, 0.1}, slow, ""},
	{"series", "Metric series", agedMembers, tolerance{60, 0}, slow, ""},
	{"files", "All files", allMembers, tolerance{12, 0}, slow, ""},
	{"sst_files", "SST files", allMembers, tolerance{10, 0}, slow, ""},
	smallSSTFiles,
	{"disk_mb", "Disk use (MB)", allMembers, tolerance{64, 0.1}, slow, ""},
	{"backup_objects", "Backup objects", clusterOnly, tolerance{15, 0.2}, slow, ""},
	{"backup_mb", "Backup size (MB)", clusterOnly, tolerance{32, 0.2}, slow, ""},
	{"cpu_ms", "CPU time per write (ms)", agedMembers, tolerance{0, 0.2}, slow, "cpu_vs_client"},
	{"write_ms", "Min. write latency (ms)", clusterOnly, tolerance{0.3, 0.5}, timing, "write_quiet"},
	{"read_ms", "Min. read latency (ms)", clusterOnly, tolerance{0.3, 0.5}, timing, "read_quiet"},
}

// judge returns a report on a run, and the reasons for which the run fails.
func judge(j *journal) (report string, failures []string) {
	var text strings.Builder
	last := j.last()
	fmt.Fprintf(&text, "The run lasted %.0f of %.0f s, and clients wrote %.2f GB.\n",
		last.Seconds, j.plan.Seconds, float64(last.WrittenBytes)/1e9)
	switch {
	case j.outcome == nil:
		failures = append(failures, "the run has not finished, so no hashes were compared")
	case j.outcome.Interrupted:
		text.WriteString("It was interrupted, so the verdict covers only this part.\n")
	case last.WrittenBytes < j.plan.WriteBytes:
		failures = append(failures,
			fmt.Sprintf("clients wrote %d of %d bytes", last.WrittenBytes, j.plan.WriteBytes))
	}
	if !wroteEnough(j) {
		failures = append(failures, "clients wrote too little to detect an accumulation of SST files")
	}
	if j.outcome != nil {
		failures = append(failures, j.outcome.Problems...)
	}
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nquantity\tsource\tfirst\tlast\tsustained rise\ttolerance\tverdict")
	for _, q := range quantities {
		for _, source := range q.sources {
			cells, failure := judgeQuantity(j, q, source)
			fmt.Fprintf(table, "%s\t%s\t%s\n", q.title, source, cells)
			if failure != "" {
				failures = append(failures, fmt.Sprintf("%s of %s: %s", q.title, source, failure))
			}
		}
	}
	fmt.Fprintln(table, "\nactivity\tsucceeded\tfailed\tlast error")
	for _, name := range slices.Sorted(maps.Keys(last.Activities)) {
		count := last.Activities[name]
		fmt.Fprintf(table, "%s\t%d\t%d\t%s\n", name, count.Succeeded, count.Failed, count.LastError)
		if failure := judgeActivity(j, name); failure != "" {
			failures = append(failures, fmt.Sprintf("activity %q %s", name, failure))
		}
	}
	table.Flush()
	return text.String(), failures
}

// judgeQuantity returns the cells of the report for one series, and a failure or "".
func judgeQuantity(j *journal, q quantity, source string) (cells, failure string) {
	warmUp := j.plan.WarmUpSeconds
	judged := !q.behavior.needsLongRun || j.isLong()
	_, values := j.series(source, q.key, warmUp)
	if len(values) < minPoints {
		if judged {
			failure = fmt.Sprintf("only %d samples after the warm-up", len(values))
		}
		return "\t\t\t\ttoo few samples", failure
	}
	t := trendOf(values, q.behavior.quantile, q.limit)
	_, calibrated := j.series(source, q.calibrated, warmUp)
	verdict := "flat"
	switch {
	case !judged:
		verdict = "needs a longer run"
	case !t.grows():
	case q.calibrated != "" && len(calibrated) < minPoints:
		verdict = "inconclusive on a busy host"
	case q.calibrated != "" && !trendOf(calibrated, q.behavior.quantile, q.limit).grows():
		verdict = "flat after calibration"
	case recovered(j, q, source, t):
		verdict = "flat after the load"
	default:
		verdict = "GROWS"
		failure = fmt.Sprintf("grows from %.5g to %.5g", t.first, t.last)
	}
	return fmt.Sprintf("%.5g\t%.5g\t%.3g\t%.3g\t%s", t.first, t.last, t.sustained, t.allowed,
		verdict), failure
}

// recovered returns true if the quantity fell back within its tolerance once the load had stopped. A
// backlog on a busy host can last for most of a short run, but unlike a leak it ends with the load.
func recovered(j *journal, q quantity, source string, t trend) bool {
	if j.outcome == nil {
		return false
	}
	idle, measured := j.outcome.Idle[source][q.key]
	return measured && idle <= t.first+t.allowed
}

// hasEnoughSamples returns true if the quantities that every run judges have enough samples.
func hasEnoughSamples(j *journal) bool {
	for _, q := range quantities {
		for _, source := range q.sources {
			_, values := j.series(source, q.key, j.plan.WarmUpSeconds)
			if !q.behavior.needsLongRun && len(values) < minPoints {
				return false
			}
		}
	}
	return true
}

// wroteEnough returns false if the run must detect an accumulation of small SST files, but would
// pass with a member that never merges them. It judges the series that such a member would have.
// A total of bytes is not sufficient, because the verdict discounts the warm-up and a single burst.
func wroteEnough(j *journal) bool {
	if !j.plan.MustDetectFileLeak {
		return true
	}
	var leakedFiles []float64
	for _, s := range j.samples {
		if s.Seconds >= j.plan.WarmUpSeconds {
			files := max(s.WrittenBytes-fileLeakOnsetBytes, 0) / bytesPerLeakedFile
			leakedFiles = append(leakedFiles, float64(files))
		}
	}
	return len(leakedFiles) >= minPoints &&
		trendOf(leakedFiles, smallSSTFiles.behavior.quantile, smallSSTFiles.limit).grows()
}

// judgeActivity returns a failure, or "" if the activity has worked well enough to age the members.
func judgeActivity(j *journal, name string) string {
	count := j.last().Activities[name]
	earlier := j.samples[len(j.samples)*2/3].Activities[name]
	attempts := count.Succeeded + count.Failed
	switch {
	case count.Succeeded == 0:
		return "never succeeded"
	case float64(count.Failed) > toleratedFailures+toleratedFailureShare*float64(attempts):
		return fmt.Sprintf("failed %d of %d times", count.Failed, attempts)
	case count.Succeeded >= frequentSuccesses && count.Succeeded == earlier.Succeeded:
		return "did not succeed in the last third of the run"
	}
	return ""
}
