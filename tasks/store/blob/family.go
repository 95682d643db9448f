package blob

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

const (
	maxFamilies = 64
	maxMembers  = 1024 // per family

	// OwnFamily is the family of the blobs that were put as Retained.
	OwnFamily = "own"

	// familiesFile is appended to the store's directory path to name the file that lists the
	// families.
	familiesFile = "-families.json"
)

// Member is a stored blob whose files a download may reuse.
type Member struct {
	Hash string `json:"hash"`
	Name string `json:"name,omitempty"` // the file's path if the blob is a single file; empty for a tree
}

// Kin tells a download which stored blobs, called its relatives, may contain some of the new blob's
// data. The download copies the files that they have, and the unchanged chunks of a file with an
// earlier version. It gets the rest in one request. The sender must be allowed to read the relatives,
// because the request reveals what they contain.
//
// With the zero Kin, the relatives are the blobs that came from the same host. A store with
// KeptBases uses all its bases in place of any family.
type Kin struct {
	// Family names a group of related blobs, such as the versions of one user's project. The new
	// blob is added to it. Its members are not held.
	Family string
	// Bases, if not nil, are the relatives. The family then adds only the files with the same Name.
	Bases []Member
	// Name is the path of the new blob's file, or empty if it is a tree or has none.
	Name string
	// OnAnyLink uses relatives even if earlier downloads from the sender were faster than ChunkSpeed.
	OnAnyLink bool
}

func (k *Kin) familyFor(host string) string { return cmp.Or(k.Family, "host "+host) }

// Relate adds a staged blob to a family, once Cache.AddResult has supplied its hash.
func (c Cache) Relate(family string, m Member) {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()

	if e := c.s.blobs[m.Hash]; e != nil {
		e.kin = &Kin{Family: family, Name: m.Name}
	}
}

// relate adds the blob of a request to its family, if a later download from host may use it.
func (s *Store) relate(r *Request, host, hash string) {
	e := s.lookup(hash)
	if e == nil || r.IsValue || IsUnhashed(hash) {
		return
	}

	m := Member{hash, r.Kin.Name}
	isLarge := e.size >= chunk.MinBytes
	if r.Kin.OnAnyLink || isLarge && s.senders.isSlow(host) {
		s.kept.add(m, e)
	}
	if !r.isMember && (r.Kin.OnAnyLink || m.Name == manifestFile || isLarge && s.senders.has(host)) { // a member is found through its manifest
		s.families.add(r.Kin.familyFor(host), m)
	}
}

// relatives returns the relatives of a blob from host, the most recently used first.
func (s *Store) relatives(k *Kin, host string) []Member {
	members := s.kept.members()
	if s.kept == nil {
		members = s.families.members(k.familyFor(host))
	}
	if k.Bases == nil {
		return members
	}

	isOtherFile := func(m Member) bool { return m.Name == "" || m.Name != k.Name }
	return slices.Concat(k.Bases, slices.DeleteFunc(members, isOtherFile))
}

// families remembers the members of each Kin.Family. The methods of a nil *families do nothing.
type families struct {
	file delayedFile

	// mu guards byName. It is not held over I/O.
	mu     sync.Mutex
	byName map[string]*family
}

type family struct {
	Used    time.Time `json:"used"`
	Members []Member  `json:"members"` // the most recently used one last
}

// loadFamilies reads the families that an earlier store saved. If the file is missing or invalid,
// it starts empty, and the next blobs are downloaded whole.
func loadFamilies(path string) *families {
	fs := &families{}
	fs.file = delayedFile{path: path, encode: fs.encode}

	b, _ := os.ReadFile(path)
	if err := json.Unmarshal(b, &fs.byName); err != nil || fs.byName == nil {
		fs.byName = map[string]*family{}
	}

	maps.DeleteFunc(fs.byName, func(_ string, f *family) bool { return f == nil })
	for _, f := range fs.byName {
		f.Members = slices.DeleteFunc(f.Members, func(m Member) bool { return !tasks.IsHash(m.Hash) })
	}
	return fs
}

func (fs *families) add(name string, m Member) {
	if fs == nil {
		return
	}

	fs.mu.Lock()
	defer fs.mu.Unlock()

	f := fs.byName[name]
	if f == nil {
		fs.makeRoomLocked()
		f = &family{}
		fs.byName[name] = f
	}
	f.Used = time.Now()

	if i := slices.Index(f.Members, m); i >= 0 { // a change of order isn't worth writing the file
		f.Members = append(slices.Delete(f.Members, i, i+1), m)
		return
	}

	surplus := max(len(f.Members)+1-maxMembers, 0)
	f.Members = append(slices.Delete(f.Members, 0, surplus), m)
	fs.file.changed()
}

func (fs *families) makeRoomLocked() {
	if len(fs.byName) < maxFamilies {
		return
	}

	byUse := func(a, b string) int { return fs.byName[a].Used.Compare(fs.byName[b].Used) }
	delete(fs.byName, slices.MinFunc(slices.Collect(maps.Keys(fs.byName)), byUse))
}

func (fs *families) remove(name, hash string) {
	if fs == nil {
		return
	}

	fs.mu.Lock()
	defer fs.mu.Unlock()

	if f := fs.byName[name]; f != nil {
		f.Members = slices.DeleteFunc(f.Members, func(m Member) bool { return m.Hash == hash })
	}
}

// members returns the blobs of a family, the most recently used one first.
func (fs *families) members(name string) (members []Member) {
	if fs == nil {
		return nil
	}

	fs.mu.Lock()
	defer fs.mu.Unlock()

	if f := fs.byName[name]; f != nil {
		members = slices.Clone(f.Members)
	}
	slices.Reverse(members)
	return members
}

func (fs *families) encode() ([]byte, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return json.Marshal(fs.byName)
}

// close writes the last changes.
func (fs *families) close() {
	if fs != nil {
		fs.file.close()
	}
}
