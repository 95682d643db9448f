package keeper

import (
	"net/http"

	"github.com/scagent/scagent/tasks/store/squeeze"
)

// A file that was received over a slow link is kept after its job as a "base", so that only the
// changed parts of its next version need to be transferred. blob.KeptBases has the details.

const (
	// Bases use at most maxBasesBytes, and at most 1/basesShare of the free disk space.
	maxBasesBytes = 10 << 30
	basesShare    = 10
)

// trimBases removes the bases (old files kept to speed up transfers) that have expired or exceed
// their share of the disk.
func (r *replica) trimBases() {
	r.files.store.Replica.TrimBases(min(maxBasesBytes, r.freeBytes()/basesShare))
}

// serveChunks answers the requests of a keeper that has an earlier version or the beginning of a file.
func (r *replica) serveChunks(w http.ResponseWriter, req *http.Request) error {
	squeeze.Serve(w, req, func(w http.ResponseWriter) {
		r.files.store.Replica.ServeChunks(w, req, req.PathValue("hash"), "/"+req.PathValue("ending"))
	})
	return nil
}
