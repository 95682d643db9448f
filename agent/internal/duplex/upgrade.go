package duplex

import (
	"io"
	"net/http"
)

// Protocol is the value of the header Upgrade. A web page cannot make a browser send it.
const Protocol = "scagent-session/1"

// SetUpgrade adds the headers that ask for the protocol, or that confirm it.
func SetUpgrade(h http.Header) {
	h.Set("Connection", "Upgrade")
	h.Set("Upgrade", Protocol)
}

// HasUpgrade reports whether the Upgrade header in h is Protocol.
func HasUpgrade(h http.Header) bool { return h.Get("Upgrade") == Protocol }

// Upgraded returns the connection behind res. ok is false if the response didn't switch to
// Protocol.
func Upgraded(res *http.Response) (raw io.ReadWriteCloser, ok bool) {
	raw, ok = res.Body.(io.ReadWriteCloser)
	return raw, ok && HasUpgrade(res.Header)
}

// Upgrade responds with status 101 and the headers set on w, and returns the hijacked connection.
// If it returns an error, it has written nothing.
func Upgrade(w http.ResponseWriter) (io.ReadWriteCloser, error) {
	header := w.Header().Clone()
	SetUpgrade(header)

	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}

	// If the client is gone, the first read reports that.
	buffered.WriteString("HTTP/1.1 101 Switching Protocols\r\n")
	header.Write(buffered)
	buffered.WriteString("\r\n")
	buffered.Flush()

	return struct {
		io.Reader
		io.WriteCloser
	}{buffered, conn}, nil
}
