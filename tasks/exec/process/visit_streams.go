package process

import (
	"bytes"
	"io"
	"sync"
)

// maxLateBytes limits how much output is buffered for each stream after a door has been shut. It is
// more than the capacity of a pipe.
const maxLateBytes = 4 << 20

// detachStreams wraps the streams of v, so that a blocked reader or writer cannot delay the end of
// the visit once ended is closed. finish writes the remaining output.
func (v *Visit) detachStreams(ended <-chan struct{}) (finish func()) {
	var streams []io.Closer
	if v.Stdin != nil {
		in := newDetachedReader(v.Stdin)
		streams = append(streams, in)
		v.Stdin = in
	}

	for _, w := range []*io.Writer{&v.Stdout, &v.Stderr} {
		if *w != nil {
			out := newDetachedWriter(*w, ended)
			streams = append(streams, out)
			*w = out
		}
	}

	return func() {
		for _, s := range streams {
			s.Close()
		}
	}
}

// detachedReader is a reader whose Close ends a blocked Read. It takes nothing from its source before the first Read.
type detachedReader struct {
	*io.PipeReader
	start func()
}

func newDetachedReader(source io.Reader) *detachedReader {
	r, w := io.Pipe()
	feed := func() {
		_, err := io.Copy(w, source)
		w.CloseWithError(err)
	}
	return &detachedReader{PipeReader: r, start: sync.OnceFunc(func() { go feed() })}
}

func (r *detachedReader) Read(p []byte) (int, error) {
	r.start()
	return r.PipeReader.Read(p)
}

// detachedWriter blocks on a slow writer only until ended is closed. After that it buffers the
// output, which Close writes.
type detachedWriter struct {
	ended   <-chan struct{}
	chunks  chan []byte
	written chan struct{} // closed after the last chunk
	late    []byte
}

func newDetachedWriter(to io.Writer, ended <-chan struct{}) *detachedWriter {
	w := &detachedWriter{ended: ended, chunks: make(chan []byte), written: make(chan struct{})}
	go func() {
		defer close(w.written)
		for chunk := range w.chunks {
			if _, err := to.Write(chunk); err != nil {
				to = io.Discard
			}
		}
	}()
	return w
}

func (w *detachedWriter) Write(p []byte) (int, error) {
	if len(w.late) == 0 {
		select {
		case w.chunks <- bytes.Clone(p):
			return len(p), nil
		case <-w.ended:
		}
	}

	if len(w.late) > maxLateBytes {
		return 0, ErrHostEnded
	}
	w.late = append(w.late, p...)
	return len(p), nil
}

// Close returns when all output is written.
func (w *detachedWriter) Close() error {
	if len(w.late) > 0 {
		w.chunks <- w.late
	}

	close(w.chunks)
	<-w.written
	return nil
}
