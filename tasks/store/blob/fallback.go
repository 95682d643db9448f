package blob

import "github.com/scagent/scagent/tasks/observe/fallback"

// SetFallbacks makes the store say why a blob travels whole. It must be called before the store is used.
func (s *Store) SetFallbacks(l *fallback.Log) { s.fallbacks = l }

// obstacle is why a download cannot use the blobs that are here.
type obstacle struct {
	reason fallback.Reason
	err    error // may be nil
}

// decline records why one way to use bases has failed. A download may try several, and the first that had a base says most.
func (d *download) decline(reason fallback.Reason, err error) {
	if d.obstacle == nil || d.obstacle.reason == fallback.BlobNoBase && reason != fallback.BlobFastLink {
		d.obstacle = &obstacle{reason, err}
	}
}

// noteWhole reports the obstacle of a blob that travels whole. Small blobs always do. size is 0 if it is unknown.
func (d *download) noteWhole(size int64) {
	isSmall := size > 0 && size < minListedBytes
	if o := d.obstacle; o != nil && !isSmall {
		d.s.fallbacks.Note(o.reason, o.err, "blob", d.name, "bytes", size, "from", d.host())
	}
}
