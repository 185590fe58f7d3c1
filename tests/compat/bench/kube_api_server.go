package main

// This file runs a real kube-apiserver on the cluster, and sends requests to it.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"kvorum/tests/compat/peers"
)

const (
	// metadataList omits everything but the objects' metadata from a response. The API server still
	// reads and decodes whole objects.
	metadataList = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"

	apiServerPollInterval = 50 * time.Millisecond
)

// These are the queries of a list. Events have no watch cache, so each page is a range read.
var (
	fromWatchCache = "resourceVersion=0"
	fromStorage    = "limit=" + strconv.Itoa(watchCachePageKeys)
)

var errTooManyRequests = errors.New("too many requests")

// kubeAPIServer can be started several times. The client is an administrator's.
type kubeAPIServer struct {
	command         []string
	dir, url, token string
	client          http.Client
}

// newKubeAPIServer downloads the program on first use, and configures it for the port after the members' ports.
// Its endpoints are `members`.
func newKubeAPIServer(b *Bed, members Cluster) (*kubeAPIServer, error) {
	program, err := peers.KubernetesToolPath("kube-apiserver")
	if err != nil {
		return nil, fmt.Errorf("installing kube-apiserver requires micromamba: %w", err)
	}
	dir, address := filepath.Join(b.dir, "kube-apiserver"), b.Cluster.spareMember().Addr()
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	var endpoints []string
	for _, member := range members {
		endpoints = append(endpoints, member.secure.Scheme()+member.Addr())
	}
	flags, token, err := peers.ConfigureKubeAPIServer(dir, address, strings.Join(endpoints, ","))
	if err != nil {
		return nil, err
	}
	for flag, file := range map[string]string{
		"--etcd-cafile": b.Server.secure.CA, "--etcd-certfile": b.Server.secure.ClientCert, "--etcd-keyfile": b.Server.secure.ClientKey,
	} {
		path, err := filepath.Abs(file) // The API server has another working directory.
		if err != nil {
			return nil, err
		}
		flags = append(flags, flag+"="+path)
	}
	transport := &http.Transport{TLSClientConfig: peers.Trusting(filepath.Join(dir, "apiserver.crt")), DisableCompression: true,
		MaxIdleConnsPerHost: 100}
	return &kubeAPIServer{command: append([]string{program}, flags...), dir: dir, url: "https://" + address, token: token,
		client: http.Client{Transport: transport}}, nil
}

// whileReady starts the API server, calls `use` once /readyz succeeds, and then kills the API server.
func (a *kubeAPIServer) whileReady(ctx context.Context, use func() error) error {
	log, err := os.Create(filepath.Join(a.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(a.command[0], a.command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = a.dir, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	running, exited := context.WithCancelCause(context.Background())
	go func() { exited(fmt.Errorf("kube-apiserver exited: %v", cmd.Wait())) }()
	if err = a.awaitReady(ctx, running); err == nil {
		err = use()
	}
	cmd.Process.Kill()
	<-running.Done()
	a.client.CloseIdleConnections()
	if err != nil {
		text, _ := os.ReadFile(log.Name())
		return fmt.Errorf("%w; the last line of the API server's log is %q", err, lastLine(string(text)))
	}
	return nil
}

// awaitReady polls /readyz. `running` is cancelled when the process exits.
func (a *kubeAPIServer) awaitReady(ctx, running context.Context) error {
	for {
		_, err := a.get(ctx, "/readyz", "*/*")
		if err == nil {
			return nil
		}
		select {
		case <-running.Done():
			return context.Cause(running)
		case <-ctx.Done():
			return fmt.Errorf("kube-apiserver is not ready: %w", err)
		case <-time.After(apiServerPollInterval):
		}
	}
}

// get returns the body of a successful response.
func (a *kubeAPIServer) get(ctx context.Context, path, accept string) ([]byte, error) {
	return a.request(ctx, http.MethodGet, path, accept, "")
}

// request is get with any method, and a JSON object as the content.
func (a *kubeAPIServer) request(ctx context.Context, method, path, accept, content string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, strings.NewReader(content))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+a.token)
	request.Header.Set("Accept", accept)
	request.Header.Set("Content-Type", "application/json")
	response, err := a.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch {
	case err != nil || response.StatusCode == http.StatusOK || response.StatusCode == http.StatusCreated:
		return body, err
	case response.StatusCode == http.StatusTooManyRequests:
		return nil, errTooManyRequests
	}
	return nil, fmt.Errorf("%s %s: %s: %q", method, path, response.Status, body)
}

// expectList lists a resource, and returns an error unless it has exactly the stored objects, in order.
func (a *kubeAPIServer) expectList(ctx context.Context, stored *dataSet, query string) error {
	listed := 0
	for next, more := "", true; more; more = next != "" {
		page, err := a.listPage(ctx, fmt.Sprintf("/api/v1/%s?%s&continue=%s", stored.kind, query, url.QueryEscape(next)))
		if err != nil {
			return fmt.Errorf("listing %s: %w", stored.kind, err)
		}
		for i := range page.Items {
			key := stored.prefix + page.Items[i].Namespace + "/" + page.Items[i].Name
			if listed == len(stored.keys) || key != stored.keys[listed] {
				return fmt.Errorf("unexpected object %s at position %d of the API server's list", key, listed)
			}
			listed++
		}
		next = page.Continue
	}
	if listed != len(stored.keys) {
		return fmt.Errorf("the API server listed %d %s, expected %d", listed, stored.kind, len(stored.keys))
	}
	return nil
}

// listPage retries while the API server rejects the list, which it does until the watch cache is filled.
func (a *kubeAPIServer) listPage(ctx context.Context, path string) (*metav1.PartialObjectMetadataList, error) {
	body, err := a.get(ctx, path, metadataList)
	for errors.Is(err, errTooManyRequests) && sleep(ctx, apiServerPollInterval) == nil {
		body, err = a.get(ctx, path, metadataList)
	}
	if err != nil {
		return nil, err
	}
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(bytes.TrimPrefix(body, []byte("k8s\x00"))); err != nil {
		return nil, err
	}
	var page metav1.PartialObjectMetadataList
	return &page, page.Unmarshal(envelope.Raw)
}
