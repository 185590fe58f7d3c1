package main

// A row is one metric of one workload, from one of the runs of the script "run".
type row struct {
	label, run, workload, metric string
}

// A table replaces the first table under its heading in docs/benchmarks.md.
type table struct {
	heading string
	rows    []row
}

// A plotted row is the row of a table with this label.
type plottedRow struct {
	label, headline, unit string
}

// More is better only for the throughput.
const cpu, throughput, failed = "cpu_us_per_op", "ops_per_s", "failed_requests"

// The plot has the results that an operator notices, with those of the README first.
var plotted = []plottedRow{
	{"The leader is killed: failed requests", "Failed requests, leader killed five times", ""},
	{"The leader freezes: failed requests", "Failed requests, leader frozen five times", ""},
	{"20 ms: write at a follower", "Write at a follower, zones 20 ms apart", "round trips"},
	{"20 ms: linearizable read at a follower", "Read at a follower, zones 20 ms apart", "round trips"},
	{"Creating pods: CPU per write, µs", "CPU time per write, creating pods", "µs"},
	{"600 updates/s: CPU per write, µs", "CPU time per write, 600 updates/s", "µs"},
	{"Creating pods: writes per second", "Throughput, creating pods", "pods/s"},
	{"200 updates/s: p99 latency, ms", "p99 latency, 200 updates/s", "ms"},
	{"600 updates/s: anonymous memory per member, MiB", "Anonymous memory, 30,000 pods", "MiB"},
	{"After the lists of pods: anonymous memory, MiB", "Anonymous memory, with a value cache", "MiB"},
	{"Running members: duration, ms", "Start of an API server", "ms"},
	{"Slow leader: write, ms", "Write latency, slow leader disk", "ms"},
	{"2,000 puts of 12 KB: another client's write, ms", "Write latency beside a flood of 12 KB puts", "ms"},
	{"A new member catches up: duration, ms", "Catch-up of a new member", "ms"},
	{"Defragmentation: slowest put, ms", "Defragmentation: longest write stall", "ms"},
	{"Restart: duration, ms", "Restart of a member", "ms"},
}

var tables = []table{
	{"Failovers", []row{
		{"The leader is killed: failed requests", "failover", "failover-kill", failed},
		{"The leader is killed: slowest request, ms", "failover", "failover-kill", "p50_ms"},
		{"The leader freezes: failed requests", "failover", "failover-freeze", failed},
		{"The leader freezes: slowest request, ms", "failover", "failover-freeze", "p50_ms"},
		{"All peer connections break: failed requests", "failover", "failover-links", failed},
		{"All peer connections break: slowest request, ms", "failover", "failover-links", "p50_ms"},
	}},
	{"Distant members", []row{
		{"20 ms: write at the leader", "distance", "distance-3-20ms-quiet-write-leader", "p50_rtt"},
		{"20 ms: p99 of writes at the leader", "distance", "distance-3-20ms-quiet-write-leader", "p99_rtt"},
		{"20 ms: write at a follower", "distance", "distance-3-20ms-quiet-write-follower", "p50_rtt"},
		{"20 ms: p99 of writes at a follower", "distance", "distance-3-20ms-quiet-write-follower", "p99_rtt"},
		{"20 ms: linearizable read at the leader", "distance", "distance-3-20ms-quiet-read-leader", "p50_rtt"},
		{"20 ms: linearizable read at a follower", "distance", "distance-3-20ms-quiet-read-follower", "p50_rtt"},
		{"20 ms: p99 of reads at a follower", "distance", "distance-3-20ms-quiet-read-follower", "p99_rtt"},
		{"20 ms: from a write at a follower to its event", "distance", "distance-3-20ms-quiet-event-follower", "p50_rtt"},
		{"20 ms: keepalive at a follower", "distance", "distance-3-20ms-quiet-keepalive-follower", "p50_rtt"},
		{"20 ms: creating a ConfigMap", "distance", "distance-3-20ms-configmap-create", "p50_rtt"},
		{"20 ms: getting a ConfigMap", "distance", "distance-3-20ms-configmap-get", "p50_rtt"},
		{"80 ms: write at a follower", "distance", "distance-3-80ms-quiet-write-follower", "p50_rtt"},
		{"80 ms: linearizable read at a follower", "distance", "distance-3-80ms-quiet-read-follower", "p50_rtt"},
		{"Five members, 20 ms: p99 of writes at the leader", "distance", "distance-5-20ms-quiet-write-leader", "p99_rtt"},
		{"Five members, 20 ms: write at a follower", "distance", "distance-5-20ms-quiet-write-follower", "p50_rtt"},
		{"Five members, 20 ms: linearizable read at a follower", "distance", "distance-5-20ms-quiet-read-follower", "p50_rtt"},
	}},
	{"Kubernetes traffic", []row{
		{"Creating pods: CPU per write, µs", "busy", "deployed-create", cpu},
		{"Creating pods: writes per second", "busy", "deployed-create", throughput},
		{"Creating pods: p99 latency, ms", "busy", "deployed-create", "p99_ms"},
		{"200 updates/s: CPU per write, µs", "moderate", "deployed-update", cpu},
		{"200 updates/s: p99 latency, ms", "moderate", "deployed-update", "p99_ms"},
		{"200 updates/s: anonymous memory per member, MiB", "moderate", "deployed-update", "anon_mib"},
		{"600 updates/s: CPU per write, µs", "busy", "deployed-update", cpu},
		{"600 updates/s: p99 latency, ms", "busy", "deployed-update", "p99_ms"},
		{"600 updates/s: anonymous memory per member, MiB", "busy", "deployed-update", "anon_mib"},
		{"A new member catches up: duration, ms", "busy", "deployed-catch-up", "took_ms"},
		{"A new member catches up: data sent, MiB", "busy", "deployed-catch-up", "sent_mib"},
	}},
	{"Lists and watch catch-up", []row{
		{"Pods, pages of 10,000: CPU per key, µs", "lists", "lists-pods-10000", cpu},
		{"Pods, first list after a restart: CPU per key, µs", "lists", "lists-pods-first", cpu},
		{"Pods, pages of 500: CPU per key, µs", "lists", "lists-pods-500", cpu},
		{"Watch catch-up with `prev_kv`: CPU per event, µs", "lists", "lists-pods-catch-up", cpu},
		{"All events, pages of 10,000: CPU per key, µs", "lists", "lists-events-10000", cpu},
		{"All events, RangeStream: CPU per key, µs", "lists", "lists-events-stream", cpu},
		{"One namespace's events, pages of 10,000: CPU per key, µs", "lists", "lists-events-namespace-10000", cpu},
		{"One namespace's events, first list after a restart: CPU per key, µs", "lists", "lists-events-namespace-first", cpu},
		{"One namespace's events, pages of 500: CPU per key, µs", "lists", "lists-events-namespace-500", cpu},
		{"Pods, pages of 10,000: duration, ms", "lists", "lists-pods-10000", "took_ms"},
		{"All events, RangeStream: duration, ms", "lists", "lists-events-stream", "took_ms"},
		{"One namespace's events, pages of 10,000: duration, ms", "lists", "lists-events-namespace-10000", "took_ms"},
		{"One namespace's events, first list after a restart: duration, ms", "lists", "lists-events-namespace-first", "took_ms"},
		{"Pods: size of the database, MiB", "lists", "lists-pods-load", "db_mib"},
		{"Events: size of the database, MiB", "lists", "lists-events-load", "db_mib"},
	}},
	{"Lists with a memory limit", []row{
		{"Pods, pages of 10,000: CPU per key, µs", "lists", "lists-cached-pods-10000", cpu},
		{"Pods, pages of 500: CPU per key, µs", "lists", "lists-cached-pods-500", cpu},
		{"All events, pages of 10,000: CPU per key, µs", "lists", "lists-cached-events-10000", cpu},
		{"All events, RangeStream: CPU per key, µs", "lists", "lists-cached-events-stream", cpu},
		{"One namespace's events, pages of 10,000: CPU per key, µs", "lists", "lists-cached-events-namespace-10000", cpu},
		{"One namespace's events, pages of 500: CPU per key, µs", "lists", "lists-cached-events-namespace-500", cpu},
		{"One namespace's events, first list after a restart: CPU per key, µs", "lists", "lists-cached-events-namespace-first", cpu},
		{"After writing the pods: anonymous memory, MiB", "lists", "lists-cached-pods-load", "anon_mib"},
		{"After the lists of pods: anonymous memory, MiB", "lists", "lists-cached-pods-500", "anon_mib"},
		{"After the lists of events: anonymous memory, MiB", "lists", "lists-cached-events-namespace-500", "anon_mib"},
	}},
	{"Start of an API server", []row{
		{"Running members: duration, ms", "apiserver", "apiserver-start-running", "took_ms"},
		{"Running members: their CPU time, s", "apiserver", "apiserver-start-running", "cpu_s"},
		{"Restarted members: duration, ms", "apiserver", "apiserver-start-restarted", "took_ms"},
		{"Restarted members: their CPU time, s", "apiserver", "apiserver-start-restarted", "cpu_s"},
	}},
	{"Single operations", []row{
		{"Puts of 1,000 clients: CPU per put, µs", "single", "put-1000", cpu},
		{"Puts of 1,000 clients: puts per second", "single", "put-1000", throughput},
		{"Puts of one client: median latency, ms", "single", "put-1", "p50_ms"},
		{"Puts of one client: p99 latency, ms", "single", "put-1", "p99_ms"},
		{"Gets of 1,000 clients: CPU per get, µs", "single", "get-1000", cpu},
		{"Gets of one client: median latency, ms", "single", "get-1", "p50_ms"},
		{"2,000 watches, 200 puts/s: p99 delay of an event, ms", "single", "watch-delay", "watch_p99_ms"},
	}},
	{"One slow disk", []row{
		{"Healthy disks: write, ms", "faults", "slow-disk-healthy-leader", "p50_ms"},
		{"Slow leader: write, ms", "faults", "slow-disk-leader", "p50_ms"},
		{"Slow leader: linearizable read, ms", "faults", "slow-disk-leader", "read_p50_ms"},
		{"Slow leader: event, ms", "faults", "slow-disk-leader", "watch_p50_ms"},
		{"Slow leader and follower: write, ms", "faults", "slow-disk-majority", "p50_ms"},
		{"Slow leader and follower: p99 of writes, ms", "faults", "slow-disk-majority", "p99_ms"},
	}},
	{"Floods of writes", []row{
		{"2,000 puts of 12 KB: another client's write, ms", "faults", "flood-12k-leader", "p50_ms"},
		{"2,000 puts of 12 KB: p99 of those writes, ms", "faults", "flood-12k-leader", "p99_ms"},
		{"2,000 puts of 12 KB: the flood's puts per second", "faults", "flood-12k-leader", throughput},
		{"64 puts of 1 MB: another client's write, ms", "faults", "flood-1m-leader", "p50_ms"},
		{"64 puts of 1 MB: p99 of those writes, ms", "faults", "flood-1m-leader", "p99_ms"},
		{"64 puts of 1 MB: the flood's puts per second", "faults", "flood-1m-leader", throughput},
	}},
	{"A large deletion", []row{
		{"Until every watch has its events, ms", "deletion", "deletion-400k", "took_ms"},
		{"From an unrelated put to its event, at most, ms", "deletion", "deletion-400k", "watch_max_ms"},
	}},
	{"Memory and restart", []row{
		{"Reading all keys at once: duration, ms", "single", "list", "p50_ms"},
		{"Reading all keys at once: peak resident memory, MiB", "single", "list", "peak_mib"},
		{"Compacting 100,000 revisions: duration, ms", "single", "compaction", "took_ms"},
		{"Defragmentation: duration, ms", "single", "defragmentation", "took_ms"},
		{"Defragmentation: slowest put, ms", "single", "defragmentation", "max_ms"},
		{"Restart: duration, ms", "single", "restart", "took_ms"},
		{"Restart: peak resident memory, MiB", "single", "restart", "peak_mib"},
	}},
}
