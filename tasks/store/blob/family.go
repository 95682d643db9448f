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
	maxMembers  = 1024 // per family

	// OwnFamily is the family of the blobs stored with PutRetained.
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

// Kin tells a download which stored blobs may contain some of the new blob's files. The sender of
// the new blob must be allowed to read those blobs.
type Kin struct {
	// Family names a group of related blobs, such as the versions of one user's project. The new
	// blob is added to it. It may be empty.
	Family string
	// Bases, if not nil, are used instead of the family's members.
	Bases []Member

	// Siblings are the hashes of blobs that are transferred together with this one. If the family
	// contains only siblings, no listing is requested.
	Siblings []string

	// Name is the path of the new blob's file, or empty if the blob is a tree.
	Name string
	// OnlyOnSlowLink limits the reuse of files to senders from which earlier downloads were slow.
	OnlyOnSlowLink bool
}

type kinKey struct{}

// WithKin returns a context with which Fetch, Receive and Pull request the blob's listing (see
// package listing), and download only the files that the store lacks. They do so on any link,
// except that Receive obeys k.OnlyOnSlowLink.
//
// The download copies files from the blobs of k.Family, or from k.Bases. For a large file with an
// earlier version, it copies the unchanged chunks. The rest is fetched in one request.
//
// A family contains the versions and results of one project. Its members are not held, and a member
// that a new blob supersedes is dropped from it. A store with KeepBases, as keepers have, uses all
// its bases in place of the family, and keeps each blob of a family as a base.
func WithKin(ctx context.Context, k Kin) context.Context { return context.WithValue(ctx, kinKey{}, &k) }

// kinOf returns the Kin that WithKin stored in ctx, or nil.
func kinOf(ctx context.Context) *Kin {
	k, _ := ctx.Value(kinKey{}).(*Kin)
	return k
}

// Relate adds a stored blob to a family. A staged blob is added later, when CacheResult supplies
// its hash.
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

// noteKin adds a received blob to k's family, so that later downloads can use it as a base. k may
// be nil.
func (s *Store) noteKin(k *Kin, hash string) {
	if k == nil || k.Family == "" {
		return
	}

	if e := s.lookup(hash); e != nil && s.kept != nil {
		s.kept.add(Member{hash, k.Name}, e)
	}
	s.families.add(k.Family, Member{hash, k.Name})
}

// relatives returns the stored blobs that may contain files of the blob that k describes, the most
// recently used first.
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
