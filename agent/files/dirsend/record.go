package dirsend

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/changes"
)

// maxRecordAge is how long the record of -in directories stays after it was last written.
const maxRecordAge = 30 * 24 * time.Hour

// Record remembers the packs of a directory from one upload to the next. Its file is only a cache.
type Record struct {
	// Known, if not nil, returns the hash of a large file that hasn't changed since it was downloaded.
	Known func(path string) (digest.Sum, bool)

	file    string
	earlier map[string]sentPack // by pack.fingerprint

	mu      sync.Mutex
	current map[string]sentPack
	hasNews bool
	trusted changes.Devices
}

// OpenRecord loads the record in file. It starts out empty if the file is missing or damaged.
func OpenRecord(file string) *Record {
	r := &Record{file: file, current: map[string]sentPack{}, trusted: changes.Devices{}}
	sums.Load(file, &r.earlier)
	return r
}

// OpenRecordOf returns the record for a list of directories, which is kept in the user's cache
// directory. Whenever it starts a new record, it deletes the expired ones.
func OpenRecordOf(paths []string) *Record {
	caches, err := os.UserCacheDir()
	if err != nil {
		return OpenRecord("")
	}

	key := sha256.New()
	for _, path := range paths {
		abs, _ := filepath.Abs(path) // a wrong key only makes the record useless
		fmt.Fprintf(key, "%q", abs)
	}

	dir := filepath.Join(caches, "scagent", "inputs")
	r := OpenRecord(filepath.Join(dir, hex.EncodeToString(key.Sum(nil)[:12])))
	if r.earlier == nil {
		others, _ := os.ReadDir(dir)
		for _, other := range others {
			if info, err := other.Info(); err == nil && time.Since(info.ModTime()) > maxRecordAge {
				os.Remove(filepath.Join(dir, other.Name()))
			}
		}
	}
	return r
}

// recall sets p.sent if its files haven't changed since they were last read, and reports whether it did.
func (r *Record) recall(p *pack) bool {
	p.key = p.fingerprint()
	if sent, found := r.earlier[p.key]; found {
		p.sent = sent
		r.current[p.key] = sent
		return true
	}

	if f := p.files[0]; r.Known != nil && f.Content == nil && f.Stamp.Size >= aloneBytes {
		sum, isKnown := r.Known(f.Source)
		if isKnown {
			p.setBlob(hex.EncodeToString(sum[:]), f.Stamp.Size)
		}
		return isKnown
	}
	return false
}

// remember records an uploaded pack, unless one of its files could change without getting a new
// stamp. That is so if it was last written in the clock tick in which it was listed.
func (r *Record) remember(p *pack, listedAt time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()

	mayHideWrite := func(f *File) bool { return f.Content == nil && !ShowsWrites(f.Stamp, f.Source, listedAt, r.trusted) }
	if p.sent.Size > 0 && !slices.ContainsFunc(p.files, mayHideWrite) {
		r.current[p.key] = p.sent
		r.hasNews = true
	}
}

// ShowsWrites reports whether any write to a file after listedAt gives it another stamp.
func ShowsWrites(stamp changes.Stamp, path string, listedAt time.Time, trusted changes.Devices) bool {
	return stamp.Changed != 0 && trusted.KeepsTimes(stamp.Device, path) && changes.IsSettled(stamp.LastChange(), listedAt)
}

// Save stores the packs that were sent or recalled since OpenRecord, and forgets the others.
func (r *Record) Save() {
	if r.hasNews {
		sums.Store(r.file, r.current)
		r.hasNews = false
	}
}
