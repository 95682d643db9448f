package blob

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/versions"
)

// This file removes the old versions of projects from the cache. Package versions selects them.

// versionsFile is appended to the store's directory path to name the file with the versions.Table.
const versionsFile = "-versions.json"

// projectVersions is a versions.Table that survives a restart.
type projectVersions struct {
	file delayedFile

	// mu guards table. Lock order: mu, then Store.mu.
	mu    sync.Mutex
	table versions.Table
}

// loadVersions reads the table that an earlier store saved. If the file is missing or invalid, the
// blobs that it listed stay until the cache evicts them.
func loadVersions(path string) *projectVersions {
	v := &projectVersions{}
	v.file = delayedFile{path: path, encode: v.encode}

	b, _ := os.ReadFile(path)
	if err := json.Unmarshal(b, &v.table); err != nil {
		v.table = versions.Table{}
	}
	return v
}

func (v *projectVersions) encode() ([]byte, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return json.Marshal(&v.table)
}

// close writes the last changes. v may be nil.
func (v *projectVersions) close() {
	if v != nil {
		v.file.close()
	}
}

// NoteVersion records the blobs of a project's job that has just ended, so that a later job can
// supersede them. An output may be the name of a staged blob, for which Cache.AddResult was called.
// Without CachedBases, it does nothing.
func (c Cache) NoteVersion(j versions.Job) {
	s := c.s
	if s.versions == nil {
		return
	}
	j.Inputs = s.blobsOfAll(j.Inputs)
	j.Outputs = s.hashesOf(j.Outputs)

	s.versions.mu.Lock()
	defer s.versions.mu.Unlock()

	s.versions.table.Note(j, time.Now())
	s.versions.file.changed()
}

func (s *Store) blobsOfAll(names []string) (hashes []string) {
	for _, name := range names {
		hashes = append(hashes, s.blobsOf(name)...)
	}
	return hashes
}

// hashesOf replaces the names of staged blobs with their hashes, and omits those without one.
func (s *Store) hashesOf(names []string) (hashes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, name := range names {
		switch e := s.blobs[name]; {
		case e == nil || !e.staged:
			hashes = append(hashes, name)
		case e.cachedAs != "":
			hashes = append(hashes, e.cachedAs)
		}
	}
	return hashes
}

// EndUploads records that the job for which a client has put these blobs as Retained has no further
// use for them. DropSuperseded may then remove them within Grace, unless another client has
// put them too.
func (c Cache) EndUploads(hashes []string) {
	c.s.eachOf(c.s.blobsOfAll(hashes), func(_ string, e *entry) {
		if e.isRetained && e.puts > 0 {
			e.puts--
		}
	})
}

// DropSuperseded removes the cached and retained blobs that j supersedes, unless they are in use.
// NoteVersion must have been called for j. It doesn't block: the files are removed in the background.
func (c Cache) DropSuperseded(j versions.Job) {
	s := c.s
	if s.versions == nil {
		return
	}

	s.versions.mu.Lock()
	defer s.versions.mu.Unlock()

	s.versions.table.Supersede(j, func(hash string) (int64, bool) {
		size, isInUse := s.dropIfUnused(hash)
		if !isInUse {
			s.families.remove(j.Project, hash)
			s.families.remove(OwnFamily, hash)
		}
		return size, isInUse
	})
	s.versions.file.changed()
}

// dropIfUnused is a versions.Drop. A file from -out-temp counts as in use, because it may be the
// only copy.
func (s *Store) dropIfUnused(hash string) (size int64, isInUse bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	e := s.blobs[hash]
	if e == nil {
		return 0, s.fetching[hash] != nil
	}

	isCopy := (e.cached || e.isRetained) && e.kind != budget.Temp && e.leftovers == nil
	if !isCopy || e.holds > 0 || e.puts > 0 || s.closed() {
		return 0, true
	}

	s.dropLocked(hash, e)
	s.removeLaterLocked(e.path)
	return e.size, false
}
