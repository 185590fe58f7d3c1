package controlplane

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"kvorum/tests/compat/peers"
)

const metadataList = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"

// watchedCollections are the resources for which the observer has informers. Leases are listed last,
// because the API servers continue to renew theirs.
var watchedCollections = []string{
	"/api/v1/events", "/api/v1/pods", "/api/v1/nodes", "/api/v1/configmaps",
	"/apis/apps/v1/deployments", "/apis/apps/v1/replicasets", "/apis/coordination.k8s.io/v1/leases",
}

// version identifies one state of an API object.
type version struct{ UID, ResourceVersion string }

// objects maps "resource/namespace/name" to the object's version.
type objects map[string]version

type metadata struct {
	version
	Namespace, Name, Continue string
}

func (m metadata) key(collection string) string {
	return path.Base(collection) + "/" + m.Namespace + "/" + m.Name
}

// apiServer is a running kube-apiserver and an administrator's client for it.
type apiServer struct {
	url, token, kubeconfig string
	client                 http.Client
}

// startAPIServer starts a kube-apiserver on all members, and waits until it is ready.
func (p *plane) startAPIServer(name string, flags ...string) *apiServer {
	members, certificates := p.cluster.Members, p.authority.Path("clients/root")
	cmd, kubeconfig := peers.KubeAPIServerCommand(p.t, members[0])
	for _, member := range members[1:] {
		flags = append(flags, "--etcd-servers="+member.URL()) // The flag accumulates.
	}
	cmd.Args = append(append(cmd.Args, flags...), "--etcd-cafile="+certificates+"/ca.pem",
		"--etcd-certfile="+certificates+"/client.pem", "--etcd-keyfile="+certificates+"/client-key.pem")
	p.startDaemon(name, cmd.Dir, cmd.Args...)
	api := connect(p.t, kubeconfig)
	peers.Eventually(p.t, func() string {
		_, err := api.get("/readyz", "*/*")
		return describe(err)
	})
	return api
}

func connect(t *testing.T, kubeconfig string) *apiServer {
	var config struct {
		Clusters []struct{ Cluster struct{ Server string } }
		Users    []struct{ User struct{ Token string } }
	}
	text, err := os.ReadFile(kubeconfig)
	peers.Must(t, err)
	peers.Must(t, yaml.Unmarshal(text, &config))
	transport := &http.Transport{
		TLSClientConfig:   peers.Trusting(filepath.Join(filepath.Dir(kubeconfig), "apiserver.crt")),
		ForceAttemptHTTP2: true, DisableCompression: true,
	}
	return &apiServer{
		url: config.Clusters[0].Cluster.Server, token: config.Users[0].User.Token, kubeconfig: kubeconfig,
		client: http.Client{Transport: transport, Timeout: peers.CallTimeout},
	}
}

// send returns the body of a successful response.
func (a *apiServer) send(method, path, accept, body string) ([]byte, error) {
	request, err := http.NewRequest(method, a.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+a.token)
	request.Header.Set("Accept", accept)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := a.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, bytes.TrimSpace(text))
	}
	return text, err
}

func (a *apiServer) get(path, accept string) ([]byte, error) {
	return a.send(http.MethodGet, path, accept, "")
}

// write sends a mutating request, and returns the metadata in the response.
func (a *apiServer) write(method, path, body string) (metadata, error) {
	var object struct{ Metadata metadata }
	text, err := a.send(method, path, "application/json", body)
	if err == nil {
		err = json.Unmarshal(text, &object)
	}
	return object.Metadata, err
}

// list returns all objects of the watched collections.
func (a *apiServer) list() (objects, error) {
	all := objects{}
	for _, collection := range watchedCollections {
		for next, more := "", true; more; more = next != "" {
			var page struct {
				Metadata metadata
				Items    []struct{ Metadata metadata }
			}
			text, err := a.get(collection+"?limit=2000&continue="+url.QueryEscape(next), metadataList)
			if err == nil {
				err = json.Unmarshal(text, &page)
			}
			if err != nil {
				return nil, err
			}
			for _, item := range page.Items {
				all[item.Metadata.key(collection)] = item.Metadata.version
			}
			next = page.Metadata.Continue
		}
	}
	return all, nil
}
