package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// snapshot has a client take a snapshot, as fast as it comes.
func snapshot(ctx context.Context, b *Bed) (Sample, error) {
	bed := *b
	bed.Sizes.Keys, bed.Sizes.ValueBytes = b.Sizes.SnapshotKeys, b.Sizes.LargeValues
	if err := fill(ctx, &bed); err != nil {
		return nil, err
	}
	return besidePuts(ctx, &bed, func(*clientv3.Client) error { return drainSnapshot(ctx, &bed) })
}

func drainSnapshot(ctx context.Context, b *Bed) error {
	out, err := exec.CommandContext(ctx, b.Drain, b.Server.Addr()).Output()
	if err != nil {
		return fmt.Errorf("%s: %w", b.Drain, err)
	}
	bytes, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	if least := int64(b.Sizes.Keys) * int64(b.Sizes.ValueBytes); err == nil && bytes < least {
		return fmt.Errorf("the snapshot has %d bytes, but the values alone have %d", bytes, least)
	}
	return err
}

// randomValues are pieces of one random text: neighbours have nothing in common that a compressor of
// blocks could find, and making one costs nothing.
type randomValues struct {
	text   string
	length int
}

func newRandomValues(length int) randomValues {
	source := rand.NewChaCha8([32]byte{1})
	text := make([]byte, 1<<20+length)
	source.Read(text)
	return randomValues{string(text), length}
}

func (v randomValues) at(i int) string {
	const stride = 99_991 // a prime: pieces overlap only those far away
	begin := i * stride % (len(v.text) - v.length)
	return v.text[begin : begin+v.length]
}
