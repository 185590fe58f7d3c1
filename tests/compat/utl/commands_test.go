package utl

import (
	"os/exec"
	"strings"
	"testing"
)

// No file is needed for these.
func TestCommandLinesAreAlike(t *testing.T) {
	for _, line := range []string{
		"", "--help", "-h", "help", "help snapshot", "help help", "help nosuch", "help nosuch b", "snapshot", "snapshot -h",
		"snapshot status -h", "snapshot restore -h", "hashkv -h", "defrag --help", "migrate -h", "version -h", "completion -h",
		"-h snapshot status", "--help snapshot", "nosuch", "snap", "s", "h", "snapshot save", "snapshoot", "backup",
		"--bad", "snapshot status --bad x", "snapshot status -z x", "snapshot status -w", "--timeout x version",
		"--timeout 5 version", "---x", "--=x", "-- snapshot", "snapshot -- status x", "hashkv -- -x",
		"snapshot status", "snapshot status a b", "snapshot status nosuch", "-w bad snapshot status nosuch", "snapshot stat nosuch",
		"hashkv", "hashkv a b", "hashkv nosuch", "hashkv --rev x a", "hashkv --rev 99999999999999999999 a", "-wjson hashkv nosuch",
		"-w=nope hashkv nosuch", "defrag", "defrag --data-dir", "defrag --data-dir=x", "migrate", "migrate --data-dir x",
		"migrate --data-dir x --target-version 3", "migrate --data-dir x --target-version 3.x",
		"migrate --data-dir x --target-version x.3", "migrate --data-dir x --target-version 3.4",
		"migrate --data-dir x --target-version 3.6.1", "migrate --data-dir x --target-version 3.6",
		"snapshot restore", "snapshot restore a b", "snapshot restore x", "snapshot restor x", "snapshot restore --bump-revision 5 x",
		"snapshot restore --mark-compacted x", "snapshot restore --name foo x", "snapshot restore x --bump-revision -1",
		"snapshot restore x --skip-hash-check=maybe", "completion", "completion tcsh", "version --help=x",
		"snapshot restore x --initial-advertise-peer-urls x", "snapshot restore x --initial-cluster a --name a",
		"snapshot restore x --initial-cluster a=http:// --name a", "snapshot restore x --initial-cluster a=foo://x:1 --name a",
		"snapshot restore x --initial-cluster a=http://127.0.0.1:1 --name a --initial-advertise-peer-urls http://127.0.0.2:1",
		"snapshot restore x --initial-cluster a=http://127.0.0.1:1,b=http://127.0.0.1:1 --name a --initial-advertise-peer-urls http://127.0.0.1:1",
	} {
		sameOn(t, nil, strings.Fields(line)...)
	}
}

// The first two lines are etcdutl's. kvorumutl adds its version and its commit.
func TestVersionIsTheOriginals(t *testing.T) {
	want := original(t).must(t, t.TempDir(), "version").Stdout
	got := ours(t).must(t, t.TempDir(), "version").Stdout
	if !strings.HasPrefix(got, want) || strings.Count(got, "\n") != 4 {
		t.Errorf("version: %q, the original %q", got, want)
	}
}

func TestCompletionsAreAlike(t *testing.T) {
	for _, words := range [][]string{
		{""}, {"snapshot", ""}, {"snapshot", "restore", "--"}, {"snapshot", "restore", "--data-dir", ""}, {"-w", ""},
		{"defrag", ""}, {"defrag", "-"}, {"completion", ""}, {"completion", "bash", ""}, {"help", ""}, {"help", "snapshot", "r"},
		{"--write-out=j"}, {"-w=j"}, {"-z=j"}, {"snapshot", "status", ""}, {"nosuch", ""}, {"snapshot", "status", "--bad", ""},
		{"snapshot", "status", "-h", ""}, {"snapshot", "status", "--timeout", ""}, {"--", "sn"}, {"snapshot", "--", "r"},
		{"snapshot", "restore", "--skip-hash-check", "-"}, {"snapshot", "restore", "--skip-hash-check", ""}, {"--w"}, {"-"},
		{"migrate", "--data-dir", "x", "-"}, {"--data-dir="}, {"defrag", "--data-dir="}, {"-wj"}, {"hashkv", "--rev=1", "-"},
	} {
		sameOn(t, nil, append([]string{"__complete"}, words...)...)
		sameOn(t, nil, append([]string{"__completeNoDesc"}, words...)...)
	}
}

func TestBashCompletes(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("no bash")
	}
	u := ours(t)
	for words, want := range map[string]string{
		`snap`:                       "snapshot",
		`snapshot ""`:                "restore status",
		`hashkv --r`:                 "--rev",
		`snapshot status -w j`:       "json",
		`snapshot status -w = j`:     "json",
		`snapshot st nosuch`:         "",
		`completion ""`:              "bash zsh fish powershell",
		`--write-out = "" `:          "fields json protobuf simple table",
		`snapshot status --timeout `: "--timeout",
	} {
		script := `source <("$0" completion bash); compopt() { :; }
COMP_WORDS=("$0" ` + words + `); COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _etcdutl_complete; echo "${COMPREPLY[*]}"`
		out, err := exec.Command(bash, "-c", script, u.path).CombinedOutput()
		if err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%s: %q (%v), want %q", words, out, err, want)
		}
	}
}
