package blob

import "github.com/scagent/scagent/tasks/store/fsutil"

// ExpectSync tells the store that Sync usually follows Put, Take and Download. The disk then writes a large blob
// while it arrives, and Sync waits only for the rest. ExpectSync may be called while the store is used.
func (s *Store) ExpectSync() { s.expectsSync.Store(true) }

// newWriteback returns a writeback for the incoming file if the store expects the blob to be
// synced, and nil otherwise.
func (in *inbound) newWriteback() *fsutil.Writeback {
	if !in.original || !in.s.expectsSync.Load() {
		return nil
	}
	return &fsutil.Writeback{Start: in.s.startWriting, File: in.f}
}
