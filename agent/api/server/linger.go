package server

import (
	"io"
	"net/http"
	"time"
)

// lingerTime is how long a client has to notice a response that was sent before it had finished its
// request.
const lingerTime = 5 * time.Second

// linger flushes the response, and then discards the rest of the request until the client hangs up.
// If the connection were closed at once, a client that is still writing would get a broken pipe
// instead of the response.
func linger(w http.ResponseWriter, r *http.Request) {
	rc := http.NewResponseController(w)
	if err := rc.SetReadDeadline(time.Now().Add(lingerTime)); err != nil {
		return // the request might never end
	}

	// An error means that the client is gone, or that its time is over.
	rc.Flush()
	io.Copy(io.Discard, r.Body)
}
