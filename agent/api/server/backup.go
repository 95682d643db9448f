package server

import (
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// backupPatience is how long a client may stall while reading a backup. There is a limit because a
// backup in progress keeps deleted files on the agent's disk.
const backupPatience = 5 * time.Minute

var errOwnerOnly = &api.Error{
	Code:    api.CodeOwnerOnly,
	Message: "only the agent's user or root can make a backup, because it contains the agent's keys; hint: connect to the agent's Unix socket as one of them",
	Status:  http.StatusForbidden,
}

// backup answers with the state of the agent as a tar archive.
func (h *handler) backup(w http.ResponseWriter, r *http.Request) error {
	if !api.IsFromOwner(r.Context()) {
		return errOwnerOnly
	}

	w.Header().Set("Content-Type", "application/octet-stream")
	body := &backupBody{w: w}
	err := h.b.WriteBackup(body)
	if err != nil && body.hasBegun {
		panic(http.ErrAbortHandler) // the status is sent already
	}
	return err
}

// backupBody gives each write a deadline.
type backupBody struct {
	w        http.ResponseWriter
	hasBegun bool
}

func (b *backupBody) Write(p []byte) (int, error) {
	b.hasBegun = true
	http.NewResponseController(b.w).SetWriteDeadline(time.Now().Add(backupPatience)) // best effort
	return b.w.Write(p)
}
