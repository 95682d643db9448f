package blob

import "github.com/scagent/scagent/tasks/observe/fallback"

// obstacle records why a download could not reuse data from stored blobs.
type obstacle struct {
	reason fallback.Reason
	err    error // may be nil
}

// decline records why one way of using bases has failed. A download may try several ways. The
// reason from the first one that had a base is kept, because it is the most informative.
func (d *download) decline(reason fallback.Reason, err error) {
	if d.obstacle == nil || d.obstacle.reason == fallback.BlobNoBase && reason != fallback.BlobFastLink {
		d.obstacle = &obstacle{reason, err}
	}
}

// noteWhole logs why the whole blob is downloaded, if decline recorded a reason. It skips small
// blobs, which are always downloaded whole.
func (d *download) noteWhole() {
	if o := d.obstacle; o != nil && d.total >= minListedBytes {
		d.s.fallbacks.Note(o.reason, o.err, "blob", d.Name, "bytes", d.total, "from", d.host)
	}
	d.obstacle = nil
}
