package main

import (
	"cmp"
	"slices"
	"time"
)

// Metric names a measured quantity; the name carries the unit.
type Metric string

const (
	OpsPerSecond Metric = "ops_per_s"
	P50          Metric = "p50_ms"
	P99          Metric = "p99_ms"
	P999         Metric = "p99.9_ms"
	Slowest      Metric = "max_ms"
	CPUPerOp     Metric = "cpu_us_per_op" // of all members, user and kernel
	PeakMemory   Metric = "peak_mib"      // highest resident memory during the workload, summed over the members
	PeakGrowth   Metric = "growth_mib"    // the peak, less the resident memory before the workload
	Took         Metric = "took_ms"       // of what is done once: compaction, defragmentation, restart
	Pause        Metric = "pause_ms"      // slowest put meanwhile, less the slowest without
	Refused      Metric = "refused_pct"   // of the calls

	PeakAnonymous Metric = "peak_anon_mib"    // highest resident memory that no file backs
	WatchP99      Metric = "watch_p99_ms"     // from a write's intended send time to the arrival of its event
	KeepaliveP99  Metric = "keepalive_p99_ms" // on an established connection

	Anonymous Metric = "anon_mib" // anonymous memory after the workload, averaged over the members; in the sweep, the highest
	Sent      Metric = "sent_mib" // from its peers to a member that catches up

	Ready Metric = "ready_ms" // from the start of an API server until /readyz succeeds

	StreamSpread Metric = "stream_spread"

	Logical        Metric = "logical_mib" // keys and values of all revisions
	Disk           Metric = "disk_mib"    // the largest data directory after the workload
	Database       Metric = "db_mib"      // the data directory without the WAL
	DiskShare      Metric = "disk_pct"    // of the logical size
	Backup         Metric = "backup_mib"
	ThroughputLoss Metric = "throughput_loss_pct" // of the throughput before the workload
	ExtraCPU       Metric = "extra_cpu_s"         // of all members, beyond that of the traffic alone
	LeaderChanges  Metric = "leader_changes"

	CPUTime  Metric = "cpu_s"         // of all members, user and kernel
	PeakDisk Metric = "peak_disk_mib" // of the member that uses most
	OOMKills Metric = "oom_kills"

	Fastest      Metric = "min_ms"
	OthersP50    Metric = "others_p50_ms" // of the writes through the members that are not measured
	Failed       Metric = "failed_pct"    // of the writes
	ReadP50      Metric = "read_p50_ms"
	ReadP99      Metric = "read_p99_ms"
	ReadsFailed  Metric = "read_failed_pct"
	WatchP50     Metric = "watch_p50_ms"
	WatchSlowest Metric = "watch_max_ms"

	FailedRequests Metric = "failed_requests"

	CanceledWatches Metric = "canceled_watches"

	Written            Metric = "written_mib"         // to snap/db
	WriteAmplification Metric = "write_amplification" // the same, divided by the changed keys and values
	GreatestAge        Metric = "max_age_ms"          // of the oldest acknowledged write that snap/db lacks
	Rewrites           Metric = "rewrites"            // of the whole file

	P50RoundTrips Metric = "p50_rtt" // in round trips between the members
	P99RoundTrips Metric = "p99_rtt"
)

// The order of the report's columns.
var metrics = []Metric{
	OpsPerSecond, P50RoundTrips, P99RoundTrips, P50, P99, P999, Slowest, CPUPerOp, StreamSpread,
	PeakMemory, PeakGrowth, Ready, Took, Pause,
	Refused, PeakAnonymous, Fastest, OthersP50, Failed,
	ReadP50, ReadP99, ReadsFailed, WatchP50, WatchP99, WatchSlowest, KeepaliveP99,
	Anonymous, Sent, Logical, Disk, Database, DiskShare, Backup, ThroughputLoss, ExtraCPU, LeaderChanges,
	PeakDisk, CPUTime, OOMKills, FailedRequests, CanceledWatches, Written, WriteAmplification, GreatestAge, Rewrites,
}

// Sample is what one run of one workload measured. A metric that has no meaning for the workload, or
// that the run was too short for, is absent.
type Sample map[Metric]float64

// median takes each metric's median over the samples that have it; of an even number, the mean of the
// two in the middle.
func median(samples []Sample) Sample {
	result := Sample{}
	for _, metric := range metrics {
		var values []float64
		for _, sample := range samples {
			if value, ok := sample[metric]; ok {
				values = append(values, value)
			}
		}
		if len(values) > 0 {
			result[metric] = middle(values)
		}
	}
	return result
}

func middle(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// ratio divides metric by metric, where both are there and the divisor is positive. A pause and
// a loss are differences that noise makes negative: they have no ratio.
func ratio(kvorum, reference Sample) Sample {
	result := Sample{}
	for metric, value := range kvorum {
		if divisor := reference[metric]; divisor > 0 && metric != Pause && metric != ThroughputLoss {
			result[metric] = value / divisor
		}
	}
	return result
}

// latencies summarises durations; a percentile needs enough of them to lie below the slowest.
func latencies(durations []time.Duration) Sample {
	sorted := slices.Sorted(slices.Values(durations))
	result := Sample{}
	if len(sorted) == 0 {
		return result
	}
	for metric, perMille := range map[Metric]int{P50: 500, P99: 990, P999: 999} {
		if i := len(sorted) * perMille / 1000; i < len(sorted)-1 || metric == P50 {
			result[metric] = milliseconds(sorted[i])
		}
	}
	result[Slowest] = milliseconds(sorted[len(sorted)-1])
	return result
}

// p99 returns the 99th percentile in milliseconds, which for up to 100 durations is the longest.
func p99(durations []time.Duration) float64 {
	sample := latencies(durations)
	return cmp.Or(sample[P99], sample[Slowest])
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
