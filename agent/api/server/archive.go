package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// putTree stores a directory that the client uploads as a tar archive.
func (h *handler) putTree(w http.ResponseWriter, r *http.Request) error {
	hash, size, err := h.jobs.PutTree(r.Context(), r.Body)
	return answer(w, api.Blob{Blob: hash, Size: size}, err)
}

// archive answers with the output files of a task as a tar archive.
func (h *handler) archive(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	files, err := h.jobs.OwnArchive(refOf(r, id))
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment")
	if err := files.WriteTar(w); err != nil {
		panic(http.ErrAbortHandler) // only a broken connection tells the client that files are missing
	}
	return nil
}
