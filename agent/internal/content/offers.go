package content

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/scagent/scagent/tasks/store/stream"
)

// OffersPath is the route for standard input that a task gets only if it reads. The user hasn't asked
// to send it, so unlike other streams it is served only to members that may submit jobs.
//
//	GET  OffersPath+NAME         the stream, from its beginning
//	POST OffersPath+NAME?read=N  the task has read N bytes
//
// Both answer 404 if the input is no longer offered.
const OffersPath = "/scagent/v1/offered/"

// ServeOffer serves OffersPath.
func (s *Store) ServeOffer(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	if r.Method == http.MethodPost {
		read, _ := strconv.ParseInt(r.FormValue("read"), 10, 64) // 0 changes nothing
		if err := s.Streams.ReportRead(name, read); err != nil {
			http.Error(w, err.Error(), http.StatusNotFound)
		}
		return
	}

	in, err := s.Streams.OpenOffer(r.Context(), name)
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	defer in.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	Copy(w, in)
}

// OpenOffer opens the standard input that a client of the given node offers.
func (s *Store) OpenOffer(ctx context.Context, node, name string) (io.ReadCloser, error) {
	if node == s.Node {
		return s.Streams.OpenOffer(ctx, name)
	}
	return s.askForOffer(ctx, http.MethodGet, node, name)
}

// ReportRead tells a node how much of its offer a task has read.
func (s *Store) ReportRead(ctx context.Context, node, name string, readBytes int64) error {
	if node == s.Node {
		return s.Streams.ReportRead(name, readBytes)
	}

	body, err := s.askForOffer(ctx, http.MethodPost, node, fmt.Sprintf("%s?read=%d", name, readBytes))
	if err != nil {
		return err
	}
	return body.Close()
}

func (s *Store) askForOffer(ctx context.Context, method, node, rest string) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+node+OffersPath+rest, nil)
	if err != nil {
		return nil, err
	}

	res, err := s.Client.Do(req)
	if err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusOK {
		res.Body.Close()
		return nil, fmt.Errorf("%w (%s)", stream.ErrNoOffer, res.Status)
	}
	return res.Body, nil
}
