package route

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"text/template"

	"kvorum/tests/compat/peers"
)

// nginx sends RPCs with grpc_pass and other requests as HTTP/1.1, and reuses idle connections. It
// does not retry, so every upstream failure reaches the client as a 502.
var nginxConfig = template.Must(template.New("nginx").Parse(`
daemon off;
master_process off;
pid {{.Dir}}/pid;
error_log stderr warn;
events {}
http {
  access_log off;
  client_body_temp_path {{.Dir}};
  proxy_temp_path {{.Dir}};
  fastcgi_temp_path {{.Dir}};
  scgi_temp_path {{.Dir}};
  uwsgi_temp_path {{.Dir}};
  client_max_body_size 0;
  large_client_header_buffers 8 128k;
  upstream rpc { server {{.Upstream}}; keepalive 4; }
  upstream web { server {{.Upstream}}; keepalive 4; }
  server {
    listen {{.Listen}} ssl http2;
    ssl_certificate {{.Certificate}};
    ssl_certificate_key {{.Certificate}};
    location ~ ^/(etcdserverpb|v3lockpb|v3electionpb|grpc)\. {
      grpc_pass grpc{{if .UpstreamTLS}}s{{end}}://rpc;
      grpc_next_upstream off;
    }
    location / {
      proxy_pass http{{if .UpstreamTLS}}s{{end}}://web;
      proxy_next_upstream off;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_set_header Host $host;
      proxy_buffering off;
    }
  }
}
`))

// With TLS, HAProxy multiplexes the RPCs and HTTP requests of all clients onto shared HTTP/2
// connections. Without TLS, etcd serves only gRPC over HTTP/2, so other requests use HTTP/1.1.
var haproxyConfig = template.Must(template.New("haproxy").Parse(`
global
  nbthread 1
  maxconn 200
  tune.bufsize 262144
defaults
  mode http
  retries 0
  http-reuse always
  timeout connect 30s
  timeout client 5m
  timeout server 5m
frontend clients
  bind {{.Listen}} ssl crt {{.Certificate}} alpn h2,http/1.1
{{- if .UpstreamTLS}}
  default_backend shared
backend shared
  server member {{.Upstream}} ssl ca-file {{.Certificate}} alpn h2
{{- else}}
  use_backend rpc if { req.hdr(content-type) -m beg application/grpc }
  default_backend web
backend rpc
  server member {{.Upstream}} proto h2
backend web
  server member {{.Upstream}}
{{- end}}
`))

func startNginx(t testing.TB, upstream Endpoint) Endpoint {
	t.Helper()
	return startProxy(t, upstream, nginxConfig, "-c")
}

func startHAProxy(t testing.TB, upstream Endpoint) Endpoint {
	t.Helper()
	return startProxy(t, upstream, haproxyConfig, "-db", "-f")
}

// startProxy runs the program that the template is named after. The path of the configuration file
// follows the arguments.
func startProxy(t testing.TB, upstream Endpoint, config *template.Template, args ...string) Endpoint {
	t.Helper()
	program := findProxy(t, config.Name())
	e := upstream
	e.Addr, e.TLS = peers.FreeAddr(t), clientTLS()
	var text strings.Builder
	err := config.Execute(&text, map[string]any{
		"Dir": t.TempDir(), "Certificate": certificateFile(t), "Listen": e.Addr,
		"Upstream": upstream.Addr, "UpstreamTLS": upstream.TLS != nil,
	})
	if err != nil {
		t.Fatal(err)
	}
	serve(t, e.Addr, program, append(args, writeFile(t, "config", text.String()))...)
	return e
}

// findProxy returns the path of the Debian binary that ./dev unpacks, or else of an installed one.
func findProxy(t testing.TB, name string) string {
	t.Helper()
	unpacked := filepath.Join(peers.SourceRoot(), "build", name, "usr", "sbin", name)
	for _, candidate := range []string{unpacked, name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	peers.Missing(t, name+": ./dev compat unpacks Debian's package")
	return ""
}
