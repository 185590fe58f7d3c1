package failover

import (
	"context"
	"fmt"
	"net/http"
)

const (
	configMaps    = "/api/v1/namespaces/default/configmaps"
	configMapKeys = "/registry/configmaps/default/"
)

// APIServer is a running kube-apiserver.
type APIServer struct {
	Client     *http.Client
	URL, Token string
}

// Send sends one request, whose body is JSON or a JSON merge patch.
func (a *APIServer) Send(ctx context.Context, verb, path, body string) error {
	header := http.Header{"Authorization": {"Bearer " + a.Token}, "Content-Type": {"application/json"}}
	if verb == http.MethodPatch {
		header.Set("Content-Type", "application/merge-patch+json")
	}
	_, err := send(ctx, a.Client, verb, a.URL+path, header, []byte(body))
	return err
}

func (a *APIServer) editConfigMap(s *story) {
	step := func(verb, path, body string, effects ...effect) {
		s.step(verb, func(ctx context.Context) error { return a.Send(ctx, verb, path, body) }, effects...)
	}
	path, object := configMaps+"/"+s.name, keyObject(configMapKeys+s.name)
	step(http.MethodPost, configMaps, fmt.Sprintf(`{"metadata": {"name": %q}}`, s.name), effect{object, 1})
	step(http.MethodPatch, path, `{"data": {"k": "v"}}`, effect{object, 2})
	step(http.MethodGet, path, "")
	if s.cleansUp {
		step(http.MethodDelete, path, "", effect{object, 0})
	}
}
