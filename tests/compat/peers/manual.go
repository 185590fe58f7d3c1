package peers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// CodeBlocks returns the fenced code blocks of a page in docs/, from a heading up to the next
// heading of any level. It fails the test if there are none.
func CodeBlocks(t testing.TB, page, heading string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(SourceRoot(), "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	var blocks []string
	inBlock, inSection := false, false
	for line := range strings.Lines(string(text)) {
		switch {
		case strings.HasPrefix(line, "```"):
			if inBlock = !inBlock; inBlock && inSection {
				blocks = append(blocks, "")
			}
		case inBlock && inSection:
			blocks[len(blocks)-1] += line
		case !inBlock && strings.HasPrefix(line, "#"):
			inSection = strings.TrimLeft(line, "# ") == heading+"\n"
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("docs/%s has no code block under %q", page, heading)
	}
	return blocks
}
