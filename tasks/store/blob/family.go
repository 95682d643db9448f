package blob

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	maxFamilies = 64
	maxMembers  = 1024 // of a family

	// OwnFamily has the blobs of PutRetained.
	OwnFamily = "own"

	// familiesFile follows the name of the directory of the store.
	familiesFile = "-families.json"
)

// Member is a blob that may have files of another.
type Member struct {
	Hash string `json:"hash"`
	Name string `json:"name,omitempty"` // the path of its file, unless the blob is a tree
}

// Kin says which stored blobs may have files of a blob that is about to travel. Its sender must be allowed to read them.
type Kin struct {
	// Family is a name for related blobs, such as those of one user's projects. The blob joins it. It may be empty.
	Family string
	// Bases replace the members of the family, unless they are nil.
	Bases []Member

	// Siblings are the blobs that travel with this one. They alone are no reason to ask for a listing.
	Siblings []string

	// Name is that of Member.
	Name string
	// OnlyOnSlowLink lets the blob travel whole, unless earlier downloads from its sender were slow.
	OnlyOnSlowLink bool
}

type kinKey struct{}

// WithKin lets Fetch, Receive and Pull ask for a listing, and then only for the missing files.
func WithKin(ctx context.Context, k Kin) context.Context { return context.WithValue(ctx, kinKey{}, &k) }

// kinOf returns the value of WithKin, or nil.
func kinOf(ctx context.Context) *Kin {
	k, _ := ctx.Value(kinKey{}).(*Kin)
	return k
}

// Relate adds a blob to a family. A staged blob joins it with CacheResult.
func (s *Store) Relate(family string, m Member) {
	s.mu.Lock()
	e := s.blobs[m.Hash]
	isStaged := e != nil && e.staged
	if isStaged {
		e.kin = &Kin{Family: family, Name: m.Name}
	}
	s.mu.Unlock()

	if e != nil && !isStaged {
		s.families.add(family, m)
	}
}

// noteKin makes a blob that has arrived a base for later ones. k may be nil.
func (s *Store) noteKin(k *Kin, hash string) {
	if k == nil || k.Family == "" {
		return
	}

	if e := s.lookup(hash); e != nil && s.kept != nil {
		s.kept.add(Member{hash, k.Name}, e)
	}
	s.families.add(k.Family, Member{hash, k.Name})
}

// relatives returns the blobs that may have files of a new one, the most recently used first.
func (s *Store) relatives(k *Kin) []Member {
	switch {
	case k.Bases != nil:
		return k.Bases
	case s.kept != nil:
		return s.kept.members()
	}

	members := s.families.members(k.Family)
	isEarlier := func(m Member) bool { return !slices.Contains(k.Siblings, m.Hash) }
	if !slices.ContainsFunc(members, isEarlier) {
		return nil
	}
	return members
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

// loadFamilies reads the file of an earlier store. Without a valid file, the next blobs travel whole.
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

	if i := slices.Index(f.Members, m); i >= 0 { // a new order is not worth a write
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
