package main

// These benchmarks measure the cost of optional features. See README.md.

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const featurePort = 23790

// featureProgram returns the path of a program in the build that is measured.
func featureProgram(name string) string {
	server := cmp.Or(os.Getenv("KVORUM_BIN"), "../../../build/release/kvorum")
	return filepath.Join(filepath.Dir(server), name)
}

func requireNoError(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func startWithFlags(b *testing.B, flags ...string) *Server {
	server := &Server{name: "m", binary: featureProgram("kvorum"), dir: b.TempDir(), port: featurePort,
		quotaBytes: 8 << 30, ownFlags: flags, env: []string{"AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"}}
	server.initialCluster = "m=" + server.peerURL()
	b.Cleanup(func() { requireNoError(b, server.Stop()) })
	_, err := server.Start(b.Context())
	requireNoError(b, err)
	return server
}

// putNewKeys writes b.N keys with incompressible values, from 1,000 clients on 100 connections.
func putNewKeys(b *testing.B, server *Server, valueBytes int) {
	before, err := server.CPU()
	requireNoError(b, err)
	durations := make([]time.Duration, b.N)
	var started atomic.Int64
	var writers sync.WaitGroup
	for range 100 {
		client, err := server.Connect(b.Context())
		requireNoError(b, err)
		defer client.Close()
		for range 10 {
			writers.Go(func() {
				value := make([]byte, valueBytes)
				for i := int(started.Add(1)); i <= b.N; i = int(started.Add(1)) {
					rand.Read(value)
					begin := time.Now()
					if _, err := client.Put(b.Context(), storeKey(i), string(value)); err != nil {
						b.Error(err)
						return
					}
					durations[i-1] = time.Since(begin)
				}
			})
		}
	}
	writers.Wait()
	if b.N > 1 { // The testing package begins with a trial of one iteration.
		<-time.After(1500 * time.Millisecond) // The last upload and audit sync are part of the cost.
	}
	after, err := server.CPU()
	requireNoError(b, err)
	resident, err := server.ResidentMiB()
	requireNoError(b, err)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64((after-before).Microseconds())/float64(b.N), "cpu-us/put")
	b.ReportMetric(p99(durations), "p99-ms")
	b.ReportMetric(resident, "resident-MiB")
}

func BenchmarkFeatures(b *testing.B) {
	silent, err := net.Listen("tcp", "127.0.0.1:0") // It never responds.
	requireNoError(b, err)
	defer silent.Close()
	keys := filepath.Join(b.TempDir(), "keys")
	requireNoError(b, os.WriteFile(keys, []byte(strings.Repeat("5a", 32)), 0o600))
	for _, feature := range []struct{ name, flags string }{
		{"none", ""},
		{"backup", "--backup-url=file://{dir} --backup-key-file=" + keys},
		{"stalled", fmt.Sprintf("--backup-url=s3://bucket/prefix?endpoint=http://%s", silent.Addr())},
		{"audit", "--audit-log={dir}/audit.log"},
		{"strict", "--audit-log={dir}/audit.log --audit-log-strict"},
		{"quota", "--prefix-quota=store/=4000000000"},
		{"top", ""},
	} {
		b.Run(feature.name, func(b *testing.B) {
			server := startWithFlags(b, strings.Fields(strings.ReplaceAll(feature.flags, "{dir}", b.TempDir()))...)
			if feature.name == "top" {
				top := exec.CommandContext(b.Context(), featureProgram("kvorumctl"), "top", "--endpoints", server.Addr())
				requireNoError(b, top.Start())
				b.Cleanup(func() {
					if err := top.Wait(); top.ProcessState.Exited() {
						b.Errorf("top exited before the end of the load: %v", err)
					}
				})
			}
			putNewKeys(b, server, 256)
		})
	}
}

func BenchmarkRestore(b *testing.B) {
	if b.N == 1 {
		return // The trial run would end before the first upload.
	}
	url := "file://" + b.TempDir()
	server := startWithFlags(b, "--backup-url="+url)
	putNewKeys(b, server, 1024)
	requireNoError(b, server.Stop())
	restore := exec.Command(featureProgram("kvorumutl"), "backup", "restore", url,
		fmt.Sprintf("--to-revision=%d", b.N+1), "--output="+filepath.Join(b.TempDir(), "snapshot.db"))
	begin := time.Now()
	output, err := restore.CombinedOutput()
	b.Logf("%s", output)
	requireNoError(b, err)
	b.ReportMetric(time.Since(begin).Seconds(), "restore-s")
	b.ReportMetric(float64(restore.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1024, "restore-MiB")
}
