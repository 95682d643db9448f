package submit

import (
	"context"
	"io"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
)

// readRequest returns the request with its task, whose large contents are not uploaded.
func readRequest(o *Options, stdin io.Reader, note func(string)) (*api.SubmitRequest, error) {
	r, b, err := o.request(stdin, note)
	if err == nil {
		*r.Task.Task() = b.Task
	}
	return r, err
}

// sizedUploads is a store that calls its contents aaa, bbb and so on.
type sizedUploads struct {
	transfer.Store
	sizes []int
}

func (s *sizedUploads) PutBlob(_ context.Context, r io.Reader) (string, int64, error) {
	name := strings.Repeat(string(rune('a'+len(s.sizes))), 3)
	size, err := io.Copy(io.Discard, r)
	s.sizes = append(s.sizes, int(size))
	return name, size, err
}
