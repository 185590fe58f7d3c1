package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"kvorum/tests/compat/peers"
)

func TestConfigFileKeysAreTakenAsTheOriginalTakesThem(t *testing.T) {
	for _, want := range expectations(t, "config_keys.txt") {
		path := writeConfig(t, "tls-min-version: TLS1.3\ncipher-suites: [a]\n"+want.setting+"\n")
		refusedAlike(t, want, nil, "--config-file", path)
	}
}

func writeConfig(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "etcd.conf.yml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A file as editors, other systems and people in a hurry leave it: read alike, or refused with the same
// words. Its error, if it is read, tells two of its values.
func TestConfigFilesArePardonedWhatTheOriginalPardons(t *testing.T) {
	sample, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "tests/cmd/kvorum/flags/sample.yml"))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(sample), "heartbeat-interval: 100", "heartbeat-interval: 300", 1)
	const read = "--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[300ms]"
	replaced := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	// Deliberate differences from etcd, by the name of the variant.
	own := map[string]string{
		"number in quotes": read,
		"list":             "invalid configuration file: expected a mapping of keys to values, got a list",
		"text":             "invalid configuration file: expected a mapping of keys to values, got a string",
	}
	for name, variant := range map[string]struct {
		text string
		read bool
	}{
		"as it is":                  {text, true},
		"Windows":                   {replaced("\n", "\r\n"), true},
		"old Macintosh":             {replaced("\n", "\r"), true},
		"byte-order mark":           {"\ufeff" + text, true},
		"UTF-16":                    {inUTF16(text), true},
		"other case":                {replaced("heartbeat", "Heartbeat", "election", "ELECTION"), true},
		"double quotes":             {replaced("'", `"`), true},
		"tab behind colon":          {replaced(": ", ":\t"), true},
		"blanks at line ends":       {replaced("\n", "  \n"), true},
		"comments at line ends":     {replaced("\n", " # a: b\n"), true},
		"document marks":            {"---\n" + text + "...\n", true},
		"second document":           {text + "---\nheartbeat-interval: 1\n", true},
		"no end of last line":       {strings.TrimSuffix(text, "\n"), true},
		"key twice":                 {text + "election-timeout: 1000\n", true},
		"separators of paragraphs":  {replaced("\n\n", "\u2029\u2028"), true},
		"number in quotes":          {replaced("1000 ", "'1000' "), false},
		"tab for an empty line":     {replaced("\n\n", "\n\t\n"), false},
		"tab before key":            {replaced("\nmax-wals", "\n\tmax-wals"), false},
		"tab in section":            {replaced("\n  cert-file", "\n\tcert-file"), false},
		"tab before comment":        {replaced("\n  # Cert", "\n\t# Cert"), false},
		"no blank behind colon":     {replaced("max-wals: ", "max-wals:"), false},
		"last line without colon":   {text + "max-wals", false},
		"equals sign":               {replaced("max-wals: ", "max-wals="), false},
		"one line moved in":         {replaced("\nmax-wals", "\n  max-wals"), false},
		"section moved out":         {replaced("\n  cert-file", "\ncert-file"), false},
		"quote without end":         {replaced("'default'", "'default"), false},
		"quotes of a text program":  {replaced("name: 'default'", "name: \u2018default\u2019"), true},
		"blank that does not break": {replaced("max-wals: ", "max-wals:\u00a0"), false},
		"Latin-1":                   {replaced("The settings", "Gr\xf6\xdfe"), false},
		"end mark of DOS":           {text + "\x1a", false},
		"zero byte":                 {text + "\x00", false},
		"at sign":                   {text + "initial-cluster-token: @a\n", false},
		"colon in value":            {text + "initial-cluster-token: a: b\n", false},
		"list not closed":           {replaced("[stderr]", "[stderr"), false},
		"JSON with a last comma":    {`{"heartbeat-interval": 300,}`, true},
		"list":                      {"- heartbeat-interval: 300\n", false},
		"text":                      {"heartbeat-interval\n", false},
	} {
		path := writeConfig(t, variant.text)
		if _, reason := refusedStart(t, peers.Tool(t, "etcd"), nil, "--config-file", path); (reason == read) != variant.read {
			t.Errorf("%s: etcd says %s", name, reason)
		}
		refusedAlike(t, expectation{setting: name, own: own[name]}, nil, "--config-file", path)
	}
}

func inUTF16(text string) string {
	out := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}
