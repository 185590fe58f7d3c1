package main

// A row is one metric of one workload, from one of the runs of the script "run".
type row struct {
	label, run, workload, metric string
	// headline is the row's label in the plot, if it is plotted. Less must be better for such a row.
	headline string
}

// A table replaces the first table under its heading in docs/benchmarks.md.
type table struct {
	heading string
	rows    []row
}

const cpu = "cpu_us_per_op"

var tables = []table{
	{"Kubernetes traffic", []row{
		{"Creating pods: CPU per write, µs", "busy", "deployed-create", cpu, "CPU, creating pods"},
		{"Creating pods: p99 latency, ms", "busy", "deployed-create", "p99_ms", ""},
		{"200 updates/s: CPU per write, µs", "moderate", "deployed-update", cpu, "CPU, 200 updates/s"},
		{"200 updates/s: p99 latency, ms", "moderate", "deployed-update", "p99_ms", "p99 latency, 200 updates/s"},
		{"200 updates/s: anonymous memory per member, MiB", "moderate", "deployed-update", "anon_mib", ""},
		{"600 updates/s: CPU per write, µs", "busy", "deployed-update", cpu, "CPU, 600 updates/s"},
		{"600 updates/s: p99 latency, ms", "busy", "deployed-update", "p99_ms", "p99 latency, 600 updates/s"},
		{"600 updates/s: anonymous memory per member, MiB", "busy", "deployed-update", "anon_mib", "Anonymous memory, 30,000 pods"},
		{"A new member catches up: duration, ms", "busy", "deployed-catch-up", "took_ms", "Catch-up of a new member"},
		{"A new member catches up: data sent, MiB", "busy", "deployed-catch-up", "sent_mib", ""},
	}},
	{"Lists and watch catch-up", []row{
		{"Pods, pages of 10,000: CPU per key, µs", "lists", "lists-pods-10000", cpu, "CPU, listing pods"},
		{"Pods, pages of 500: CPU per key, µs", "lists", "lists-pods-500", cpu, ""},
		{"Watch catch-up with `prev_kv`: CPU per event, µs", "lists", "lists-pods-catch-up", cpu, "CPU, watch catch-up"},
		{"All events, pages of 10,000: CPU per key, µs", "lists", "lists-events-10000", cpu, ""},
		{"All events, RangeStream: CPU per key, µs", "lists", "lists-events-stream", cpu, ""},
		{"One namespace's events, pages of 10,000: CPU per key, µs", "lists", "lists-events-namespace-10000", cpu, "CPU, listing a namespace's events"},
		{"One namespace's events, pages of 500: CPU per key, µs", "lists", "lists-events-namespace-500", cpu, ""},
		{"Pods: size of the database, MiB", "lists", "lists-pods-load", "db_mib", ""},
		{"Events: size of the database, MiB", "lists", "lists-events-load", "db_mib", ""},
	}},
	{"Lists with a memory limit", []row{
		{"Pods, pages of 10,000: CPU per key, µs", "lists", "lists-cached-pods-10000", cpu, ""},
		{"Pods, pages of 500: CPU per key, µs", "lists", "lists-cached-pods-500", cpu, ""},
		{"All events, pages of 10,000: CPU per key, µs", "lists", "lists-cached-events-10000", cpu, ""},
		{"All events, RangeStream: CPU per key, µs", "lists", "lists-cached-events-stream", cpu, ""},
		{"One namespace's events, pages of 10,000: CPU per key, µs", "lists", "lists-cached-events-namespace-10000", cpu, ""},
		{"One namespace's events, pages of 500: CPU per key, µs", "lists", "lists-cached-events-namespace-500", cpu, ""},
		{"After the lists of pods: anonymous memory, MiB", "lists", "lists-cached-pods-500", "anon_mib", ""},
		{"After the lists of events: anonymous memory, MiB", "lists", "lists-cached-events-namespace-500", "anon_mib", ""},
	}},
	{"Start of an API server", []row{
		{"Running members: duration, ms", "apiserver", "apiserver-start-running", "took_ms", "Start of an API server"},
		{"Running members: their CPU time, s", "apiserver", "apiserver-start-running", "cpu_s", ""},
		{"Restarted members: duration, ms", "apiserver", "apiserver-start-restarted", "took_ms", ""},
		{"Restarted members: their CPU time, s", "apiserver", "apiserver-start-restarted", "cpu_s", ""},
	}},
	{"Single operations", []row{
		{"Puts of 1,000 clients: CPU per put, µs", "single", "put-1000", cpu, "CPU, small puts (one member)"},
		{"Puts of 1,000 clients: puts per second", "single", "put-1000", "ops_per_s", ""},
		{"Puts of one client: median latency, ms", "single", "put-1", "p50_ms", ""},
		{"Puts of one client: p99 latency, ms", "single", "put-1", "p99_ms", ""},
		{"Gets of 1,000 clients: CPU per get, µs", "single", "get-1000", cpu, ""},
		{"Gets of one client: median latency, ms", "single", "get-1", "p50_ms", ""},
		{"2,000 watches, 200 puts/s: p99 delay of an event, ms", "single", "watch-delay", "watch_p99_ms", ""},
	}},
	{"One slow disk", []row{
		{"Healthy disks: write, ms", "faults", "slow-disk-healthy-leader", "p50_ms", ""},
		{"Slow leader: write, ms", "faults", "slow-disk-leader", "p50_ms", "Median latency, slow leader disk"},
		{"Slow leader: linearizable read, ms", "faults", "slow-disk-leader", "read_p50_ms", ""},
		{"Slow leader: event, ms", "faults", "slow-disk-leader", "watch_p50_ms", ""},
		{"Slow leader and follower: write, ms", "faults", "slow-disk-majority", "p50_ms", ""},
		{"Slow leader and follower: p99 of writes, ms", "faults", "slow-disk-majority", "p99_ms", "p99 latency, two slow disks"},
	}},
	{"Floods of writes", []row{
		{"2,000 puts of 12 KB: another client's write, ms", "faults", "flood-12k-leader", "p50_ms", ""},
		{"2,000 puts of 12 KB: p99 of those writes, ms", "faults", "flood-12k-leader", "p99_ms", "p99 latency, flood of 12 KB puts"},
		{"2,000 puts of 12 KB: the flood's puts per second", "faults", "flood-12k-leader", "ops_per_s", ""},
		{"64 puts of 1 MB: another client's write, ms", "faults", "flood-1m-leader", "p50_ms", ""},
		{"64 puts of 1 MB: p99 of those writes, ms", "faults", "flood-1m-leader", "p99_ms", ""},
		{"64 puts of 1 MB: the flood's puts per second", "faults", "flood-1m-leader", "ops_per_s", ""},
	}},
	{"Memory and restart", []row{
		{"Reading all keys at once: duration, ms", "single", "list", "p50_ms", ""},
		{"Reading all keys at once: peak resident memory, MiB", "single", "list", "peak_mib", ""},
		{"Compacting 100,000 revisions: duration, ms", "single", "compaction", "took_ms", ""},
		{"Defragmentation: duration, ms", "single", "defragmentation", "took_ms", "Duration of a defragmentation"},
		{"Defragmentation: slowest put, ms", "single", "defragmentation", "max_ms", ""},
		{"Restart: duration, ms", "single", "restart", "took_ms", ""},
		{"Restart: peak resident memory, MiB", "single", "restart", "peak_mib", ""},
	}},
}
