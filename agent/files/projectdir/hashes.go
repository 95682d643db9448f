package projectdir

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks/store/changes"
)

// partHashes caches the hash of each packed part, keyed by the part's fingerprint.
type partHashes struct {
	file             string
	earlier, current map[string]string
	trusted          changes.Devices
}

func (l *Listing) openHashes() *partHashes {
	if l.hashes == nil {
		l.hashes = &partHashes{file: filepath.Join(RecordDir(l.top), "parts"), current: map[string]string{}, trusted: changes.Devices{}}
		sums.Load(l.hashes.file, &l.hashes.earlier)
	}
	return l.hashes
}

// Hash returns the hash that the part had when it was last uploaded, or "" if it may have changed
// since.
func (p *Part) Hash() string { return p.listing.openHashes().earlier[p.fingerprint()] }

// SetHash remembers the hash of the uploaded part. It does nothing if one of the part's files could
// change without the next Scan noticing.
func (p *Part) SetHash(hash string) {
	hidesWrites := slices.ContainsFunc(p.entries, p.listing.mayHideWrite)
	if !hidesWrites && !p.isUnsettled.Load() {
		p.listing.openHashes().current[p.fingerprint()] = hash
	}
}

// SaveHashes stores what SetHash has remembered, for the next Scan.
func (l *Listing) SaveHashes() {
	if h := l.hashes; h != nil && !maps.Equal(h.earlier, h.current) {
		sums.Store(h.file, h.current)
	}
}

// mayHideWrite reports whether a file could change without getting a new stamp, for example because
// it was last written in the same clock tick as the scan.
func (l *Listing) mayHideWrite(e entry) bool {
	if !e.mode.IsRegular() || e.content != nil {
		return false
	}

	keepsTimes := e.stamp.Changed != 0 && l.openHashes().trusted.KeepsTimes(e.stamp.Device, l.sourceOf(&e))
	return !keepsTimes || !changes.IsSettled(e.stamp.LastChange(), l.Project.SentAt)
}

// fingerprint returns a hash of the names and metadata of the part's entries, and caches it.
func (p *Part) fingerprint() string {
	if p.print != "" {
		return p.print
	}

	sum := sha256.New()
	var record []byte
	for _, e := range p.entries {
		record = append(record[:0], e.name+"\x00"+e.target+"\x00"...)
		for _, n := range []int64{int64(e.mode), e.stamp.Size, e.stamp.Modified, e.stamp.Changed, int64(e.stamp.Device), int64(e.stamp.Inode)} {
			record = binary.AppendVarint(record, n)
		}
		sum.Write(record)
		sum.Write(e.content)
	}

	p.print = hex.EncodeToString(sum.Sum(nil))
	return p.print
}
