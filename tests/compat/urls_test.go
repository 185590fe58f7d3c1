package compat

import (
	"fmt"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/types"
)

// TestURLGoldenFileMatchesEtcd checks the expectations of the C++ URL parser's test against etcd's
// own parser.
func TestURLGoldenFileMatchesEtcd(t *testing.T) {
	for _, want := range expectations(t, "urls.txt") {
		var got string
		if urls, err := types.NewURLs([]string{want.setting}); err != nil {
			got = err.Error()
		} else {
			got = fmt.Sprintf("%s host=%q path=%q", &urls[0], urls[0].Host, urls[0].Path)
		}
		if got != want.reason {
			t.Errorf("%s\n got %s\nwant %s", want.setting, got, want.reason)
		}
	}
}
