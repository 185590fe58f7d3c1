// Package clients has stock clients of several languages work with kvorum: over TLS with a certificate,
// and as a user with a password.
//
// Each folder has programs in one language and pins the libraries that they use. All programs take the
// same steps, in the ways of their libraries, and print the name of each that succeeded. Go's client needs
// no program: clientv3_test.go.
package clients

import (
	_ "embed"
	"os/exec"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

const steps = "put_and_get txn watch lease lock refusal"

//go:embed python/.python-version
var pythonVersion string

// python is the interpreter that python/.python-version selects, such as "python3.15".
var python = "python" + strings.TrimSpace(pythonVersion)

// language is a folder with its programs.
type language struct {
	folder string
	tools  []tool
	build  [][]string // commands that get the libraries and build the programs
	// Programs by the library they use; ADDRESS CERTIFICATES USER PASSWORD follow.
	programs map[string][]string
}

// tool is something to be installed. It is there if the command succeeds.
type tool struct {
	command []string
	missing string // says what is missing, and how to get it
}

var languages = []language{
	{
		folder: "python",
		tools: []tool{{[]string{python, "-c", "import ensurepip, venv"},
			python + " with venv: see https://www.python.org/downloads"}},
		build: [][]string{
			{python, "-m", "venv", "--clear", "venv"},
			{"venv/bin/pip", "install", "--quiet", "--no-compile", "--requirement=requirements.txt"},
		},
		programs: map[string][]string{
			"etcd3":   {"venv/bin/python", "etcd3_client.py"},
			"etcd3gw": {"venv/bin/python", "etcd3gw_client.py"},
		},
	},
	{
		folder:   "node",
		tools:    []tool{{[]string{"npm", "--version"}, "Node.js 26 with npm: see https://nodejs.org"}},
		build:    [][]string{{"npm", "ci", "--engine-strict", "--no-fund", "--no-audit"}},
		programs: map[string][]string{"etcd3": {"node", "client.js"}},
	},
	{
		folder: "rust",
		tools: []tool{
			{[]string{"cargo", "--version"}, "Rust 1.100 with cargo: see https://rustup.rs"},
			{[]string{"protoc", "--version"}, "protoc: apt-get install protobuf-compiler"},
		},
		build:    [][]string{{"cargo", "build", "--quiet", "--locked"}},
		programs: map[string][]string{"etcd-client": {"target/debug/kvorum-compat-rust"}},
	},
	{
		folder: "java",
		tools: []tool{
			{[]string{"javac", "--version"}, "JDK 25: see https://adoptium.net"},
			{[]string{"mvn", "--version"}, "Maven 3.10: see https://maven.apache.org"},
		},
		build: [][]string{{"mvn", "--quiet", "--batch-mode", "enforcer:enforce", "dependency:copy-dependencies"}},
		programs: map[string][]string{
			// The first compiler alone: the program ends before the second would pay.
			"jetcd": {"java", "--source", "25", "-XX:TieredStopAtLevel=1", "-cp", "target/dependency/*", "JetcdClient.java"},
		},
	},
}

func TestStockClients(t *testing.T) {
	for _, l := range languages {
		t.Run(l.folder, func(t *testing.T) {
			t.Parallel()
			l.requireTools(t)
			dir := l.built(t)
			for library, command := range l.programs {
				t.Run(library, func(t *testing.T) {
					s := startServer(t)
					out := run(t, dir, append(command, s.Addr, s.certificates, user, password)...)
					if done := strings.Join(strings.Fields(out), " "); done != steps {
						t.Errorf("the program did %q, not %q", done, steps)
					}
				})
			}
		})
	}
}

// requireTools skips the test without the language's tools. CI has them all, and sets $CI.
func (l language) requireTools(t *testing.T) {
	t.Helper()
	for _, tool := range l.tools {
		if exec.Command(tool.command[0], tool.command[1:]...).Run() == nil {
			continue
		}
		peers.Missing(t, tool.missing)
	}
}
