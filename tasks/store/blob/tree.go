package blob

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// A large directory is stored as a manifest and its members (filetree.Manifest), which are all
// ordinary blobs. The name of its tree stands for all of them, in each method that says so.

// parsedTime is how long a manifest stays in memory after its last use.
const parsedTime = time.Minute

// tree is the store's record of a manifest. Store.mu guards the fields that aren't constant.
type tree struct {
	size  int64             // constant
	blobs []filetree.Member // constant; the members, and last the manifest's own file

	holds int      // while it is above 0, the tree holds each of its blobs once
	held  []*entry // parallel to blobs; nil while holds is 0
	label string
	added []string // the members that its last download had to get

	parsed func() (*filetree.Manifest, error) // nil unless it was needed within parsedTime
	expiry *time.Timer                        // of parsed
	marks  func() ([]byte, error)             // nil until a node asks for the tree as a plain blob
}

// treeOf returns the record of a tree, or nil if name isn't a tree's or the store lacks its manifest.
// The first call verifies the manifest, and reads its list of members.
func (s *Store) treeOf(name string) *tree {
	if !filetree.IsTreeName(name) {
		return nil
	}

	file := filetree.ManifestName(name)
	s.mu.Lock()
	t, e := s.trees[name], s.blobs[file]
	s.mu.Unlock()
	if t != nil || e == nil {
		return t
	}

	f, e, err := s.get(file, trustTime)
	if err != nil {
		return nil
	}
	defer f.Close()

	m, err := filetree.ReadMembers(bufio.NewReader(f))
	if err != nil {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trees[name] == nil && s.blobs[file] == e {
		s.trees[name] = &tree{size: m.Size, blobs: append(m.Members, filetree.Member{Hash: file, Size: e.size})}
	}
	return s.trees[name]
}

// forgetTreeLocked drops the record of a tree once it has neither a manifest nor a hold.
func (s *Store) forgetTreeLocked(name string) {
	if t := s.trees[name]; t != nil && t.holds == 0 && s.blobs[filetree.ManifestName(name)] == nil {
		delete(s.trees, name)
	}
}

// blobsOf implements Replica.BlobsOf.
func (s *Store) blobsOf(name string) (hashes []string) {
	t := s.treeOf(name)
	if t == nil {
		return []string{name}
	}

	for _, b := range t.blobs {
		hashes = append(hashes, b.Hash)
	}
	return hashes
}

// holdsIntact reports whether t still has its hold on the blob with index i.
func (t *tree) holdsIntact(i int) bool { return t.held != nil && !t.held[i].holdsLost }

// isCompleteLocked reports whether the store has all blobs of t.
func (s *Store) isCompleteLocked(t *tree) bool {
	for i, b := range t.blobs {
		if !t.holdsIntact(i) && s.blobs[b.Hash] == nil {
			return false
		}
	}
	return true
}

// holdTreeLocked implements Hold. It also holds any blobs that were lost and stored again.
func (s *Store) holdTreeLocked(t *tree) (isComplete bool) {
	if !s.isCompleteLocked(t) {
		return false
	}

	held := t.held
	if held == nil {
		held = make([]*entry, len(t.blobs))
	}
	for i, b := range t.blobs {
		if !t.holdsIntact(i) {
			held[i] = s.blobs[b.Hash]
			s.holdLocked(b.Hash, held[i], 1)
		}
	}

	t.held = held
	t.holds++
	return true
}

func (s *Store) releaseTreeLocked(name string, t *tree) {
	if t.holds == 0 {
		return
	}
	if t.holds--; t.holds > 0 {
		return
	}

	for i, b := range t.blobs {
		if t.holdsIntact(i) {
			s.releaseLocked(b.Hash)
		}
	}
	t.held = nil
	s.forgetTreeLocked(name)
}

// PutManifest stores a manifest like a Put with Retained, and returns the name and size of its tree. The
// caller must have put each member, and Withdraw of the tree cancels those calls too. An invalid
// manifest gives filetree.ErrBad, and a missing member ErrNotFound.
func (s *Store) PutManifest(ctx context.Context, encoded []byte) (name string, size int64, err error) {
	m, err := filetree.ParseManifest(encoded)
	if err != nil {
		return "", 0, err
	}
	for _, member := range m.Members {
		if e := s.lookup(member.Hash); e == nil || e.staged || e.size != member.Size {
			return "", 0, notFound(member.Hash)
		}
	}

	e := &entry{verified: true, isRetained: true, puts: 1, likeName: filetree.ManifestName(filetree.TreeNameOf(nil))}
	file, _, err := s.put(ctx, bytes.NewReader(encoded), filetree.MaxManifestBytes, e)
	if err != nil {
		return "", 0, err
	}

	name = filetree.TreeName(file)
	s.families.add(OwnFamily, Member{Hash: file})
	if t := s.treeOf(name); t != nil {
		s.manifestOf(t, func() (*filetree.Manifest, error) { return m, nil })
	}
	return name, m.Size, nil
}

// manifestOf returns the manifest of t, and calls parse unless it is in memory.
func (s *Store) manifestOf(t *tree, parse func() (*filetree.Manifest, error)) (*filetree.Manifest, error) {
	forget := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		t.parsed = nil
	}

	s.mu.Lock()
	isShared := t.parsed != nil
	if !isShared {
		t.parsed = sync.OnceValues(parse)
	}
	if t.expiry == nil {
		t.expiry = time.AfterFunc(parsedTime, forget)
	}
	t.expiry.Reset(parsedTime)
	parsed := t.parsed
	s.mu.Unlock()

	m, err := parsed()
	if err != nil && isShared { // the other caller may have been cancelled
		return parse()
	}
	if err != nil {
		forget()
	}
	return m, err
}

// readManifest parses the manifest in f, and closes f. It passes on the error of opening it.
func readManifest(f *os.File, err error) (*filetree.Manifest, error) {
	if err != nil {
		return nil, err
	}
	defer f.Close()

	encoded := make([]byte, min(fsutil.SizeOf(f), filetree.MaxManifestBytes))
	if _, err := io.ReadFull(f, encoded); err != nil {
		return nil, fmt.Errorf("blob: %w", err)
	}
	return filetree.ParseManifest(encoded)
}

// manifestOfBase returns a manifest that the store has, or has kept as a base.
func (s *Store) manifestOfBase(ctx context.Context, file string) (*filetree.Manifest, error) {
	if t := s.treeOf(filetree.TreeName(file)); t != nil {
		return s.manifestOf(t, func() (*filetree.Manifest, error) { return readManifest(s.opener(trustTime)(t.manifest())) })
	}
	return readManifest(os.Open(s.pathOfBase(ctx, file)))
}

func (t *tree) manifest() filetree.Member { return t.blobs[len(t.blobs)-1] }

// Tree is an open tree. It is held until Close.
type Tree struct {
	*filetree.Stream
	s       *Store
	t       *tree
	release func() // nil if the tree isn't held
	attempt context.Context
}

// openFunc opens a blob of a tree.
type openFunc = func(filetree.Member) (*os.File, error)

// opener returns an openFunc that verifies a blob unless that was done within trust.
func (s *Store) opener(trust time.Duration) openFunc {
	return func(b filetree.Member) (*os.File, error) {
		f, _, err := s.get(b.Hash, trust)
		return f, err
	}
}

// openTree holds and opens a tree. Its blobs are opened and verified only when their data is read.
func (s *Store) openTree(name string, open openFunc) (*Tree, error) {
	t := s.treeOf(name)
	if t == nil || s.Hold(name) != nil {
		return nil, s.missingTree(name)
	}

	opened := s.newTree(t, open)
	opened.release = func() { s.Release(name) }
	return opened, nil
}

func (s *Store) newTree(t *tree, openHere openFunc) *Tree {
	// The reader's thread may have only the rights of a task's user. Any other goroutine has the agent's.
	open := func(b filetree.Member) (f *os.File, err error) {
		var opening sync.WaitGroup
		opening.Go(func() { f, err = openHere(b) })
		opening.Wait()
		return f, err
	}

	manifest := sync.OnceValues(func() (*filetree.Manifest, error) {
		return s.manifestOf(t, func() (*filetree.Manifest, error) { return readManifest(open(t.manifest())) })
	})
	return &Tree{Stream: filetree.NewStream(t.size, manifest, open), s: s, t: t, attempt: context.Background()}
}

// missingTree returns the error for an incomplete tree, which tells whether a blob of it was damaged.
func (s *Store) missingTree(name string) error {
	for _, hash := range append(s.blobsOf(name), filetree.ManifestName(name)) {
		if err := s.missing(hash); errors.Is(err, ErrDamaged) {
			return err
		}
	}
	return notFound(name)
}

// Open opens a blob like Get, or a tree.
func (s *Store) Open(name string) (_ io.ReadSeekCloser, size int64, _ error) {
	if !filetree.IsTreeName(name) {
		f, size, err := s.Get(name)
		if err != nil {
			return nil, 0, err
		}
		return f, size, nil
	}

	t, err := s.openTree(name, s.opener(trustTime))
	if err != nil {
		return nil, 0, err
	}
	return t, t.Size(), nil
}

// SetLabel sets the label under which the tree's blobs appear in the list of cache entries.
func (t *Tree) SetLabel(label string) {
	t.s.mu.Lock()
	defer t.s.mu.Unlock()

	if t.t.label != label {
		t.t.label = label
		for _, e := range t.t.held {
			e.label = label
		}
	}
}

// Close releases the tree. If it was fetched for an attempt, it stays held for the next tasks of the same job.
func (t *Tree) Close() error {
	if t.release != nil {
		budget.ReleaseAfterRun(t.attempt, t.release)
		t.release = nil
	}
	return t.Stream.Close()
}
