package kubernetes

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

const (
	configMaps = "/api/v1/namespaces/default/configmaps"
	counters   = 40
	increments = 10
)

// A real kube-apiserver keeps its objects here, of its own kinds and of one that is defined meanwhile.
// Clients count up in them while the leader is killed: nothing counted is lost or counted twice, and a
// watch ends up with what a list has. Then a backup is restored as docs/restore.md has it.
func TestKubeAPIServer(t *testing.T) {
	if os.Getenv("KUBE_APISERVER_BIN") == "" {
		t.Skip("$KUBE_APISERVER_BIN names no kube-apiserver: ./dev compat kubernetes builds one")
	}
	for name, program := range map[string]peers.Program{"Kvorum": peers.KvorumProgram, "Etcd": peers.EtcdProgram} {
		t.Run(name, func(t *testing.T) {
			authority := peers.NewAuthority(t)
			c := peers.StartClusterAt(t, authority.Site, []peers.Program{program, program, program})
			s := &site{t: t, c: c, members: peers.Seats(t, c.Members...)}
			api := newKubeAPIServer(t, c, authority)
			api.start()
			defineWidgets(api)
			widgets := "/apis/kvorum.test/v1/namespaces/default/widgets"
			api.must("POST", widgets, map[string]any{
				"apiVersion": "kvorum.test/v1", "kind": "Widget", "metadata": map[string]any{"name": "one"}})

			_, from := api.list(configMaps)
			seen := api.watch(configMaps, from)
			count(api, func() { s.killLeader().Start() })
			saved, last := api.list(configMaps)
			expectCounted(t, saved)
			follow(t, seen, saved, last)

			backup := s.backUp()
			api.must("DELETE", configMaps+"/counter-0", nil)
			api.must("DELETE", widgets+"/one", nil)
			_, later := api.list(configMaps)
			api.stop()
			s.restore(backup)
			api.start()
			restored, revision := api.list(configMaps)
			expectCounted(t, restored)
			if now, err := strconv.ParseInt(revision, 10, 64); err != nil || now < bump {
				t.Errorf("the restored cluster is at revision %s", revision)
			}
			if one := api.must("GET", widgets+"/one", nil); one.Kind != "Widget" {
				t.Errorf("the widget came back as %+v", one)
			}
			expectExpired(t, api.watch(configMaps, later))
			peers.ExpectSameData(t, s.members)
		})
	}
}

func defineWidgets(api *kubeAPIServer) {
	api.t.Helper()
	api.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": map[string]any{"name": "widgets.kvorum.test"},
		"spec": map[string]any{
			"group": "kvorum.test", "scope": "Namespaced",
			"names": map[string]any{"plural": "widgets", "singular": "widget", "kind": "Widget"},
			"versions": []any{map[string]any{
				"name": "v1", "served": true, "storage": true,
				"schema": map[string]any{"openAPIV3Schema": map[string]any{"type": "object"}},
			}},
		},
	})
}

func configMap(name string, n int, revision string) map[string]any {
	return map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{"name": name, "resourceVersion": revision},
		"data":     map[string]string{"n": strconv.Itoa(n)},
	}
}

// count has two clients a counter, which both add to it as often, each only to what it has read. The
// disturbance comes when they are at it.
func count(api *kubeAPIServer, disturb func()) {
	api.t.Helper()
	var done sync.WaitGroup
	begun := make(chan struct{}, 2*counters)
	for i := range counters {
		name := fmt.Sprint("counter-", i)
		api.must("POST", configMaps, configMap(name, 0, ""))
		for client := range 2 {
			done.Go(func() {
				for n := range increments {
					if !increment(api, name, fmt.Sprint(client, "-", n)) {
						return
					}
					if n == 1 {
						begun <- struct{}{}
					}
				}
			})
		}
	}
	for range counters {
		<-begun
	}
	disturb()
	done.Wait()
}

// increment adds one, once: the object names the step that each client has done last, so that an attempt
// without an answer is recognised.
func increment(api *kubeAPIServer, name, step string) bool {
	client := step[:1]
	for deadline := time.Now().Add(peers.WaitTimeout); time.Now().Before(deadline); {
		now, err := api.call("GET", configMaps+"/"+name, nil)
		if err != nil || now.Kind != "ConfigMap" {
			continue
		}
		if now.Data[client] == step {
			return true
		}
		n, _ := strconv.Atoi(now.Data["n"])
		next := configMap(name, n+1, now.Metadata.ResourceVersion)
		data := maps.Clone(now.Data)
		data["n"], data[client] = strconv.Itoa(n+1), step
		next["data"] = data
		if got, err := api.call("PUT", configMaps+"/"+name, next); err == nil && got.Kind == "ConfigMap" {
			return true
		}
	}
	api.t.Errorf("%s: step %s was not done within %v", name, step, peers.WaitTimeout)
	return false
}

func expectCounted(t testing.TB, all map[string]object) {
	t.Helper()
	for i := range counters {
		name := fmt.Sprint("counter-", i)
		if got := all[name].Data["n"]; got != strconv.Itoa(2*increments) {
			t.Errorf("%s is at %q, not %d", name, got, 2*increments)
		}
	}
}

// follow applies the events up to a revision, which must lead to what a list had.
func follow(t testing.TB, events <-chan event, want map[string]object, last string) {
	t.Helper()
	now := map[string]object{}
	missing := func() string {
		for name := range want {
			if now[name].Metadata.ResourceVersion != want[name].Metadata.ResourceVersion {
				return name
			}
		}
		return ""
	}
	deadline := time.After(peers.WaitTimeout)
	for missing() != "" {
		select {
		case e, open := <-events:
			if !open || e.Type == "ERROR" {
				t.Fatalf("the watch ended: %+v", e)
			}
			now[e.Object.Metadata.Name] = e.Object
		case <-deadline:
			t.Fatalf("the watch lacks what the list at revision %s has of %s", last, missing())
		}
	}
}

// expectExpired wants a client that knows later revisions than the backup to be told to list anew.
func expectExpired(t testing.TB, events <-chan event) {
	t.Helper()
	select {
	case e := <-events:
		if e.Type != "ERROR" || e.Object.Code != http.StatusGone {
			t.Errorf("a watch from before the restore got %+v", e)
		}
	case <-time.After(peers.WaitTimeout):
		t.Error("a watch from before the restore waits")
	}
}
