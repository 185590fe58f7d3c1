package damage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

const sectorBytes = 512

type faultKind int

const (
	bitFlip faultKind = iota
	zeroedSectors
	truncation
	deletion
)

// fault is damage to one file.
type fault struct {
	kind     faultKind
	path     string
	fileKind string
	bytes    span // the bytes that were modified or cut off
	bit      int
}

func (f fault) String() string {
	switch f.kind {
	case bitFlip:
		return fmt.Sprintf("flipped bit %d at offset %d of %s", f.bit, f.bytes.start, f.path)
	case zeroedSectors:
		return fmt.Sprintf("zeroed bytes %d to %d of %s", f.bytes.start, f.bytes.end, f.path)
	case truncation:
		return fmt.Sprintf("truncated %s to %d of %d bytes", f.path, f.bytes.start, f.bytes.end)
	}
	return "deleted " + f.path
}

// filesByKind groups the files by extension, or by name without its number. A kind of file that the
// server gains later is thereby damaged without a change here.
func (img image) filesByKind() map[string][]string {
	kinds := map[string][]string{}
	for _, name := range img.names() {
		if img[name].isDir {
			continue
		}
		kind := strings.TrimRight(path.Base(name), "-0123456789")
		if _, extension, ok := strings.Cut(kind, "."); ok {
			kind = extension
		}
		kinds[kind] = append(kinds[kind], name)
	}
	if segments := kinds["wal"]; len(segments) > 1 {
		kinds["older wal"], kinds["wal"] = segments[:len(segments)-1], segments[len(segments)-1:]
	}
	return kinds
}

// The files that hold the data are damaged more often than the others, whose weight is 1.
var fileWeights = map[string]int{
	"wal": 12, "older wal": 12, "snap.db": 8, "db": 5, "sst": 4, "MANIFEST": 4, "snap": 2, "STORE": 2, "CURRENT": 2,
}

// pick returns a random item. The probability of each is proportional to its weight.
func pick[T any](random *rand.Rand, items []T, weight func(T) int) T {
	var pool []T
	for _, item := range items {
		pool = append(pool, slices.Repeat([]T{item}, weight(item))...)
	}
	return pool[random.IntN(len(pool))]
}

func randomFault(random *rand.Rand, img image) fault {
	kinds := img.filesByKind()
	var f fault
	f.fileKind = pick(random, slices.Sorted(maps.Keys(kinds)), func(kind string) int { return max(fileWeights[kind], 1) })
	f.path = kinds[f.fileKind][random.IntN(len(kinds[f.fileKind]))]
	f.kind = pick(random, []faultKind{bitFlip, zeroedSectors, truncation, deletion},
		func(kind faultKind) int { return []int{5, 3, 2, 1}[kind] })
	target := img[f.path]
	if f.kind == deletion || target.size == 0 {
		f.kind, f.bytes = deletion, span{0, target.size}
		return f
	}
	offset := random.Int64N(target.size)
	if path.Ext(f.path) == ".wal" {
		offset = randomWALOffset(random, target)
	}
	switch f.kind {
	case bitFlip:
		f.bytes, f.bit = span{offset, offset + 1}, random.IntN(8)
	case zeroedSectors:
		offset -= offset % sectorBytes
		sectors := []int64{1, 1, 1, 2, 8}[random.IntN(5)]
		f.bytes = span{offset, min(offset+sectors*sectorBytes, target.size)}
	case truncation:
		// File systems tend to lose whole blocks, or all contents.
		unit := []int64{1, 1, 1, blockBytes, target.size}[random.IntN(5)]
		f.bytes = span{offset - offset%unit, target.size}
	}
	return f
}

// randomWALOffset aims at the written part of a segment. It favors the first and last records, and
// within a record the length word and the header.
func randomWALOffset(random *rand.Rand, segment file) int64 {
	frames := readFrames(segment)
	// Every call draws the same amount of random numbers, whatever the size of the segment.
	where, part, position := random.IntN(10), random.IntN(5), random.Float64()
	switch {
	case where == 0:
		frames = frames[:min(4, len(frames))]
	case where <= 2:
		frames = frames[max(len(frames)-6, 0):]
	}
	s := frames[int(random.Float64()*float64(len(frames)))].span
	switch part {
	case 0:
		return s.start
	case 1:
		s.end = s.start + lengthWordBytes
	case 2:
		s = span{s.start + lengthWordBytes, min(s.start+lengthWordBytes+12, s.end)}
	}
	return s.start + int64(position*float64(s.end-s.start))
}

// apply returns a damaged copy of img.
func (f fault) apply(img image) image {
	img = maps.Clone(img)
	target := img[f.path].clone()
	img[f.path] = target
	switch f.kind {
	case bitFlip:
		target.overwrite(f.bytes.start, []byte{target.read(f.bytes)[0] ^ 1<<f.bit})
	case zeroedSectors:
		target.overwrite(f.bytes.start, make([]byte, f.bytes.end-f.bytes.start))
	case truncation:
		img[f.path] = target.truncated(f.bytes.start)
	case deletion:
		delete(img, f.path)
	}
	return img
}
