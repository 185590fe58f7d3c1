package kubernetes

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"kvorum/tests/compat/peers"
)

// Restoring without stopping the controller manager fails, which shows why the manual stops it.
var keepControllers = os.Getenv("KVORUM_KEEP_CONTROLLERS") != ""

const (
	shopApps    = "/apis/apps/v1/namespaces/shop"
	shopWidgets = "/apis/example.com/v1/namespaces/shop/widgets"
	shopSecret  = shopNamespace + "/secrets/password"
	shopPodSpec = `{containers: [{name: main, image: shop}]}`
	// This exceeds both the concurrent writes of restore-keys and the operations of one transaction.
	ownedMaps = 300
)

// These objects are not in the namespace, but have its name.
var namesakes = map[string]string{
	"/api/v1/nodes":                                   "minions/shop",
	"/api/v1/namespaces/default/configmaps":           "configmaps/default/shop",
	"/apis/rbac.authorization.k8s.io/v1/clusterroles": "clusterroles/shop",
	"/apis/example.com/v1/shop":                       "example.com/shop/shop",
	"/apis/example.com/v1/namespaces/default/widgets": "example.com/widgets/default/shop",
}

// shopCluster is a control plane without nodes, on one member.
type shopCluster struct {
	t         *testing.T
	api       *kubeAPIServer
	store     *clientv3.Client
	root      string   // The API server's --etcd-prefix, with a final slash.
	ctlArgs   []string // The arguments of kvorumctl that every restore needs.
	selection []string
}

func startShopCluster(t *testing.T, etcdPrefix, encrypted string, flags ...string) shopCluster {
	authority := peers.NewAuthority(t)
	c := peers.StartClusterAt(t, authority.Site, []peers.Program{peers.KvorumProgram})
	api := newKubeAPIServer(t, c, authority)
	api.path = peers.KubernetesTool(t, "kube-apiserver")
	api.args = append(api.args, flags...)
	client := authority.Path("clients/root")
	s := shopCluster{t, api, c.Members[0].Client(t), "/registry/", []string{
		"restore-keys", "--yes",
		"--endpoints=" + c.Members[0].URL(), "--dial-timeout=1m", "--command-timeout=1m",
		"--cacert=" + client + "/ca.pem", "--cert=" + client + "/client.pem", "--key=" + client + "/client-key.pem"},
		[]string{"--kubernetes-namespace=shop"}}
	if etcdPrefix != "" {
		s.root = "/" + etcdPrefix + "/"
		api.args = append(api.args, "--etcd-prefix="+etcdPrefix)
		s.selection = append(s.selection, "--etcd-prefix="+etcdPrefix)
	}
	if encrypted != "" {
		api.args = append(api.args, "--encryption-provider-config="+s.writeFile(fmt.Appendf(nil, `
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [%q], providers: [{aesgcm: {keys: [{name: a, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}}]}]`,
			encrypted)))
	}
	api.start()
	return s
}

func (s shopCluster) writeFile(content []byte) string {
	path := filepath.Join(s.t.TempDir(), "file")
	return peers.MustValue(path, os.WriteFile(path, content, 0o600))(s.t)
}

// send sends an object that is given as YAML, and retries until the request succeeds.
func (s shopCluster) send(method, path, format string, args ...any) {
	s.t.Helper()
	body := peers.MustValue(yaml.YAMLToJSON(fmt.Appendf(nil, format, args...)))(s.t)
	s.api.must(method, path, json.RawMessage(body))
}

// get decodes the object or list at `path`, and returns false if it does not exist.
func (s shopCluster) get(path string, into any) bool {
	s.t.Helper()
	response := peers.MustValue(s.api.send(peers.WithTimeout(s.t), "GET", path, nil))(s.t)
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return false
	}
	if err := json.NewDecoder(response.Body).Decode(into); err != nil || response.StatusCode != http.StatusOK {
		s.t.Fatalf("GET %s: %s, %v", path, response.Status, err)
	}
	return true
}

func (s shopCluster) await(what string, done func() bool) {
	s.t.Helper()
	peers.Eventually(s.t, func() string {
		if done() {
			return ""
		}
		return "still waiting for " + what
	})
}

func (s shopCluster) awaitDeletion(path string) {
	s.t.Helper()
	s.await("the deletion of "+path, func() bool { return !s.get(path, new(any)) })
}

func (s shopCluster) list(path string) []metav1.PartialObjectMetadata {
	var list metav1.PartialObjectMetadataList
	s.get(path, &list)
	return list.Items
}

// awaitWorkloads waits until the controllers have created the Pods and bound the volume.
func (s shopCluster) awaitWorkloads() {
	s.t.Helper()
	s.await("four Pods", func() bool { return len(s.list(shopNamespace+"/pods")) == 4 })
	for _, path := range []string{"/api/v1/persistentvolumes/disk", shopNamespace + "/persistentvolumeclaims/data-db-0"} {
		s.await("the binding of "+path, func() bool {
			var volume struct{ Status struct{ Phase string } }
			return s.get(path, &volume) && volume.Status.Phase == "Bound"
		})
	}
}

func (s shopCluster) createShop() {
	for _, definition := range [][]any{{"widgets", "Widget", "Namespaced"}, {"shop", "Shop", "Cluster"}} {
		s.send("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", `
metadata: {name: %[1]s.example.com}
spec:
  {group: example.com, names: {plural: %[1]s, kind: %[2]s}, scope: %[3]s, versions: [{name: v1, served: true,
   storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}`,
			definition...)
	}
	for path := range namesakes {
		kind := map[string]string{"shop": "Shop", "widgets": "Widget"}[filepath.Base(path)]
		if kind != "" {
			kind = "apiVersion: example.com/v1, kind: " + kind + ", "
		}
		s.send("POST", path, `{%smetadata: {name: shop}}`, kind)
	}
	s.send("POST", "/api/v1/namespaces", `metadata: {name: shop}`)
	s.send("POST", "/api/v1/persistentvolumes", `
metadata: {name: disk}
spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1G}, hostPath: {path: /disk}}`)
	const workload = `
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template: {metadata: {labels: {app: %[1]s}}, spec: ` + shopPodSpec + `}
  %[2]s`
	s.send("POST", shopApps+"/deployments", workload, "web", "replicas: 2")
	s.send("POST", shopApps+"/statefulsets", workload, "db", `volumeClaimTemplates: [{metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1G}}}}]`)
	s.send("POST", shopNamespace+"/services", `{metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}`)
	s.send("POST", shopNamespace+"/pods", `{metadata: {name: debug}, spec: %s}`, shopPodSpec)
	// The Widget adopts the Secret, which is thus older than its owner.
	const secret = `{metadata: {name: password, ownerReferences: [%s]}, data: {password: aHVudGVyMg==}}`
	s.send("POST", shopNamespace+"/secrets", secret, "")
	s.send("POST", shopWidgets, `{apiVersion: example.com/v1, kind: Widget, metadata: {name: cart}, size: 1.5}`)
	owner := fmt.Sprintf("{apiVersion: example.com/v1, kind: Widget, name: cart, uid: %q}", s.list(shopWidgets)[0].UID)
	s.send("PUT", shopSecret, secret, owner)
	for i := range ownedMaps {
		s.send("POST", shopMaps, `metadata: {name: map-%d, ownerReferences: [%s]}`, i, owner)
	}
	s.awaitWorkloads()
}

// uids returns the UIDs of the objects that a restore must preserve, by path.
func (s shopCluster) uids() map[string]string {
	uids := map[string]string{}
	for _, path := range []string{shopApps + "/deployments", shopApps + "/replicasets", shopApps + "/statefulsets",
		shopNamespace + "/services", shopNamespace + "/secrets", shopNamespace + "/serviceaccounts",
		shopNamespace + "/persistentvolumeclaims", shopNamespace + "/pods", shopMaps, shopWidgets} {
		for _, item := range s.list(path) {
			if !strings.HasSuffix(path, "/pods") || len(item.OwnerReferences) == 0 {
				uids[path+"/"+item.Name] = string(item.UID)
			}
		}
	}
	return uids
}

// keys returns the create revision of each key, without the API server's prefix.
func (s shopCluster) keys() (created map[string]int64, revision int64) {
	response := peers.MustValue(s.store.Get(peers.WithTimeout(s.t), s.root, clientv3.WithPrefix()))(s.t)
	created = map[string]int64{}
	for _, kv := range response.Kvs {
		created[strings.TrimPrefix(string(kv.Key), s.root)] = kv.CreateRevision
	}
	return created, response.Header.Revision
}

func (s shopCluster) saveSnapshot() string {
	stream := peers.MustValue(s.store.Snapshot(peers.WithTimeout(s.t)))(s.t)
	defer stream.Close()
	return s.writeFile(peers.MustValue(io.ReadAll(stream))(s.t))
}

// restore runs restore-keys, and checks its outcome and that its output matches each pattern.
func (s shopCluster) restore(source string, succeeds bool, patterns ...string) string {
	s.t.Helper()
	out, err := exec.Command(filepath.Join(filepath.Dir(peers.Kvorum(s.t)), "kvorumctl"),
		slices.Concat(s.ctlArgs, s.selection, []string{source})...).CombinedOutput()
	s.t.Logf("restore-keys %s:\n%s", source, out)
	if (err == nil) != succeeds {
		s.t.Errorf("restore-keys %s: got the error %v, want success: %t", source, err, succeeds)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).Match(out) {
			s.t.Errorf("the output does not match %q", pattern)
		}
	}
	return string(out)
}

// checkRestoredKeys checks that the keys that the deletion removed are back, in a safe order.
func (s shopCluster) checkRestoredKeys(before, deleted map[string]int64, allEncrypted bool) {
	s.t.Helper()
	restored, _ := s.keys()
	owners := map[string]string{
		"replicasets/shop/":     "deployments/shop/web",
		"endpointslices/shop/":  "services/specs/shop/web",
		"configmaps/shop/map-":  "example.com/widgets/shop/cart",
		"secrets/shop/password": "example.com/widgets/shop/cart",
	}
	if allEncrypted {
		delete(owners, "secrets/shop/password") // Nothing readable shows its adoption.
		owners["pods/shop/db-0"] = "statefulsets/shop/db"
	}
	for key := range before {
		// The API server re-creates the cluster-scoped IPAddress of a Service.
		if deleted[key] != 0 || strings.HasPrefix(key, "ipaddresses/") {
			continue
		}
		ownedPod := strings.HasPrefix(key, "pods/") && key != "pods/shop/debug"
		if want := allEncrypted || !ownedPod; (restored[key] != 0) != want {
			s.t.Errorf("%s: want it to be restored: %t", key, want)
		} else if want && restored[key] < restored["namespaces/shop"] {
			s.t.Errorf("%s was written before the namespace", key)
		}
		for prefix, owner := range owners {
			if strings.HasPrefix(key, prefix) && restored[key] < restored[owner] {
				s.t.Errorf("%s was written before its owner %s", key, owner)
			}
		}
	}
	for _, key := range namesakes {
		if before[key] == 0 || restored[key] != 0 {
			s.t.Errorf("%s was created at %d and restored at %d, want only the first", key, before[key], restored[key])
		}
	}
}

// This follows "Under Kubernetes" in docs/restore-keys.md, with all default controllers.
func TestRestoreOfADeletedNamespace(t *testing.T) {
	for name, c := range map[string]struct {
		etcdPrefix, encrypted string
		flags                 []string
		warning               string
	}{
		"plain": {},
		"encrypted-secrets-and-cbor": {"kubernetes.io", "secrets", []string{"--feature-gates=CBORServingAndStorage=true"},
			`cannot check the owners of .* \(secrets\)`},
		"all-encrypted": {"", "*.*", nil,
			`(?s)cannot check whether the namespace is terminating in the source.*including Pods that have a controller`},
	} {
		t.Run(name, func(t *testing.T) {
			allEncrypted := c.encrypted == "*.*"
			s := startShopCluster(t, c.etcdPrefix, c.encrypted, c.flags...)
			stopControllers := startControllerManager(t, s.api, "*")
			s.createShop()
			uids := s.uids()
			before, revision := s.keys()
			source := fmt.Sprint("--from-revision=", revision)
			if c.encrypted != "" {
				source = "--from-snapshot=" + s.saveSnapshot()
			}

			// The finalizer keeps the namespace terminating.
			s.send("POST", shopMaps, `metadata: {name: hold, finalizers: [example.com/hold]}`)
			s.api.must("DELETE", shopNamespace, nil)
			s.await("the namespace controller", func() bool {
				var namespace struct{ Status struct{ Conditions []any } }
				return s.get(shopNamespace, &namespace) && len(namespace.Status.Conditions) > 0
			})
			if !allEncrypted {
				s.restore(source, false, "still terminating in the cluster")
				s.restore("--from-snapshot="+s.saveSnapshot(), false,
					`already terminating in the source.* from before 20\d\d-\d\d-\d\dT`)
			}
			_, terminating := s.keys()
			s.send("PUT", shopMaps+"/hold", `metadata: {name: hold}`)
			s.awaitDeletion(shopNamespace)
			if !allEncrypted {
				refusal := s.restore(fmt.Sprint("--from-revision=", terminating), false, "already terminating in the source")
				var advised int64
				_, advice, _ := strings.Cut(refusal, "use --from-revision ")
				if _, err := fmt.Sscan(advice, &advised); err != nil || advised <= revision {
					t.Fatalf("the advised revision is %d (%v), want one after %d", advised, err, revision)
				}
				s.restore(fmt.Sprint("--from-revision=", advised+1), false, "already terminating in the source")
			}
			deleted, _ := s.keys()
			for path := range namesakes {
				s.api.must("DELETE", path+"/shop", nil)
			}
			const definition = "customresourcedefinitions/widgets.example.com"
			definitionKey := s.root + "apiextensions.k8s.io/" + definition
			deleteDefinition := c.encrypted == "secrets"
			if deleteDefinition {
				s.api.must("DELETE", "/apis/apiextensions.k8s.io/v1/"+definition, nil)
				s.awaitDeletion("/apis/apiextensions.k8s.io/v1/" + definition)
			}

			if !keepControllers {
				stopControllers()
			}
			out := s.restore(source, true, c.warning, "may have been reassigned", "deleted volumes do not return")
			if c.warning == "" && strings.Contains(out, "cannot check") {
				t.Error("a value was unreadable without encryption")
			}
			if strings.Contains(out, "restore the key "+definitionKey) != deleteDefinition {
				t.Errorf("want a warning about the definition: %t", deleteDefinition)
			}
			if deleteDefinition {
				s.selection = []string{definitionKey}
				s.restore(source, true, "1 created")
				s.api.must("GET", shopWidgets, nil) // Retries until the API server serves the resource.
			}
			if !keepControllers {
				s.checkRestoredKeys(before, deleted, allEncrypted)
				startControllerManager(t, s.api, "*")
			}
			// The deletion of this object shows that the garbage collector is running.
			s.send("POST", shopMaps,
				`metadata: {name: orphan, ownerReferences: [{apiVersion: v1, kind: Secret, name: none, uid: none}]}`)
			s.awaitDeletion(shopMaps + "/orphan")
			after := s.uids()
			for path, uid := range uids {
				if after[path] != uid {
					t.Errorf("%s has the UID %q, want %q", path, after[path], uid)
				}
			}
			s.awaitWorkloads()
			if got := s.api.must("GET", shopSecret, nil).Data["password"]; got != "aHVudGVyMg==" {
				t.Errorf("the Secret contains %q", got)
			}
		})
	}
}
