package main

// This program acts as the `etcd` on a test's PATH. It runs the server under test with the same
// arguments, and records which server responded and how many revisions it committed.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	witnessProgram = "etcd"
	// serverVariable holds the path of the server under test.
	serverVariable = "SIDE_BY_SIDE_SERVER"
	// evidenceVariable holds the directory in which each witness leaves a file.
	evidenceVariable = "SIDE_BY_SIDE_EVIDENCE"
)

// evidence describes one server process.
type evidence struct {
	// Server is the name that the metrics revealed, or "" if they could not be read.
	Server string
	Writes int64
	// Crashed is set if the server exited before it was told to, or failed while stopping.
	Crashed bool
}

// witnessMain runs the server until SIGTERM, and returns false if the server has crashed.
func witnessMain(args []string) (bool, error) {
	i := slices.Index(args, "--listen-client-urls")
	if i < 0 || i == len(args)-1 {
		return false, errors.New("the server's arguments have no --listen-client-urls")
	}
	stopping := make(chan os.Signal, 1)
	signal.Notify(stopping, syscall.SIGTERM)
	server := exec.Command(os.Getenv(serverVariable), args...)
	server.Stdout, server.Stderr = os.Stdout, os.Stderr
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		return false, err
	}
	exited := make(chan error, 1)
	go func() { exited <- server.Wait() }()
	path := filepath.Join(os.Getenv(evidenceVariable), fmt.Sprint(os.Getpid(), ".json"))
	select {
	case err := <-exited:
		fmt.Fprintln(os.Stderr, "side-by-side: the server exited during the test:", err)
		return false, writeJSON(path, evidence{Crashed: true})
	case <-stopping:
	}
	found, inspectErr := inspect(args[i+1])
	err := errors.Join(inspectErr, writeJSON(path, found), server.Process.Signal(syscall.SIGTERM))
	if status := <-exited; !stoppedCleanly(status) {
		fmt.Fprintln(os.Stderr, "side-by-side: the server failed while stopping:", status)
		found.Crashed = true
		return false, errors.Join(err, writeJSON(path, found))
	}
	return true, err
}

// stoppedCleanly judges the result of waiting for a server that has received SIGTERM. After its
// shutdown, a server may raise that signal again.
func stoppedCleanly(waited error) bool {
	exit, ok := errors.AsType[*exec.ExitError](waited)
	return waited == nil || ok && exit.Sys().(syscall.WaitStatus).Signal() == syscall.SIGTERM
}

// get returns the body of a path on the server at an http:// or unix:// URL.
func get(clientURL, path string) (string, error) {
	parsed, err := url.Parse(clientURL)
	if err != nil {
		return "", err
	}
	network, address := "tcp", parsed.Host
	if parsed.Scheme == "unix" {
		network, address = "unix", parsed.Host+parsed.Path
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true}
	client := http.Client{Transport: transport, Timeout: time.Minute}
	response, err := client.Get("http://localhost" + path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func inspect(clientURL string) (evidence, error) {
	metrics, err := get(clientURL, "/metrics")
	if err != nil {
		return evidence{}, err
	}
	return parseMetrics(metrics)
}

var revisionMetric = regexp.MustCompile(`(?m)^etcd_debugging_mvcc_current_revision (\S+)$`)

func parseMetrics(metrics string) (evidence, error) {
	match := revisionMetric.FindStringSubmatch(metrics)
	if match == nil {
		return evidence{}, errors.New("the server's metrics have no revision")
	}
	revision, err := strconv.ParseFloat(match[1], 64)
	if err != nil {
		return evidence{}, err
	}
	// An empty store has revision 1.
	found := evidence{Server: etcd, Writes: int64(revision) - 1}
	if strings.Contains(metrics, "\nkvorum_") {
		found.Server = kvorum
	}
	return found, nil
}
