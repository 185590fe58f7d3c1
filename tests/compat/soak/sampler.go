package soak

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"kvorum/tests/compat/peers"
)

const scrapeTimeout = 5 * time.Second

var httpClient = &http.Client{Transport: &http.Transport{DisableCompression: true}}

// sampler measures the cluster. It is not thread-safe.
type sampler struct {
	cluster  *cluster
	workload *workload
	previous map[string]cpuReading // The readings of the last sample, by member.

	// The host's CPU time at the last sample, in clock ticks.
	idleTicks, totalTicks float64
}

// cpuReading holds the counters from which the CPU time per write is computed.
type cpuReading struct {
	pid                          int
	memberSeconds, clientSeconds float64
	writes                       int64
}

// measure returns the values of a sample.
func (s *sampler) measure() map[string]map[string]float64 {
	backup := usageOf(s.cluster.backupDir)
	shared := map[string]float64{"backup_objects": backup.files, "backup_mb": backup.megabytes}
	quiet := s.hostWasQuiet()
	for key, collected := range map[string]*latencies{
		"write": &s.workload.writeLatency, "read": &s.workload.readLatency,
	} {
		if taken := collected.take(); len(taken) > 0 {
			shared[key+"_ms"] = slices.Min(taken)
			shared[key+"_p50_ms"], shared[key+"_p99_ms"] = quantile(taken, 0.5), quantile(taken, 0.99)
			if quiet {
				shared[key+"_quiet"] = slices.Min(taken)
			}
		}
	}
	shared["client_cpu_seconds"] = ownCPUSeconds()
	all := map[string]map[string]float64{wholeCluster: shared}
	for _, m := range s.cluster.members {
		disk := usageOf(m.dir())
		values := map[string]float64{
			"files": disk.files, "disk_mb": disk.megabytes,
			"sst_files": disk.sstFiles, "small_sst_files": disk.smallSSTFiles,
		}
		if process := m.process.Load(); process != nil && m.serving.Load() {
			measureProcess(process.Pid, values)
			s.measureMetrics(m, process.Pid, values)
		}
		all[m.Name] = values
	}
	return all
}

// hostWasQuiet returns true if the host's CPUs were at least 10 % idle since its last call.
func (s *sampler) hostWasQuiet() bool {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return false
	}
	var user, nice, system, idle, ioWait float64
	if _, err := fmt.Sscanf(string(stat), "cpu %f %f %f %f %f",
		&user, &nice, &system, &idle, &ioWait); err != nil {
		return false
	}
	total := user + nice + system + idle + ioWait
	quiet := idle-s.idleTicks >= 0.1*(total-s.totalTicks)
	s.idleTicks, s.totalTicks = idle, total
	return quiet
}

// measureProcess adds the values that the kernel reports.
func measureProcess(pid int, values map[string]float64) {
	dir := fmt.Sprintf("/proc/%d/", pid)
	if threads, err := os.ReadDir(dir + "task"); err == nil {
		values["threads"] = float64(len(threads))
	}
	descriptors, err := os.ReadDir(dir + "fd")
	if err != nil {
		return
	}
	values["descriptors"], values["sockets"] = float64(len(descriptors)), 0
	for _, descriptor := range descriptors {
		target, _ := os.Readlink(dir + "fd/" + descriptor.Name()) // It may have been closed since.
		if strings.HasPrefix(target, "socket:") {
			values["sockets"]++
		}
	}
}

// measureMetrics adds the values that the member reports.
func (s *sampler) measureMetrics(m *member, pid int, values map[string]float64) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	metrics, err := m.scrape(ctx)
	if err != nil {
		return // The verdict fails if too many values are missing.
	}
	values["series"] = float64(len(metrics))
	copyMetric := func(key, name string, unit float64) {
		if value, ok := metrics[name]; ok {
			values[key] = value / unit
		}
	}
	copyMetric("keys", "etcd_debugging_mvcc_keys_total", 1)
	copyMetric("resident_mb", "process_resident_memory_bytes", 1e6)
	copyMetric("allocated_mb", "kvorum_memory_allocated_bytes", 1e6)
	copyMetric("cpu_seconds", "process_cpu_seconds_total", 1)

	now := cpuReading{pid, values["cpu_seconds"], ownCPUSeconds(), s.workload.writes.Load()}
	before := s.previous[m.Name]
	s.previous[m.Name] = now
	used := now.memberSeconds - before.memberSeconds
	usedByClient := now.clientSeconds - before.clientSeconds
	if before.pid == pid && now.writes > before.writes && used > 0 && usedByClient > 0 {
		values["cpu_ms"] = 1000 * used / float64(now.writes-before.writes)
		values["cpu_vs_client"] = used / usedByClient
	}
}

// ownCPUSeconds returns the CPU time of this process, which runs all clients.
func ownCPUSeconds() float64 {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It fails only for invalid arguments.
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

type diskUsage struct{ files, sstFiles, smallSSTFiles, megabytes float64 }

// usageOf sums the files under a directory. It skips those that are deleted meanwhile.
func usageOf(dir string) diskUsage {
	var usage diskUsage
	filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return nil
		}
		usage.files++
		usage.megabytes += float64(info.Size()) / 1e6
		if filepath.Ext(path) == ".sst" {
			usage.sstFiles++
			if info.Size() < 1e6 {
				usage.smallSSTFiles++
			}
		}
		return nil
	})
	return usage
}

// scrape returns the member's metrics by series, which is a name with its labels.
func (m *member) scrape(ctx context.Context) (map[string]float64, error) {
	text, err := m.fetch(ctx, http.MethodGet, "/metrics", "", "")
	if err != nil {
		return nil, err
	}
	return peers.ParseMetrics(text)
}

// fetch sends an HTTP request to the port without TLS, and returns the body of a 200 response.
func (m *member) fetch(ctx context.Context, method, path, token, body string) (string, error) {
	request, err := http.NewRequestWithContext(
		ctx, method, "http://"+m.plainAddr+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if token != "" {
		request.Header.Set("Authorization", token)
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s of %s: %s: %.200q", path, m.Name, response.Status, text)
	}
	return string(text), err
}
