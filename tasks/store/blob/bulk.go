package blob

import (
	"bufio"
	"context"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"path"

	"github.com/scagent/scagent/tasks/store/squeeze"
)

// BulkBytes is the minimum size of a large blob. Each large blob is fetched over a connection of its
// own. If the system supports it, the data does not pass through this process.
const BulkBytes = 1 << 20

// maxHeaderBytes limits the size of a response's status line and headers.
const maxHeaderBytes = 64 << 10

// Bulk is an http.RoundTripper for large blobs. It opens a new connection for each request, so that
// the kernel can move the data.
//
// Without TLS, and where the system supports it, the kernel moves the bytes from file to socket
// (sendfile). If the receiver hashes them, the kernel also moves them from socket to file (splice),
// and the hash follows on another core.
type Bulk struct {
	// Dial connects to the host of a URL.
	Dial func(ctx context.Context, host string) (net.Conn, error)
	// Trusts reports whether the host at the other end of conn has proved that it may vouch for
	// blobs, which lets a download skip hashing. If Trusts is nil, no host may.
	Trusts func(conn net.Conn) bool
}

// RoundTrip implements http.RoundTripper.
func (t *Bulk) RoundTrip(req *http.Request) (*http.Response, error) {
	conn, err := t.Dial(req.Context(), req.URL.Host)
	if err != nil {
		return nil, err
	}

	stop := context.AfterFunc(req.Context(), func() { conn.Close() })
	limited := &io.LimitedReader{R: conn, N: maxHeaderBytes}
	body := &bulkBody{conn: conn, r: bufio.NewReader(limited), stop: stop}
	body.isTrusted = t.Trusts != nil && t.Trusts(conn)

	sent := req.Clone(req.Context())
	sent.Close = true
	if err := sent.Write(conn); err != nil {
		body.Close()
		return nil, err
	}

	resp, err := http.ReadResponse(body.r, req)
	if err != nil {
		body.Close()
		return nil, err
	}

	limited.N = math.MaxInt64
	body.body = resp.Body
	body.plain = len(resp.TransferEncoding) == 0
	resp.Body = body
	return resp, nil
}

// Split is an http.RoundTripper that sends the requests of a chunked transfer through Other, which
// saves a handshake, and all other requests through Bulk.
type Split struct{ Bulk, Other http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t Split) RoundTrip(req *http.Request) (*http.Response, error) {
	if ending := "/" + path.Base(req.URL.Path); chunkMethods[ending] != "" {
		return t.Other.RoundTrip(req)
	}
	return t.Bulk.RoundTrip(req)
}

// bulkBody is a response body that owns its connection.
type bulkBody struct {
	conn  net.Conn
	r     *bufio.Reader // reads from conn
	body  io.ReadCloser // reads from r
	plain bool          // the body doesn't use HTTP's chunked encoding
	stop  func() bool

	isTrusted bool // the result of Bulk.Trusts for conn
}

func (b *bulkBody) Read(p []byte) (int, error) { return b.body.Read(p) }

func (b *bulkBody) Close() error {
	b.stop()
	return b.conn.Close()
}

// A mover moves n bytes of a body to the end of f.
type mover func(f *os.File, n int64) (int64, error)

// moverOf returns a function with which the kernel moves body to a file, or nil if that isn't
// possible. For a compressed body, the kernel moves only the uncompressed blocks.
func moverOf(body io.Reader) mover {
	switch b := body.(type) {
	case *bulkBody:
		if b.canMove() {
			return b.moveTo
		}
	case *squeeze.Body:
		if move := moverOf(b.Packed); move != nil {
			return func(f *os.File, n int64) (int64, error) {
				return b.CopyTo(f, n, func(n int64) (int64, error) { return move(f, n) })
			}
		}
	}
	return nil
}

// canMove reports whether the kernel can move the body to a file.
func (b *bulkBody) canMove() bool {
	_, tcp := b.conn.(*net.TCPConn)
	return tcp && b.plain
}

// moveTo moves n bytes of the body to the end of f. It may only be called if canMove returns true.
func (b *bulkBody) moveTo(f *os.File, n int64) (int64, error) {
	buffered, err := io.CopyN(f, b.r, min(int64(b.r.Buffered()), n))
	if err != nil {
		return buffered, err
	}

	moved, err := io.CopyN(f, b.conn, n-buffered)
	return buffered + moved, err
}
