package inplace

import (
	"encoding/hex"
	"path/filepath"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

// A large result arrives with its hash. While the file stays unchanged, neither the next upload nor
// the next delivery has to read it.

// knownHashes opens the record of the project's large results on first use.
func (v *delivery) knownHashes() *sums.Index {
	if v.hashes == nil {
		v.hashes = projectdir.OpenResults(v.top)
	}
	return v.hashes
}

// recallHash gives a local file its hash, if that is known. f may be nil.
func (v *delivery) recallHash(name string, f *local.File) {
	isLarge := f != nil && f.Mode().IsRegular() && f.Size() >= project.MinLooseBytes
	if !isLarge || v.isAside {
		return
	}
	if sum, isKnown := v.knownHashes().Remembered(filepath.Join(v.top, name)); isKnown && f.IsCurrent() {
		f.SetSum(hex.EncodeToString(sum[:]))
	}
}

// rememberHashes updates the record after a delivery: it adds the placed files, and drops the
// removed ones. It skips a delivery that isn't synced, whose contents a power cut could lose.
func (v *delivery) rememberHashes() {
	if v.isAside || !v.isSynced {
		return
	}

	for _, f := range v.Formers {
		if f.Removed && f.Size >= project.MinLooseBytes {
			v.knownHashes().Forget(filepath.Join(v.top, f.Name))
		}
	}
	for _, e := range v.hashed {
		v.knownHashes().Remember(filepath.Join(v.top, e.Name), e.Size, e.ModTime, digest.OfContent(&tasks.Content{Blob: e.Hash}))
	}

	if v.hashes != nil {
		v.hashes.Save()
	}
}

// noteHashed notes that the local file now has the contents of e.
func (v *delivery) noteHashed(e *Entry) {
	if e.Hash != "" && e.Size >= project.MinLooseBytes {
		v.hashed = append(v.hashed, *e)
	}
}
