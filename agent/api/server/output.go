package server

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

func (h *handler) output(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	o, err := readOutputOptions(r.URL.Query())
	if err != nil {
		return err
	}

	out, err := h.jobs.Output(r.Context(), refOf(r, id), o)
	if err != nil {
		return err
	}
	defer out.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	if !out.Live {
		w.Header().Set(jobs.CutHeader, strconv.FormatInt(out.CutBytes, 10))
		http.NewResponseController(w).SetWriteDeadline(time.Time{})
		copyOutput(w, out)
		return nil
	}

	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Time{})
	rc.Flush() // sends the headers; later writes return errors
	copyOutput(flushingWriter{w}, out)
	return nil
}

// copyOutput copies a task's output to the client. If some output was lost, it aborts the
// connection so that the client notices. It ignores other errors, which mean that the client or the
// agent is gone.
func copyOutput(w io.Writer, out io.Reader) {
	if _, err := io.Copy(w, out); errors.Is(err, jobs.ErrLagged) {
		panic(http.ErrAbortHandler)
	}
}

// flushingWriter sends each write to the client at once.
type flushingWriter struct{ w http.ResponseWriter }

func (f flushingWriter) Write(p []byte) (int, error) {
	n, err := f.w.Write(p)
	if err != nil {
		return n, err
	}
	return n, http.NewResponseController(f.w).Flush()
}

func readOutputOptions(q url.Values) (o jobs.OutputOptions, err error) {
	switch v := q.Get("stream"); v {
	case "", "stdout":
	case "stderr":
		o.Stderr = true
	default:
		return o, api.BadRequest("invalid stream %.80q: expected stdout or stderr", v)
	}

	o.Follow = isOn(q, "follow", false)
	o.Attempt, err = readAttempt(q)
	return o, err
}

// readAttempt returns the attempt that a request asks for, or 0.
func readAttempt(q url.Values) (uint32, error) {
	if !q.Has(api.AttemptParameter) {
		return 0, nil
	}

	text := q.Get(api.AttemptParameter)
	n, err := strconv.ParseUint(text, 10, 32)
	switch {
	case err != nil || n == 0:
		return 0, api.BadRequest("invalid attempt %.80q: expected a number, starting at 1", text)
	case isOn(q, "follow", false):
		return 0, api.BadRequest("attempt and follow can't be used together; note: attempt returns the output so far")
	case !isOn(q, "output", true):
		return 0, api.BadRequest("attempt and output=0 can't be used together; note: attempt returns only output")
	}
	return uint32(n), nil
}
