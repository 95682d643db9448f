package rootfs

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/klauspost/compress/zstd"

	"github.com/scagent/scagent/tasks/internal/dircache"
)

const (
	bufferBytes    = 256 << 10
	maxWindowBytes = 128 << 20 // bounds the memory for zstd; the program zstd has the same default
)

var (
	gzipMagic = []byte{0x1f, 0x8b, 0x08}
	zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}
)

// layerError is an error caused by the layer's contents, as opposed to a problem on the worker.
type layerError struct {
	problem problem
	detail  string
}

func (e *layerError) Error() string { return string(e.problem) + ": " + e.detail }

// extract applies a layer to the root directory of this process.
func extract(o *order, layer io.Reader) report {
	t := newTree(o)
	err := readArchive(t, bufio.NewReaderSize(layer, bufferBytes))
	r := report{Used: t.used}

	var ofLayer *layerError
	var ofFile *fs.PathError
	switch {
	case err == nil:
	case errors.As(err, &ofLayer):
		r.Problem = ofLayer.problem
		r.Detail = ofLayer.detail
	case dircache.IsFull(err):
		r.Problem = diskFull
	case errors.As(err, &ofFile):
		r.Problem = failed
		r.Detail = fmt.Sprintf("%s %.80q: %v", ofFile.Op, ofFile.Path, ofFile.Err)
	default:
		r.Problem = failed
		r.Detail = fmt.Sprintf("%.200s", err)
	}
	return r
}

func readArchive(t *tree, layer *bufio.Reader) error {
	plain, err := decompress(layer)
	if err != nil {
		return unreadable(err)
	}

	stream := &meter{from: plain, tree: t}
	archive := tar.NewReader(stream)
	for {
		h, err := archive.Next()
		if err == io.EOF {
			break
		}
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) { // add checks the names
			return unreadable(err)
		}

		// The size of a sparse file is larger than its part of the stream.
		if h.Size > t.maxBytes-t.used.Bytes {
			return &layerError{problem: tooManyBytes}
		}
		end := t.used.Bytes + h.Size

		if err := t.add(h, content{archive}); err != nil {
			return err
		}
		t.used.Bytes = max(t.used.Bytes, end)
	}

	// The checksum of a compressed stream follows the end of the archive.
	if _, err := io.Copy(io.Discard, stream); err != nil {
		return unreadable(err)
	}

	t.setDirTimes()
	return nil
}

func decompress(layer *bufio.Reader) (io.Reader, error) {
	head, _ := layer.Peek(len(zstdMagic)) // any error recurs on the next read

	switch {
	case bytes.HasPrefix(head, gzipMagic):
		return gzip.NewReader(layer)
	case bytes.HasPrefix(head, zstdMagic):
		return zstd.NewReader(layer, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindowBytes))
	}
	return layer, nil
}

// unreadable returns the error for a failed read of the layer.
func unreadable(err error) error {
	var known *layerError
	switch {
	case errors.As(err, &known):
		return err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return &layerError{damaged, "it is truncated"}
	case errors.Is(err, tar.ErrHeader):
		return &layerError{damaged, "expected a plain, gzip or zstd tar archive"}
	}
	return &layerError{damaged, fmt.Sprintf("%.100s", err)}
}

// meter counts the bytes after decompression, and fails above the limit.
type meter struct {
	from io.Reader
	tree *tree
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.from.Read(p)

	m.tree.used.Bytes += int64(n)
	if m.tree.used.Bytes > m.tree.maxBytes {
		return 0, &layerError{problem: tooManyBytes}
	}
	return n, err
}

// content reads a file of the archive. It marks its errors, so that they differ from those of writing the file.
type content struct{ from io.Reader }

func (c content) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	if err != nil && err != io.EOF {
		err = unreadable(err)
	}
	return n, err
}
