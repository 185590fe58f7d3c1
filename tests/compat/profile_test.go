package compat

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// Of two profiles asked for at once one is made and one refused, in the same words. The one made
// names functions of the server.
func TestCPUProfile(t *testing.T) {
	binaries := [2]string{peers.Tool(t, "etcd"), peers.Kvorum(t)}
	functions := [2]string{"go.etcd.io/etcd/", "kvorum::"}
	var answers [2]string
	for i, s := range peers.StartBoth(t, "--enable-pprof") {
		stop := sortMeanwhile(t, s)
		file := filepath.Join(t.TempDir(), "profile")
		answers[i] = profileTwice(t, s, file)
		stop()
		// The first call builds the tool.
		pprof := exec.CommandContext(t.Context(), "go", "tool", "pprof", "-top", binaries[i], file)
		top, err := pprof.CombinedOutput()
		if err != nil || !strings.Contains(string(top), functions[i]) {
			t.Errorf("%s: go tool pprof: %v\n%s", s.Name, err, top)
		}
	}
	if answers[0] != answers[1] {
		t.Errorf("reference:\n%s\nkvorum:\n%s", answers[0], answers[1])
	}
}

// sortMeanwhile keeps the server computing until the returned function is called. Writes would not: they
// wait for the disk, and a profile has a sample only for each 10 ms of CPU time.
func sortMeanwhile(t *testing.T, s *peers.Server) (stop func()) {
	ctx, client := peers.WithTimeout(t), s.Client(t)
	for batch := range 40 {
		puts := make([]clientv3.Op, 128)
		for i := range puts {
			puts[i] = clientv3.OpPut(fmt.Sprint("key/", batch, "/", i), fmt.Sprint(i))
		}
		if _, err := client.Txn(ctx).Then(puts...).Commit(); err != nil {
			t.Fatalf("%s: %v", s.Name, err)
		}
	}
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-end:
				return
			default:
			}
			_, err := client.Get(ctx, "key/", clientv3.WithPrefix(), clientv3.WithSerializable(),
				clientv3.WithSort(clientv3.SortByValue, clientv3.SortDescend), clientv3.WithLimit(1))
			if err != nil {
				t.Errorf("%s: %v", s.Name, err)
				return
			}
		}
	}()
	return func() {
		close(end)
		<-ended
	}
}

// profileTwice renders both answers, but for the profile itself, which goes to the file.
func profileTwice(t *testing.T, s *peers.Server, file string) string {
	answers := make(chan string)
	for range 2 {
		go func() {
			resp, err := http.Get("http://" + s.Addr + "/debug/pprof/profile?seconds=2")
			if err != nil {
				answers <- err.Error()
				return
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if resp.StatusCode == http.StatusOK && err == nil {
				err = os.WriteFile(file, body, 0o600)
				body = nil
			}
			text := fmt.Sprintln(resp.Status, err)
			for _, name := range []string{"Content-Type", "Content-Disposition", "X-Content-Type-Options", "X-Go-Pprof"} {
				text += fmt.Sprintln(name, resp.Header.Values(name))
			}
			answers <- text + string(body)
		}()
	}
	both := []string{<-answers, <-answers}
	slices.Sort(both)
	return strings.Join(both, "\n")
}
