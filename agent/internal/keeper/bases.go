package keeper

import (
	"net/http"

	"github.com/scagent/scagent/tasks/store/squeeze"
)

// A file that came over a slow link stays after its job, so that the next version of it need not travel whole. See
// blob.Store.KeepBases.

const (
	// The bases take at most maxBasesBytes, and one in basesShare of the free bytes of the disk.
	maxBasesBytes = 10 << 30
	basesShare    = 10
)

// trimBases removes the bases that exceed their time, or their share of the disk.
func (r *replica) trimBases() {
	if r.files.store.HasBases() {
		r.files.store.TrimBases(min(maxBasesBytes, r.freeBytes()/basesShare))
	}
}

// serveChunks answers the requests of a keeper that has an earlier version or the beginning of a file.
func (r *replica) serveChunks(w http.ResponseWriter, req *http.Request) error {
	squeeze.Serve(w, req, func(w http.ResponseWriter) {
		r.files.store.ServeChunks(w, req, req.PathValue("hash"), "/"+req.PathValue("ending"))
	})
	return nil
}
