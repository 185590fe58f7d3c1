package damage

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

const (
	blockBytes = 4096

	// Values of lseek's whence argument on Linux.
	seekData = 3
	seekHole = 4
)

var zeroBlock = make([]byte, blockBytes)

// file holds the contents of a file sparsely, so that a preallocated WAL segment is cheap to copy
// and to compare.
type file struct {
	isDir  bool
	size   int64
	blocks map[int64][]byte // by offset; blocks of zeros are absent, and no block is modified in place
}

// image is a data directory in memory, by relative path.
type image map[string]file

func readImage(t testing.TB, dir string) image {
	t.Helper()
	img := image{}
	peers.Must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			img[name] = file{isDir: true}
			return nil
		}
		img[name], err = readSparse(filepath.Join(dir, name))
		return err
	}))
	return img
}

func readSparse(path string) (file, error) {
	in, err := os.Open(path)
	if err != nil {
		return file{}, err
	}
	defer in.Close()
	f := file{blocks: map[int64][]byte{}}
	if f.size, err = in.Seek(0, io.SeekEnd); err != nil {
		return file{}, err
	}
	buffer := make([]byte, 64*blockBytes)
	for offset := int64(0); offset < f.size; {
		offset, err = in.Seek(offset, seekData)
		if errors.Is(err, syscall.ENXIO) {
			break
		} else if err != nil {
			return file{}, err
		}
		end, err := in.Seek(offset, seekHole)
		if err != nil {
			return file{}, err
		}
		for offset -= offset % blockBytes; offset < end; offset += int64(len(buffer)) {
			n, err := in.ReadAt(buffer, offset)
			if err != nil && err != io.EOF {
				return file{}, err
			}
			clear(buffer[n:])
			for i := 0; i < n; i += blockBytes {
				f.setBlock(offset+int64(i), buffer[i:i+blockBytes])
			}
		}
	}
	return f, nil
}

// write creates the image's files under dir.
func (img image) write(t testing.TB, dir string) {
	t.Helper()
	for _, name := range img.names() {
		f, path := img[name], filepath.Join(dir, name)
		if f.isDir {
			peers.Must(t, os.MkdirAll(path, 0o700))
			continue
		}
		out, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		peers.Must(t, err)
		for _, offset := range slices.Sorted(maps.Keys(f.blocks)) {
			_, err := out.WriteAt(f.blocks[offset], offset)
			peers.Must(t, err)
		}
		peers.Must(t, errors.Join(out.Truncate(f.size), out.Close()))
	}
}

func (img image) names() []string { return slices.Sorted(maps.Keys(img)) }

// changesSince lists the files that were created, removed or modified.
func (img image) changesSince(before image) []string {
	var changes []string
	for _, name := range before.names() {
		if now, ok := img[name]; !ok {
			changes = append(changes, "removed "+name)
		} else if !now.equal(before[name]) {
			changes = append(changes, "modified "+name)
		}
	}
	for _, name := range img.names() {
		if _, ok := before[name]; !ok {
			changes = append(changes, "created "+name)
		}
	}
	return changes
}

func (f file) equal(other file) bool {
	return f.isDir == other.isDir && f.size == other.size &&
		maps.EqualFunc(f.blocks, other.blocks, bytes.Equal)
}

func (f file) clone() file {
	f.blocks = maps.Clone(f.blocks)
	return f
}

func (f file) setBlock(offset int64, block []byte) {
	if bytes.Equal(block, zeroBlock) {
		delete(f.blocks, offset)
	} else {
		f.blocks[offset] = bytes.Clone(block)
	}
}

// read returns the bytes of s. Bytes beyond the end of the file are zero.
func (f file) read(s span) []byte {
	out := make([]byte, s.end-s.start)
	for offset := s.start - s.start%blockBytes; offset < s.end; offset += blockBytes {
		if block, ok := f.blocks[offset]; ok {
			copy(out[max(offset-s.start, 0):], block[max(s.start-offset, 0):])
		}
	}
	return out
}

// overwrite replaces the bytes at start without changing the size of the file.
func (f file) overwrite(start int64, data []byte) {
	data = data[:min(int64(len(data)), f.size-start)]
	for len(data) > 0 {
		offset := start - start%blockBytes
		block := f.read(span{offset, offset + blockBytes})
		n := copy(block[start-offset:], data)
		f.setBlock(offset, block)
		start, data = start+int64(n), data[n:]
	}
}

func (f file) truncated(size int64) file {
	f = f.clone()
	maps.DeleteFunc(f.blocks, func(offset int64, _ []byte) bool { return offset >= size })
	f.overwrite(size, zeroBlock)
	f.size = size
	return f
}

// dataEnd returns the offset after the last byte that is not zero.
func (f file) dataEnd() int64 {
	if len(f.blocks) == 0 {
		return 0
	}
	last := slices.Max(slices.Collect(maps.Keys(f.blocks)))
	return last + int64(len(bytes.TrimRight(f.blocks[last], "\x00")))
}

// span is the byte range [start, end).
type span struct{ start, end int64 }
