package runbooks

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// v2Replacements returns the v3 commands in the last column of compatibility.md's table, in its order.
func v2Replacements(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", "compatibility.md"))
	if err != nil {
		t.Fatal(err)
	}
	var commands []string
	for _, row := range regexp.MustCompile("(?m)^\\| `etcdctl .* \\| `(.*)` \\|$").FindAllStringSubmatch(string(page), -1) {
		commands = append(commands, strings.ReplaceAll(row[1], `\|`, "|"))
	}
	if len(commands) < 10 {
		t.Fatalf("the page has only these replacements: %q", commands)
	}
	return commands
}

func TestJSONAndV2Replacements(t *testing.T) {
	t.Parallel()
	_, shell := deploy(t, 5)

	json := shell.block("http.md", "HTTP and JSON", 1)
	shell.follow(json, `"key":"ZXhhbXBsZQ==".*"version":"1","value":"aGVsbG8="`)
	shell.follow(json.with("host", "10.0.0.3"), `"version":"2"`)
	shell.expect("etcdctl get example", "hello")

	for _, command := range v2Replacements(t) {
		if !strings.Contains(command, " watch ") {
			shell.run(command)
			continue
		}
		// A watch never exits, so only its first line of output is checked.
		command = strings.Replace(command, " watch ", " watch --rev=1 ", 1)
		shell.expect(`exec 3< <(exec `+command+`); read -r -t 30 line <&3; kill $!; echo "event: $line"`, `event: PUT\n`)
	}
	shell.expect("etcdctl get /a/ --prefix --count-only -w fields", `"Count" : 0\n`)
	shell.run("kvorumutl snapshot status backup.db --require-hash")

	// With authentication, the gateway rejects the administrator's certificate, as the page says.
	shell.run("etcdctl user add root --no-password && etcdctl user grant-role root root && etcdctl auth enable")
	shell.refused(json, "CommonName of client sending a request against gateway")
}
