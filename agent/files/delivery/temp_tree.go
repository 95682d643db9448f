package delivery

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// TreeSource is implemented by a Source that sends many temporary files in one answer.
type TreeSource interface {
	GetTempTree(ctx context.Context, task tasks.ID, hashes []string) (io.ReadCloser, error)
}

// receiveSmallTemp downloads the small temporary files among outputs in one request, and returns
// the outputs that are still missing. It ignores a failed transfer, because the caller then
// requests each file separately, which either resumes or reports the cause.
func (s *stage) receiveSmallTemp(ctx context.Context, outputs []api.OutputStatus) (rest []api.OutputStatus, failure error) {
	isSmall := func(f api.OutputStatus) bool { return f.Type == "" && f.Blob != "" && f.Size <= filetree.MaxBlobBytes }

	awaited := map[string][]api.OutputStatus{}
	for _, f := range outputs {
		if isSmall(f) {
			awaited[f.Blob] = append(awaited[f.Blob], f)
		}
	}

	source, ok := s.r.cfg.Agent.(TreeSource)
	if !ok || len(awaited) == 0 {
		return outputs, nil
	}
	packed, err := source.GetTempTree(ctx, s.task.ID, slices.Sorted(maps.Keys(awaited)))
	if err != nil {
		return outputs, nil
	}
	defer packed.Close()

	filetree.ReadBlobs(packed, func(hash string, data []byte) error {
		if awaited[hash] == nil || data == nil {
			return filetree.ErrBad
		}

		failure = s.stageEqual(awaited[hash], data)
		delete(awaited, hash)
		return failure
	})

	hasArrived := func(f api.OutputStatus) bool { return isSmall(f) && awaited[f.Blob] == nil }
	return slices.DeleteFunc(slices.Clone(outputs), hasArrived), failure
}

// stageEqual stages files that have the same data.
func (s *stage) stageEqual(files []api.OutputStatus, data []byte) error {
	for _, f := range files {
		fill := func(to *os.File) error { return filetree.CopyExactly(to, bytes.NewReader(data), f.Size) }

		err := tasks.CheckRemoteName(f.FullName())
		if err == nil {
			err = s.stageFile(s.add(entryOf(&f)), fill)
		}
		if err != nil {
			return writeError{fmt.Errorf("%s: %w", phrase.Shorten(f.FullName(), 200), err)}
		}
	}
	return nil
}
