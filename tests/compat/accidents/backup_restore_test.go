package accidents

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

// This file reads histories from a cluster and from its backup.

// history lists the writes of a cluster in the order of their revisions. The clients never overwrite
// or delete a key, so the state at a revision is a prefix of the history.
type history []string

func historyOf(kvs []*mvccpb.KeyValue) history {
	slices.SortFunc(kvs, func(a, b *mvccpb.KeyValue) int { return int(a.ModRevision - b.ModRevision) })
	var h history
	for _, kv := range kvs {
		h = append(h, fmt.Sprintf("%d %s=%s", kv.ModRevision, kv.Key, kv.Value))
	}
	return h
}

// revision returns the revision after the last write. An empty cluster has revision 1.
func (h history) revision() int64 { return int64(len(h)) + 1 }

// readHistory returns the cluster's history, when each running member has applied it.
func (bt *backupTrial) readHistory() history {
	bt.Helper()
	var h history
	for _, m := range bt.members {
		if m.running() {
			var response *pb.RangeResponse
			bt.await("a range read from "+m.name, func() (err error) {
				response, err = readAll(m, false)
				return err
			})
			h = historyOf(response.Kvs)
		}
	}
	bt.histories = append(bt.histories, h)
	return h
}

// backupCommand runs `kvorumutl backup` on the target, and returns its standard output. The error
// has its standard error.
func (bt *backupTrial) backupCommand(command string, args ...string) ([]byte, error) {
	args = append([]string{"backup", command, bt.url()}, args...)
	if bt.keyFile != "" && command != "list" {
		args = append(args, "--key-file="+bt.keyFile, fmt.Sprint("--allow-unencrypted=", bt.allowUnencrypted))
	}
	cmd := exec.Command(peers.Kvorumutl(bt), args...)
	cmd.Env = []string{noSystemCAs, "TMPDIR=" + bt.rootFS.Root}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil && cmd.ProcessState.ExitCode() != 1 {
		bt.Fatalf("kvorumutl %q: %v: %s", args, err, &stderr)
	}
	if err != nil {
		return nil, errors.New(stderr.String())
	}
	return out, nil
}

// listedTimeline is a timeline in the output of `kvorumutl backup list`.
type listedTimeline struct {
	Timeline string
	Ranges   []struct{ FirstRevision, LastRevision int64 }
}

func (bt *backupTrial) listTimelines() []listedTimeline {
	bt.Helper()
	out, err := bt.backupCommand("list", "--write-out=json")
	bt.must(err)
	var listing struct{ Timelines []listedTimeline }
	bt.must(json.Unmarshal(out, &listing))
	return listing.Timelines
}

// restore returns the history in the snapshot that `kvorumutl backup restore` writes.
func (bt *backupTrial) restore(timeline string, flags ...string) (history, error) {
	bt.Helper()
	file := filepath.Join(bt.rootFS.Root, "restored.db")
	if _, err := bt.backupCommand("restore", append(flags, "--timeline="+timeline, "--output="+file)...); err != nil {
		return nil, err
	}
	defer os.Remove(file)
	db, err := bolt.Open(file, 0o600, &bolt.Options{ReadOnly: true})
	bt.must(err)
	defer db.Close()
	var kvs []*mvccpb.KeyValue
	bt.must(db.View(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(_, value []byte) error {
			kvs = append(kvs, &mvccpb.KeyValue{})
			return proto.Unmarshal(value, kvs[len(kvs)-1])
		})
	}))
	return historyOf(kvs), nil
}
