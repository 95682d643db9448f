package projectdir

import (
	"path/filepath"

	"github.com/scagent/scagent/agent/files/dirsend"
	"github.com/scagent/scagent/agent/files/sums"
)

// OpenResults returns the hashes of the large results that were delivered to the project at top, by
// the paths of their files.
func OpenResults(top string) *sums.Index { return sums.Open(filepath.Join(RecordDir(top), "results")) }

// OpenRecord returns the record of the project's last upload.
func (l *Listing) OpenRecord() *dirsend.Record {
	record := dirsend.OpenRecord(filepath.Join(RecordDir(l.top), "packs"))
	record.Known = OpenResults(l.top).Remembered
	return record
}
