package healing

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"kvorum/tests/compat/peers"
)

// The tests share their CAs, because creating one takes more CPU time than most tests.
var authorities = struct {
	sync.Mutex
	byName map[string]*peers.Authority
}{byName: map[string]*peers.Authority{}}

// sharedCA returns the CA with this name. Its files must not be changed.
func sharedCA(t *testing.T, name string) *peers.Authority {
	t.Helper()
	authorities.Lock()
	defer authorities.Unlock()
	if authorities.byName[name] == nil {
		created := peers.NewAuthority(t)
		parent, err := os.MkdirTemp("", "healing-ca-")
		peers.Must(t, err)
		authorities.byName[name] = &peers.Authority{Dir: filepath.Join(parent, name)}
		peers.Must(t, os.Rename(created.Dir, authorities.byName[name].Dir))
	}
	return authorities.byName[name]
}

func mainCA(t *testing.T) *peers.Authority { return sharedCA(t, "main") }

func separatePeerCA(t *testing.T) *peers.Authority { return sharedCA(t, "peer") }

func removeAuthorities() {
	for _, authority := range authorities.byName {
		os.RemoveAll(filepath.Dir(authority.Dir))
	}
}
