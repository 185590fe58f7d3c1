package kvorumctl

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

func tlsFlags(ca *peers.Authority) []string {
	dir := ca.Path("clients/root")
	return []string{"--cacert=" + dir + "/ca.pem", "--cert=" + dir + "/client.pem",
		"--key=" + dir + "/client-key.pem"}
}

// A flagCase is one way to configure the connection.
type flagCase struct {
	env, args []string
	// The exit code and a part of the message, if the command fails.
	code  int
	cause string
}

// expectLikeEtcdctl checks that each case succeeds or fails with both programs. The exit codes must
// be equal too, except that etcdctl exits with 1 or 2 for a failed connection.
func expectLikeEtcdctl(t *testing.T, cases map[string]flagCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mine := slices.Concat([]string{"status"}, longTimeouts, c.args)
			theirs := slices.Concat([]string{"endpoint", "status"}, longTimeouts, c.args)
			if c.code != 0 { // Both programs retry a failed connection until a timeout.
				mine = append(mine, "--dial-timeout=1s")
				theirs = append(theirs, "--dial-timeout=300ms", "--command-timeout=300ms")
			}
			reference := run(t, peers.Tool(t, "etcdctl"), c.env, "", theirs...)
			if reference.code != c.code && (c.code != 2 || reference.code != 1) {
				t.Errorf("etcdctl: want exit code %d: %+v", c.code, reference)
			}
			peers.Eventually(t, func() string {
				got := run(t, kvorumctlPath(t), c.env, "", mine...)
				if c.code == 0 && strings.Contains(got.stdout, " leader │") && got.stderr == "" ||
					c.code != 0 && got.code == c.code && strings.Contains(got.stderr, c.cause) {
					return ""
				}
				return fmt.Sprintf("want exit code %d and %q: %+v", c.code, c.cause, got)
			})
		})
	}
}

func words(text string, more ...string) []string { return append(strings.Fields(text), more...) }

func TestHasAllGlobalFlagsOfEtcdctl(t *testing.T) {
	t.Parallel()
	flag := regexp.MustCompile(`(?m)^ +((?:-\w, )?--[\w-]+(?: \w+)?)  .*?(\(default [^()]*\))?$`)
	list := func(help string) (flags []string) {
		for _, match := range flag.FindAllStringSubmatch(help, -1) {
			// --hex is about printing keys, and the default of --write-out differs.
			if !regexp.MustCompile("--(hex|help|write-out)").MatchString(match[1]) {
				flags = append(flags, match[1]+" "+match[2])
			}
		}
		return flags
	}
	reference := run(t, peers.Tool(t, "etcdctl"), nil, "", "options")
	want := list(reference.stdout + reference.stderr)
	got := list(run(t, kvorumctlPath(t), nil, "", "status", "--help").stdout)
	if len(want) < 19 || !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestEndpointsAndVariables(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s:0")
	m := peers.StartKvorumAt(t, peers.Site{Listen: []string{"unix://" + socket}})
	_, port, _ := strings.Cut(m.Addr, ":")
	at := "--endpoints=" + m.Addr
	expectLikeEtcdctl(t, map[string]flagCase{
		"address":        {args: words(at)},
		"host name":      {args: words("--endpoints=localhost:" + port)},
		"empty host":     {args: words("--endpoints=:" + port)},
		"URL with path":  {args: words("--endpoints=" + m.URL() + "/")},
		"list":           {args: words(at, "--endpoints="+m.URL()+","+m.Addr)},
		"unix URL":       {args: words("--endpoints=unix://" + socket)},
		"unix path":      {args: words("--endpoints=unix:" + socket)},
		"variable":       {env: words("ETCDCTL_API=3 ETCDCTL_USER= ETCDCTL_ENDPOINTS=" + m.Addr)},
		"needless user":  {args: words(at, "--user=a:b")},
		"http drops TLS": {args: words("--insecure-transport=false --endpoints=" + m.URL())},
		"zero values":    {args: words(at, "--keepalive-time=0", "--keepalive-timeout=0", "--dial-timeout=0")},
		"conflict": {env: words("ETCDCTL_ENDPOINTS=" + m.Addr), args: words(at),
			code: 1, cause: "is shadowed by corresponding command-line flag"},
		"unknown flag": {args: words(at, "--nothing"), code: 1, cause: "unknown flag: --nothing"},
		"bad format":   {args: words(at, "-w", "yaml"), code: 4, cause: "unsupported output format"},
		"empty file":   {args: words(at, "--cert="), code: 128, cause: "empty string is passed to --cert"},
		"missing file": {args: words(at, "--cacert=/none"), code: 128, cause: "--cacert=/none: open /none"},
		"no port":      {args: words("--endpoints=127.0.0.1"), code: 2, cause: "missing port"},
		"refused":      {args: words("--endpoints=" + peers.FreeAddr(t)), code: 2, cause: "connection refused"},
		"small limit":  {args: words(at, "--max-recv-bytes=5"), code: 2, cause: "larger than max"},
		"TLS required": {args: words(at, "--insecure-transport=false"), code: 2, cause: "may not use TLS"},
	})
}

func TestTLSFlags(t *testing.T) {
	t.Parallel()
	ca := peers.NewAuthority(t)
	ca.Run("renew", "members/m1/server=127.0.0.1,sock")
	site, dir := ca.Site(0), t.TempDir()
	site.Listen = []string{"unixs://" + dir + "/sock:0", "unixs://" + dir + "/other:0"}
	m := peers.StartKvorumAt(t, site)
	files, at := tlsFlags(ca), endpoints(m)
	identity := append(words(at), files[1:]...)
	variables := []string{"ETCDCTL_ENDPOINTS=" + m.URL()}
	for _, flag := range files {
		name, value, _ := strings.Cut(flag[2:], "=")
		variables = append(variables, "ETCDCTL_"+strings.ToUpper(name)+"="+value)
	}
	_, caFile, _ := strings.Cut(files[0], "=")
	expectLikeEtcdctl(t, map[string]flagCase{
		"flags":             {args: words(at, files...)},
		"variables":         {env: variables},
		"files imply TLS":   {args: words("--endpoints="+m.Addr, files...)},
		"socket":            {args: words("--endpoints="+site.Listen[0], files...)},
		"system CAs":        {env: words("SSL_CERT_FILE=" + caFile), args: identity},
		"skip verification": {args: words("--insecure-skip-tls-verify", identity...)},
		"unknown CA":        {args: identity, code: 2, cause: "signed by --cacert"},
		"wrong name": {args: words("--endpoints="+site.Listen[1], files...),
			code: 2, cause: "not valid for this host name"},
		"no certificate": {args: words(at, files[0]), code: 2, cause: "--cert and --key"},
		"no key":         {args: words(at, files[:2]...), code: 128, cause: "--key="},
		"no TLS":         {args: words("--endpoints=" + m.Addr), code: 2, cause: "may require TLS"},
	})
}

func TestLoginFlags(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--bcrypt-cost=4")
	enableAuth(t, m)
	at := endpoints(m)
	token := peers.MustValue(m.Client(t).Authenticate(peers.WithTimeout(t), "guest", "se:cret"))(t).Token
	expectLikeEtcdctl(t, map[string]flagCase{
		"user":           {args: words(at, "--user=guest:se:cret")},
		"password":       {args: words(at, "--user=guest", "--password=se:cret")},
		"variables":      {env: words("ETCDCTL_USER=guest ETCDCTL_PASSWORD=se:cret"), args: words(at)},
		"token":          {args: words(at, "--auth-jwt-token="+token, "--user=ignored")},
		"wrong password": {args: words(at, "--user=root:x"), code: 2, cause: "authentication failed"},
		"wrong token":    {args: words(at, "--auth-jwt-token=x"), code: 2, cause: "invalid auth token"},
		"no user":        {args: words(at), code: 2, cause: "pass --user"},
	})
	got := run(t, kvorumctlPath(t), nil, "se:cret\n", words("status --user=guest "+at, longTimeouts...)...)
	if !strings.Contains(got.stdout, " leader │") {
		t.Errorf("the password on stdin was not used: %+v", got)
	}
}
