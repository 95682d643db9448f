package squeeze

import (
	"encoding/binary"
	"io"
	"os"
	"time"
)

// Writer writes a body in this package's format, compressing blocks when that saves time. It
// doesn't buffer: each Write ends a block, so short writes compress badly. After an error, all
// calls fail.
type Writer struct {
	w     io.Writer
	gauge gauge
	err   error

	allowsLarge bool // the reader accepts large blocks
}

// NewWriter returns a Writer for a link of unknown speed.
func NewWriter(w io.Writer) *Writer { return &Writer{w: w, gauge: gauge{credit: firstCredit}} }

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (n int, err error) {
	for n < len(p) && w.err == nil {
		n += w.writeNext(p[n:])
	}
	return n, w.err
}

// writeNext writes one block from the beginning of p, and returns its plain size. After an error, that is 0.
func (w *Writer) writeNext(p []byte) int {
	if len(p) > blockBytes {
		if large := w.largeBuffers(); large != nil {
			defer large.release()
			return w.write(p[:min(len(p), largeBlockBytes)], large.block[:])
		}
	}

	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	return w.write(p[:min(len(p), blockBytes)], buf[:])
}

// largeBuffers returns buffers for a large block if the next block may be large, and nil otherwise.
// The caller must release them.
func (w *Writer) largeBuffers() *largeBuffers {
	if !w.allowsLarge || !w.gauge.wantsLargeBlock() {
		return nil
	}
	return takeLargeBuffers()
}

// write writes plain as one block, which it builds in buf. It returns len(plain), or 0 after an
// error, which it stores in w.err.
func (w *Writer) write(plain, buf []byte) int {
	if len(plain) == 0 {
		return 0
	}
	if w.err = w.writeBlock(plain, buf); w.err != nil {
		return 0
	}
	return len(plain)
}

// writeBlock writes plain as one block, which it builds in buf.
func (w *Writer) writeBlock(plain, buf []byte) error {
	if w.gauge.wantsCompression() && len(plain) >= minPackedBytes {
		began := time.Now()
		block, err := compress(buf[:headerBytes], plain)
		if err != nil {
			return err
		}

		packed := len(block) - headerBytes
		if shrunk := w.gauge.compressed(len(plain), packed, time.Since(began)); shrunk {
			appendHeader(block[:0], len(plain), packed)
			began = time.Now()
			_, err = w.w.Write(block)
			w.gauge.earn(time.Since(began))
			return err
		}
	}

	block := append(appendHeader(buf[:0], len(plain), 0), plain...)
	began := time.Now()
	_, err := w.w.Write(block)
	w.gauge.sentPlain(int64(len(plain)), time.Since(began))
	return err
}

// ReadFrom implements io.ReaderFrom. It waits until r has supplied a whole block before writing it.
// If r is a file inside an io.LimitedReader, as io.CopyN passes it, the kernel can send the
// uncompressed blocks directly. The file must then contain all the bytes up to the limit.
func (w *Writer) ReadFrom(r io.Reader) (total int64, err error) {
	limited, isFile := r.(*io.LimitedReader)
	if isFile {
		_, isFile = limited.R.(*os.File)
	}

	for err == nil && w.err == nil {
		var n int64
		if isFile && limited.N > blockBytes && !w.gauge.wantsCompression() {
			n, w.err = w.sendFile(limited)
		} else {
			n, err = w.copyBlock(r)
		}
		total += n
	}

	if w.err != nil || err == io.EOF {
		return total, w.err
	}
	return total, err
}

// copyBlock writes the next block of r, and returns the error of r.
func (w *Writer) copyBlock(r io.Reader) (int64, error) {
	if large := w.largeBuffers(); large != nil {
		defer large.release()

		plain, err := fill(large.plain[:], r)
		return int64(w.write(plain, large.block[:])), err
	}

	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)

	plain, err := fill(buf[:blockBytes], r)
	written, _ := w.Write(plain) // w.err has the error
	return int64(written), err
}

// fill reads until buf is full, or r ends or fails. It returns the data, and the error of r.
func fill(buf []byte, r io.Reader) (data []byte, err error) {
	var filled int
	for filled < len(buf) && err == nil {
		var n int
		n, err = r.Read(buf[filled:])
		filled += n
	}
	return buf[:filled], err
}

// sendFile writes a plain block with the next bytes of a file.
func (w *Writer) sendFile(limited *io.LimitedReader) (int64, error) {
	size := min(limited.N, w.gauge.plainRun())
	began := time.Now()
	if _, err := w.w.Write(appendHeader(nil, int(size), 0)); err != nil {
		return 0, err
	}

	n, err := io.CopyN(w.w, limited.R, size)
	limited.N -= n
	w.gauge.sentPlain(n, time.Since(began))
	return n, unexpected(err)
}

// Close ends the body. It does not close the underlying writer. A Reader reports a body without an end as broken.
func (w *Writer) Close() error {
	if w.err == nil {
		_, w.err = w.w.Write(appendHeader(nil, 0, 0))
	}
	return w.err
}

func appendHeader(b []byte, plain, packed int) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(plain))
	return binary.BigEndian.AppendUint32(b, uint32(packed))
}

// Pack returns a reader that yields r's data in this package's format, for use as a request body.
// The caller must close the result, as an http.Client does. A Read of r that is in progress may
// continue after that. Pack does not close r.
func Pack(r io.Reader) io.ReadCloser {
	out, in := io.Pipe()
	go func() {
		w := NewWriter(in)
		_, err := w.ReadFrom(r)
		if err == nil {
			err = w.Close()
		}
		in.CloseWithError(err)
	}()
	return out
}
