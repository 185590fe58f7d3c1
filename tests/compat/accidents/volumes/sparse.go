package volumes

import (
	"bytes"
	"errors"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// BlockBytes is the unit in which ReadBlocks reads a file.
const BlockBytes = 64 << 10

var (
	zeroBlock [BlockBytes]byte
	buffers   = sync.Pool{New: func() any { return new([BlockBytes]byte) }}
)

// ReadBlocks calls visit for each aligned block of the file that is not all zeros, and returns the
// file's size. It skips holes, which make up most of an image or a preallocated WAL segment.
func ReadBlocks(path string, visit func(offset int64, block []byte)) (int64, error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	// SEEK_DATA reports preallocated extents that are in the page cache, so keep them out of it.
	for _, advice := range []int{unix.FADV_DONTNEED, unix.FADV_RANDOM} {
		if err := unix.Fadvise(int(file.Fd()), 0, 0, advice); err != nil {
			return 0, err
		}
	}
	buffer := buffers.Get().(*[BlockBytes]byte)
	defer buffers.Put(buffer)
	for offset := int64(0); ; offset += BlockBytes {
		offset, err = file.Seek(offset, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return file.Seek(0, io.SeekEnd)
		} else if err != nil {
			return 0, err
		}
		offset -= offset % BlockBytes
		n, err := file.ReadAt(buffer[:], offset)
		if err != nil && err != io.EOF {
			return 0, err
		}
		if !bytes.Equal(buffer[:n], zeroBlock[:n]) {
			visit(offset, buffer[:n])
		}
	}
}

// CopyFile copies a file, and keeps it sparse.
func CopyFile(from, to string) error {
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer target.Close()
	var writeErr error
	size, err := ReadBlocks(from, func(offset int64, block []byte) {
		if writeErr == nil {
			_, writeErr = target.WriteAt(block, offset)
		}
	})
	return errors.Join(err, writeErr, target.Truncate(size))
}
