package frozen

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"runtime"
	"syscall"

	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/listing"
)

const (
	// maxBufferedBytes is the size of the largest file that is compressed in memory.
	maxBufferedBytes = 8 << 20
	// allBufferedBytes limits the total size of the files being compressed in memory, for hosts
	// with many CPUs.
	allBufferedBytes = 128 << 20
)

// reader compresses files into packs. It hashes the bytes that it actually stores, so the hash is
// right even if a file changes meanwhile. Only one goroutine may use it at a time.
type reader struct {
	packs *packWriter
	meter Meter

	bufferedBytes int64 // larger files are compressed into a temporary file
	data, frame   bytes.Buffer
}

// newReaders returns a pool of idle readers, which all sections share. There are two per CPU, because
// readers also wait for the disk.
func newReaders(m Meter) chan *reader {
	count := 2 * runtime.GOMAXPROCS(0)

	idle := make(chan *reader, count)
	for range count {
		idle <- &reader{meter: m, bufferedBytes: min(maxBufferedBytes, allBufferedBytes/int64(count))}
	}
	return idle
}

// openRegular opens a regular file that a scan has found. If something else has replaced it, the
// error is fs.ErrNotExist.
func openRegular(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}

	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		f.Close()
		return nil, fs.ErrNotExist
	}
	return f, nil
}

// store adds the content of a file, unless the packs have it.
func (r *reader) store(ctx context.Context, f *os.File, mayBeStored bool) (listing.Sum, int64, error) {
	info, err := f.Stat()
	if err != nil {
		return listing.Sum{}, 0, err
	}

	size := info.Size()
	if size <= r.bufferedBytes {
		r.data.Reset()
		r.data.Grow(int(size) + bytes.MinRead)
		if _, err := r.data.ReadFrom(&meteredReader{ctx, io.LimitReader(f, size), r.meter}); err != nil {
			return listing.Sum{}, 0, err
		}

		sum, err := r.storeBytes(r.data.Bytes(), false)
		return sum, int64(r.data.Len()), err
	}

	if mayBeStored {
		h := sha256.New()
		hashed, err := io.Copy(h, &meteredReader{ctx, io.NewSectionReader(f, 0, size), r.meter})
		if sum := listing.Sum(h.Sum(nil)); err != nil || r.packs.has(sum) {
			return sum, hashed, err
		}
		r.meter.Done(-hashed)
	}
	return r.storeLarge(&meteredReader{ctx, io.NewSectionReader(f, 0, size), r.meter})
}

func (r *reader) storeBytes(data []byte, isCatalog bool) (listing.Sum, error) {
	sum := sha256.Sum256(data)
	if len(data) == 0 || r.packs.has(sum) {
		return sum, nil
	}

	r.frame.Reset()
	if _, err := catalog.Compress(&r.frame, bytes.NewReader(data)); err != nil {
		return sum, err
	}
	return sum, r.packs.add(sum, &r.frame, isCatalog)
}

// storeLarge compresses into a temporary file, so that other readers can add to the pack meanwhile.
func (r *reader) storeLarge(data io.Reader) (sum listing.Sum, size int64, err error) {
	frame, err := os.CreateTemp(string(r.packs.dir), "frame-")
	if err != nil {
		return sum, 0, err
	}
	defer os.Remove(frame.Name())
	defer frame.Close()

	h := sha256.New()
	if size, err = catalog.Compress(frame, io.TeeReader(data, h)); err != nil {
		return sum, 0, err
	}
	if _, err := frame.Seek(0, io.SeekStart); err != nil {
		return sum, 0, err
	}

	sum = listing.Sum(h.Sum(nil))
	return sum, size, r.packs.add(sum, frame, false)
}

// meteredReader counts its bytes, and fails when its context has ended.
type meteredReader struct {
	ctx   context.Context
	from  io.Reader
	meter Meter
}

func (r *meteredReader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}

	n, err := r.from.Read(p)
	r.meter.Done(int64(n))
	return n, err
}
