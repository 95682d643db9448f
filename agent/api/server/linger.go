package server

import (
	"io"
	"net/http"
	"time"
)

// lingerTime is how long a client has to notice an answer that came before the end of its request.
const lingerTime = 5 * time.Second

// linger sends the answer that was written to w, and then discards the rest of the request until the client hangs up. If
// the connection closed at once, a client that still writes would get a broken pipe in place of the answer.
func linger(w http.ResponseWriter, r *http.Request) {
	rc := http.NewResponseController(w)
	if err := rc.SetReadDeadline(time.Now().Add(lingerTime)); err != nil {
		return // the request might never end
	}

	// An error means that the client is gone, or that its time is over.
	rc.Flush()
	io.Copy(io.Discard, r.Body)
}
