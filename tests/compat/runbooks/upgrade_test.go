package runbooks

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

// kubeAPI is a real kube-apiserver on the workstation, which stores its objects in the cluster.
type kubeAPI struct {
	url, token string
	client     http.Client
}

func startKubeAPI(t *testing.T, shell *operatorShell, program string) *kubeAPI {
	t.Helper()
	dir, address := t.TempDir(), peers.FreeAddr(t)
	flags, token, err := peers.ConfigureKubeAPIServer(dir, address, "$ETCDCTL_ENDPOINTS")
	if err != nil {
		t.Fatal(err)
	}
	shell.m.Run(workstation, fmt.Sprintf(`. work/cluster/admin.env; cd %s
		%s %s --etcd-cafile=$ETCDCTL_CACERT --etcd-certfile=$ETCDCTL_CERT --etcd-keyfile=$ETCDCTL_KEY \
			>log 2>&1 </dev/null &
		echo $! >pid`, dir, program, strings.Join(flags, " ")))
	t.Cleanup(func() {
		log := shell.m.Run(workstation, "cd "+dir+`; kill -KILL "$(<pid)" || true; sed '/^[IW]/d' log | tail`)
		if t.Failed() {
			t.Logf("kube-apiserver's last errors:\n%s", log)
		}
	})
	api := &kubeAPI{url: "https://" + address, token: token, client: http.Client{
		Timeout:   peers.CallTimeout,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, // It is self-signed.
	}}
	peers.Eventually(t, func() string {
		if _, err := api.call("GET", "/readyz", ""); err != nil {
			return err.Error()
		}
		return ""
	})
	return api
}

// call sends a request once, and returns the body of a successful response.
func (k *kubeAPI) call(method, path, body string) ([]byte, error) {
	request, err := http.NewRequest(method, k.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+k.token)
	request.Header.Set("Content-Type", "application/json")
	response, err := k.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s: %s", response.Status, content)
	}
	return content, err
}

// writers issue numbered writes until they are stopped. They repeat none, and each failure fails the test.
type writers struct {
	t       *testing.T
	stopped atomic.Bool
	running sync.WaitGroup
	counts  []*atomic.Int64
}

// add starts concurrent callers of write, and returns the count of their acknowledged writes.
func (w *writers) add(callers int, write func(n int64) error) *atomic.Int64 {
	var next, acknowledged atomic.Int64
	w.counts = append(w.counts, &acknowledged)
	for range callers {
		w.running.Go(func() {
			for tick := time.Tick(50 * time.Millisecond); !w.stopped.Load(); <-tick {
				if err := write(next.Add(1)); err != nil {
					w.t.Errorf("a write failed at %s: %v", time.Now().Format(time.StampMilli), err)
				} else {
					acknowledged.Add(1)
				}
			}
		})
	}
	return &acknowledged
}

// awaitProgress waits until every kind of writer has had further writes acknowledged.
func (w *writers) awaitProgress() {
	w.t.Helper()
	for _, count := range w.counts {
		goal := count.Load() + 10
		peers.Eventually(w.t, func() string {
			if count.Load() < goal {
				return "the writes make no progress"
			}
			return ""
		})
	}
}

func (w *writers) stop() {
	w.stopped.Store(true)
	w.running.Wait()
}

// The cluster of production.md goes from the former release to this one and back, as install.md describes.
func TestProductionUpgradeAndRollback(t *testing.T) {
	former := peers.FormerKvorum(t)
	apiServer := peers.KubernetesTool(t, "kube-apiserver")

	m := newProductionHosts(t, 5)
	shell := &operatorShell{t: t, m: m}
	writeBundles(t, shell, "--kubernetes")
	shell.run("cp -r kvorum current && cp " + former + " kvorum/kvorum && cp -r kvorum former")
	shell.expect(productionBlocks(t, "2. Install the bundles")[0], "Started m3")
	const backedUp = `(?s)Backup: [^\n]* revision [1-9].*exited with 0\.`
	shell.await(productionBlocks(t, "3. Check the status")[0], backedUp)
	shell.run("etcdctl put greeting hello && etcdctl member list >members")

	const configMaps = "/api/v1/namespaces/default/configmaps"
	api := startKubeAPI(t, shell, apiServer)
	load := &writers{t: t}
	t.Cleanup(load.stop)
	created := load.add(4, func(n int64) error {
		_, err := api.call("POST", configMaps, fmt.Sprintf(`{"metadata": {"name": "map-%d"}}`, n))
		return err
	})
	put := load.add(1, func(n int64) error {
		out, err := m.Try(workstation, fmt.Sprintf(". work/cluster/admin.env; work/current/etcdctl put key/%d v", n))
		if err != nil {
			return fmt.Errorf("etcdctl: %w: %s", err, out)
		}
		return nil
	})

	for _, release := range []string{"current", "former"} {
		for n := 1; n <= 3; n++ {
			load.awaitProgress()
			shell.run(fmt.Sprintf("tar -c %s | ssh 10.0.0.%d tar -x", release, n))
			shell.run(fmt.Sprintf("current/kvorumctl may-stop 10.0.0.%d", n))
			m.Run(n, fmt.Sprintf(`systemd-run --quiet --pipe --property=EnvironmentFile=/etc/default/kvorum \
					%[1]s/kvorum --check-config
				%[1]s/kvorum-deploy install-programs
				systemctl restart kvorum
				cmp %[1]s/kvorum "/proc/$(</var/lib/kvorum.pid)/exe"`, release))
			shell.awaitVoters(3)
		}
		load.awaitProgress()
		shell.await("kvorumctl status", backedUp)
	}
	load.stop()
	t.Logf("kube-apiserver acknowledged %d writes, and etcdctl %d", created.Load(), put.Load())

	shell.run("etcdctl member list | cmp - members")
	const count = "ETCDCTL_ENDPOINTS=https://10.0.0.%d:2379 etcdctl get --prefix --count-only -w fields %s"
	for prefix, want := range map[string]*atomic.Int64{"key/": put, "/registry/configmaps/default/map-": created} {
		for n := 1; n <= 3; n++ {
			shell.expect(fmt.Sprintf(count, n, prefix), fmt.Sprintf(`"Count" : %d\n`, want.Load()))
		}
	}
	shell.expect(`etcdctl endpoint hashkv --cluster -w fields --rev "$(etcdctl get greeting -w fields | `+
		`sed -n 's/"Revision" : //p')" | grep '^"Hash" ' | uniq -c`, ` 3 "Hash"`)
	body, err := api.call("GET", configMaps, "")
	var list struct{ Items []struct{} }
	if err != nil || json.Unmarshal(body, &list) != nil || int64(len(list.Items)) != created.Load() {
		t.Errorf("kube-apiserver lists %d of %d ConfigMaps: %v", len(list.Items), created.Load(), err)
	}
}
