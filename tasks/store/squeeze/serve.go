package squeeze

import (
	"io"
	"net/http"
)

// Encoding is the name of the format in the headers Accept-Encoding and Content-Encoding.
const Encoding = "scagent-zstd"

const (
	// lengthHeader replaces Content-Length in a compressed response. It gives the uncompressed
	// length.
	lengthHeader = "Scagent-Plain-Length"

	// linkHeader tells the server whether earlier responses arrived more slowly or faster than the
	// compressor works.
	linkHeader = "Scagent-Link"
	slowLink   = "slow"
	fastLink   = "fast"

	// blocksHeader says that the client can read large blocks. It is a separate header, because
	// older servers require Accept-Encoding to be exactly Encoding.
	blocksHeader = "Scagent-Blocks"
	largeBlocks  = "large"
)

// Serve calls answer to write the response to r. It passes a writer that compresses if the request
// allows that, and w itself otherwise. Only responses with status 200 or 206 are compressed. If
// answer panics, the body lacks its end marker, so the client sees it as broken.
func Serve(w http.ResponseWriter, r *http.Request, answer func(w http.ResponseWriter)) {
	if r.Header.Get("Accept-Encoding") != Encoding || r.Method == http.MethodHead {
		answer(w)
		return
	}

	packing := &response{ResponseWriter: w, request: r}
	answer(packing)
	if packing.packed != nil {
		packing.packed.Close() // an error means that the client is gone
	}
}

// response is an answer that may be compressed.
type response struct {
	http.ResponseWriter
	request *http.Request

	body   io.Writer // nil until the status is written
	packed *Writer   // nil unless body compresses
}

func (r *response) WriteHeader(status int) {
	if r.body != nil {
		return
	}

	r.body = r.ResponseWriter
	if status == http.StatusOK || status == http.StatusPartialContent {
		r.beginPacking()
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) beginPacking() {
	h := r.Header()
	h.Set("Content-Encoding", Encoding)
	if size := h.Get("Content-Length"); size != "" {
		h.Set(lengthHeader, size)
		h.Del("Content-Length")
	}
	if r.request.Close {
		h.Set("Transfer-Encoding", "identity") // the kernel can't send a file with HTTP's chunked encoding
	}

	r.packed = NewWriter(r.ResponseWriter)
	r.packed.allowsLarge = r.request.Header.Get(blocksHeader) == largeBlocks
	r.body = r.packed
	switch r.request.Header.Get(linkHeader) {
	case slowLink:
		r.packed.gauge.credit = maxCredit / 4
	case fastLink:
		r.packed.gauge.credit = 0
	}
}

func (r *response) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	return r.body.Write(p)
}

// ReadFrom lets io.Copy reach Writer.ReadFrom.
func (r *response) ReadFrom(from io.Reader) (int64, error) {
	r.WriteHeader(http.StatusOK)
	return io.Copy(r.body, from)
}

// FlushError is for http.ResponseController.
func (r *response) FlushError() error {
	r.WriteHeader(http.StatusOK)
	return http.NewResponseController(r.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
