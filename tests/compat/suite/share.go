package main

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// coreTests matches the tests that belong to every share: those of the key-value, watch, lease and
// concurrency APIs, and of snapshots.
var coreTests = regexp.MustCompile(`^Test(CtlV3)?(KV|Txn|Compact|Watch|Lease|Lock|Elect|Snapshot)`)

// share selects the core tests and one of count parts of the other tests. It is the value of -share.
// The zero value selects all tests.
type share struct {
	index, count uint32 // 1 <= index <= count
}

func (s *share) String() string { return fmt.Sprintf("%d/%d", s.index, s.count) }

// Set parses a value such as "2/3".
func (s *share) Set(value string) error {
	first, second, _ := strings.Cut(value, "/")
	index, indexErr := strconv.ParseUint(first, 10, 32)
	count, countErr := strconv.ParseUint(second, 10, 32)
	if indexErr != nil || countErr != nil || index < 1 || index > count {
		return fmt.Errorf("expected I/N with 1 <= I <= N, such as 2/3")
	}
	*s = share{index: uint32(index), count: uint32(count)}
	return nil
}

// filter returns the cases in the share. Subtests stay together, because they run in one process. The
// part of a test depends only on its name, so a share is the same on every host.
func (s *share) filter(cases []*testCase) []*testCase {
	return slices.DeleteFunc(slices.Clone(cases), func(c *testCase) bool {
		test := topLevel(c.name)
		return s.count != 0 && !coreTests.MatchString(test) &&
			crc32.ChecksumIEEE([]byte(test))%s.count != s.index-1
	})
}
