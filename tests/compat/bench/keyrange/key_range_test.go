package keyrange

import (
	"context"
	"hash/crc32"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestAListMustHaveExactlyTheStoredRecords(t *testing.T) {
	want := Range{"", []string{"a", "b"}, []uint32{crc32.ChecksumIEEE([]byte("1")), crc32.ChecksumIEEE([]byte("2"))}}
	for records, valid := range map[string]bool{
		"a=1 b=2": true, "a=1": false, "b=2 a=1": false, "a=1 b=3": false, "a=1 b=2 c=3": false, "a=1 a=1": false,
	} {
		read := func(_ context.Context, _ *clientv3.Client, _ string, visit func(*mvccpb.KeyValue) error) error {
			for record := range strings.FieldsSeq(records) {
				key, value, _ := strings.Cut(record, "=")
				if err := visit(&mvccpb.KeyValue{Key: []byte(key), Value: []byte(value)}); err != nil {
					return err
				}
			}
			return nil
		}
		if err := want.Verify(t.Context(), nil, read); (err == nil) != valid {
			t.Errorf("%s: got the error %v", records, err)
		}
	}
}
