package blob

import (
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Config configures a Store.
type Config struct {
	// Dir is created if necessary, with mode 0700. No other Store may use it.
	Dir string
	// Budget limits the fetched blobs that nobody holds, together with other caches. If it is nil,
	// the store has no cache.
	Budget *budget.Budget
	Bases  Bases
	// Fallbacks records why a whole blob was downloaded instead of only the differences. It may be nil.
	Fallbacks *fallback.Log

	// ExpectsSync says that Sync usually follows Put and Download. The disk then writes a large blob
	// while it arrives, and Sync waits only for the rest.
	ExpectsSync bool

	// MakeRoom, if not nil, is called when the disk is full, with the number of bytes that the rest of
	// the blob needs. If that is unknown, it gets all that the size limit still allows. The write is
	// repeated if it returns true.
	MakeRoom func(bytes int64) bool

	// Repair, if not nil, replaces a damaged blob by storing it again. The store then keeps such a
	// blob and its holds until it is replaced, or Replica.DropDamaged is called.
	Repair func(hash string) error
}

// Bases says where a store finds the earlier data that a download may reuse (see Kin).
type Bases uint8

const (
	// NoBases uses only those that a request lists.
	NoBases Bases = iota
	// CachedBases uses the store's own blobs. It remembers their families, and the speed of slow links.
	CachedBases
	// KeptBases is for a store without a cache, such as a keeper's. It keeps a hard link to each blob
	// that came with Kin.OnAnyLink, and to each blob of at least 128 KiB that came over a slow link,
	// until Replica.TrimBases or Disk.Shrink removes it. These bases serve downloads from any sender,
	// so all senders must be allowed to read each other's blobs.
	KeptBases
)

func (s *Store) loadBases(bases Bases) {
	switch bases {
	case CachedBases:
		s.senders = loadSenders(s.dir + sendersFile)
		s.families = loadFamilies(s.dir + familiesFile)
		s.versions = loadVersions(s.dir + versionsFile)
	case KeptBases:
		s.senders = loadSenders(s.dir + sendersFile)
		s.kept = loadKeptBases(s.dir + basesDir)
	}
}
