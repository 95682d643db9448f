package squeeze

import (
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"
)

const (
	// maxLinks bounds the hosts that Links remembers. It forgets all when there are more.
	maxLinks = 1024
	// sampleBytes is roughly how many of the latest bytes are used to estimate a link's speed.
	sampleBytes = 4 << 20
	// minSampleBytes is the least data from which a link's speed is estimated. Less may have
	// arrived in a single burst.
	minSampleBytes = 128 << 10

	// slowByteCost is the time per byte above which a link gets large blocks: 25 MB/s. They are about
	// a sixth smaller, but take twice as long to compress, which would leave a faster link idle.
	slowByteCost = 40 * time.Nanosecond
)

// sample is an amount of data, and how long its receiver has waited for it.
type sample struct {
	bytes int64
	took  time.Duration
}

func (s *sample) add(bytes int64, took time.Duration) {
	s.bytes += bytes
	s.took += took
	for s.bytes > sampleBytes {
		s.bytes /= 2
		s.took /= 2
	}
}

// Links remembers how fast responses have arrived from each host, so that requests can tell the
// server whether compression is likely to pay. The zero value is ready to use. It is safe for
// concurrent use.
type Links struct {
	mu     sync.Mutex
	byHost map[string]sample
}

// Accept sets the headers that allow a compressed response to req. The caller must call Unpack on
// the response.
func (l *Links) Accept(req *http.Request) {
	req.Header.Set("Accept-Encoding", Encoding)
	req.Header.Set(blocksHeader, largeBlocks)

	l.mu.Lock()
	s := l.byHost[req.URL.Host]
	l.mu.Unlock()

	switch {
	case s.bytes < minSampleBytes:
	case s.took > time.Duration(s.bytes)*slowByteCost:
		req.Header.Set(linkHeader, slowLink)
	case s.took > time.Duration(s.bytes)*minByteCost:
		req.Header.Set(linkHeader, slowLink)
		req.Header.Del(blocksHeader)
	default:
		req.Header.Set(linkHeader, fastLink)
	}
}

// Unpack replaces the Body and ContentLength of a compressed response with their uncompressed
// forms. The new Body is a *Body, which fails with ErrInvalid if the data exceeds limit or the
// length that the server announced. Unpack leaves other responses as they are, and applies no limit
// to them.
func (l *Links) Unpack(resp *http.Response, limit int64) {
	if resp.Header.Get("Content-Encoding") != Encoding {
		return
	}

	body := &Body{Reader: NewReader(resp.Body, limit), Packed: resp.Body, links: l}
	if resp.Request != nil {
		body.host = resp.Request.URL.Host
	}

	resp.Body = body
	resp.ContentLength = -1
	resp.Header.Del("Content-Encoding")
	resp.Header.Del("Content-Length")
	if size, err := strconv.ParseUint(resp.Header.Get(lengthHeader), 10, 63); err == nil {
		resp.ContentLength = int64(size)
		body.left = min(limit, resp.ContentLength)
		body.exact = true
	}
}

func (l *Links) note(host string, arrived sample) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.byHost == nil || len(l.byHost) > maxLinks {
		l.byHost = map[string]sample{}
	}
	s := l.byHost[host]
	s.add(arrived.bytes, arrived.took)
	l.byHost[host] = s
}

// Body reads the uncompressed data of a compressed response.
type Body struct {
	*Reader
	Packed io.ReadCloser // the original, compressed body

	links *Links
	host  string
}

// Close closes the body, and notes its speed. It must not be called during a Read.
func (b *Body) Close() error {
	b.links.note(b.host, b.arrived)
	b.arrived = sample{}
	return b.Packed.Close()
}
