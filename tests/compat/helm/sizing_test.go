package helm

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// numberIn returns the number that the text has in place of the N of a phrase.
func numberIn(t *testing.T, text, phrase string) float64 {
	t.Helper()
	pattern := strings.NewReplacer("N", `([0-9.]+)`, " ", `\s`).Replace(regexp.QuoteMeta(phrase))
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("%q is not in %.40q", phrase, text)
	}
	number, err := strconv.ParseFloat(match[1], 64)
	peers.Must(t, err)
	return number
}

// The rules are read from the manual, so that neither they nor the defaults can change alone.
func TestDefaultsSatisfyTheSizingRules(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	page, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", "limits.md"))
	peers.Must(t, err)
	rule := func(phrase string) float64 { return numberIn(t, string(page), phrase) }
	values := chartFile(t, "values.yaml")
	quota := numberIn(t, values.at("quotaBackendBytes").text(), "N")
	volume := numberIn(t, values.at("persistence", "size").text(), "NGi") * gib
	container := numberIn(t, values.at("resources", "limits", "memory").text(), "NGi") * gib
	flag := container * numberIn(t, values.at("memoryLimitPercent").text(), "N") / 100

	expectAtLeast := func(what string, bytes, required float64) {
		if bytes < required {
			t.Errorf("%s is %.0f MiB, but the rules require %.0f MiB", what, bytes/mib, required/mib)
		}
	}
	keys := quota / rule("in records of N bytes")
	sum := rule("its buffers | N MiB")*mib + keys*(rule("deletion is compacted | N bytes")+rule("with keys of N bytes"))
	expectAtLeast("--memory-limit-bytes", flag, rule("N × the sum")*sum)
	expectAtLeast("the container's memory", container, rule("N × that flag")*flag)
	expectAtLeast("the volume", volume, rule("The volume | N × the quota")*quota+rule("the quota, plus N GiB")*gib)
}
