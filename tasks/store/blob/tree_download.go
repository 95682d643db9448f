package blob

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/listing"
	"golang.org/x/sync/errgroup"
)

const (
	// manifestFile is the Kin.Name of all manifests, so that each is a base for the next.
	manifestFile = ".scagent-manifest"

	// maxMemberDownloads is how many members of a tree are downloaded at once.
	maxMemberDownloads = 8

	// maxTreeDownloads is how often FetchTree tries to complete a tree whose members turn out to be damaged.
	maxTreeDownloads = 8

	// TreeDescriptors is how many files and connections the download of a tree may have open.
	TreeDescriptors = 2 * maxMemberDownloads

	// followInterval is how often Follow looks for the blob that it is waiting for.
	followInterval = 10 * time.Millisecond
)

// errMemberGone means that a stored member was removed during the download of its tree. That happens
// when another reader finds it damaged.
var errMemberGone = fmt.Errorf("%w: a part of the directory was removed during its download", ErrNotFound)

// FetchTree is like Fetch, for the name of a tree. It downloads only the members that the store
// lacks, and of those only the files that their relatives lack. The Tree is readable until ctx ends.
func (s *Store) FetchTree(ctx context.Context, r Request) (*Tree, error) {
	host, err := r.host()
	if err != nil {
		return nil, err
	}

	// A blob that the store already has is verified when it is read, and downloaded again if necessary.
	open := func(b filetree.Member) (*os.File, error) {
		h, err := s.Fetch(ctx, r.forBlob(b))
		if err != nil {
			return nil, err
		}
		h.releaseAfterRun(h.e)
		return h.File, nil
	}

	file := r.forBlob(filetree.Member{Hash: filetree.ManifestName(r.Name), Size: UnknownSize})
	t, err := s.openTree(r.Name, open)
	if err == nil {
		s.relate(&file, host, file.Name)
	}

	for tries := 0; err != nil; tries++ {
		if tries == maxTreeDownloads {
			return nil, err
		}

		if err = s.downloadTree(ctx, r, host, s.fetchAndHold); err == nil {
			t, err = s.openTree(r.Name, open)
			s.Release(r.Name)
		} else if !errors.Is(err, errMemberGone) {
			return nil, err
		}
	}

	if e := s.lookup(file.Name); e != nil && s.isCached(e) { // otherwise the master on this node holds it
		t.attempt = ctx
	}
	return t, nil
}

// fetchAndHold has the effect of Fetch, but returns the name of the blob instead of opening it.
func (s *Store) fetchAndHold(ctx context.Context, r Request) (string, error) {
	if r.isMember && s.Hold(r.Name) == nil {
		return r.Name, nil
	}

	h, err := s.Fetch(ctx, r)
	if err != nil {
		return "", err
	}
	return r.Name, h.File.Close()
}

// forBlob turns the request for a tree into one for its manifest or a member.
func (r Request) forBlob(b filetree.Member) Request {
	r.Name = b.Hash
	r.Size = b.Size
	r.isMember = !filetree.IsManifestName(b.Hash)
	if r.Kin.Name = ""; !r.isMember {
		r.Kin.Name = manifestFile
	}
	return r
}

// downloadTree gets the manifest and the members of a tree with get, which must hold each blob
// once. It holds the tree once instead.
func (s *Store) downloadTree(ctx context.Context, r Request, host string, get func(context.Context, Request) (string, error)) error {
	progress, err := s.awaitTurn(ctx, r.Name)
	if err != nil {
		return err
	}
	defer s.endTransfer(r.Name)

	file, err := get(ctx, r.forBlob(filetree.Member{Hash: filetree.ManifestName(r.Name), Size: UnknownSize}))
	if err != nil {
		return err
	}
	defer s.Release(file)

	m, err := s.manifestOfBase(ctx, file)
	if err != nil {
		return err
	}
	if r.Size != UnknownSize && m.Size != r.Size {
		return fmt.Errorf("%w: expected a tree of %d bytes, got %d", ErrCorrupt, r.Size, m.Size)
	}

	// Hold what is here, or the first downloads could evict it.
	var added []string
	for _, member := range m.Members {
		if release, found := s.holdUnlessLost(member.Hash); found {
			defer release()
		} else {
			added = append(added, member.Hash)
		}
	}

	s.mu.Lock()
	if t := s.trees[r.Name]; t != nil {
		t.added = added
	}
	s.mu.Unlock()

	d := s.newDownload(&r)
	d.total = m.Size
	plans, wholeBytes, closeBases := d.planMembers(ctx, m)
	defer closeBases()
	if wholeBytes > spanBytes {
		s.reportTree(progress, r.Name, d.route.Report)
	}

	isHeld := make([]bool, len(m.Members))
	defer func() {
		for i, member := range m.Members {
			if isHeld[i] {
				s.Release(member.Hash)
			}
		}
	}()

	began := time.Now()
	downloads, running := errgroup.WithContext(ctx)
	downloads.SetLimit(maxMemberDownloads)
	for i := 0; i < len(m.Members) && running.Err() == nil; i++ {
		downloads.Go(func() error {
			member := r.forBlob(m.Members[i])
			member.assembly = plans[member.Name]
			_, err := get(running, member)
			isHeld[i] = err == nil
			return err
		})
	}
	if err := cmp.Or(downloads.Wait(), context.Cause(ctx)); err != nil {
		return err
	}

	if len(plans) == 0 {
		s.senders.measure(host, wholeBytes, time.Since(began))
	}
	if s.Hold(r.Name) != nil {
		return errMemberGone
	}
	return nil
}

// holdUnlessLost holds a blob if the store has it. release does nothing if that copy was removed
// meanwhile, because the holds on a new copy belong to others.
func (s *Store) holdUnlessLost(hash string) (release func(), found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	e := s.blobs[hash]
	if e == nil {
		return nil, false
	}
	s.holdLocked(hash, e, 1)

	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !e.holdsLost {
			s.releaseLocked(hash)
		}
	}, true
}

// awaitTurn waits until nobody else is downloading a tree, and returns the caller's transfer.
func (s *Store) awaitTurn(ctx context.Context, name string) (*transfer, error) {
	for {
		s.mu.Lock()
		other := s.fetching[name]
		if other == nil {
			defer s.mu.Unlock()
			return s.addTransferLocked(name, 0, nil), nil
		}
		s.mu.Unlock()

		if !wake.Wait(ctx, other.done) {
			return nil, context.Cause(ctx)
		}
	}
}

// reportTree starts to tell the sender how far the download of a whole tree is. report may be nil.
func (s *Store) reportTree(t *transfer, name string, report Report) {
	size := s.SizeOf(name)

	s.mu.Lock()
	defer s.mu.Unlock()

	if report != nil && !s.closed() {
		t.size = size
		t.arrivedInMembers = func() int64 { return s.Cache.Arrived(name) }
		s.wg.Go(func() { s.keepReporting(t, report) })
	}
}

// planMembers plans how to build the missing members of a tree from the files of its relatives. It
// returns the plans by hash, and the size of the missing members that have none.
func (d *download) planMembers(ctx context.Context, m *filetree.Manifest) (plans map[string]*assembly, wholeBytes int64, closeBases func()) {
	var wanted []listing.File
	for member, files := range m.FilesByMember() {
		if d.s.Has(member.Hash) {
			continue
		}
		for _, e := range files {
			wanted = append(wanted, listing.FileOf(e, e.End-e.DataBytes))
		}
	}
	if len(wanted) == 0 {
		return nil, 0, func() {}
	}

	d.Kin.Name = ""
	relatives := d.s.openRelatives(ctx, &d.Kin, d.host)
	matching := listing.Match(ctx, wanted, relatives.bases)
	d.compareChunks(ctx, matching, relatives.bases)

	plans = map[string]*assembly{}
	first := 0
	for member, files := range m.FilesByMember() {
		if first == len(wanted) || wanted[first].At != files[0].End-files[0].DataBytes {
			continue
		}

		a := &assembly{close: func() {}}
		if a.plan, a.index = matching.PlanPack(filesInMember(files), first); a.isWorthwhile(member.Size) {
			plans[member.Hash] = a
		} else {
			wholeBytes += member.Size
		}
		first += len(files)
	}
	return plans, wholeBytes, relatives.close
}

// filesInMember describes files by their positions in their member.
func filesInMember(files []*filetree.Listed) []listing.File {
	described := make([]listing.File, len(files))
	for i, e := range files {
		described[i] = listing.FileOf(e, e.Offset)
	}
	return described
}

// Follow opens a tree that another caller is fetching. Reading waits for each member to arrive, and
// fails once ctx has ended. The tree isn't held.
func (s *Store) Follow(ctx context.Context, name string) (*Tree, error) {
	open := func(b filetree.Member) (*os.File, error) {
		for !s.Has(b.Hash) {
			if !wake.Wait(ctx, time.After(followInterval)) {
				return nil, context.Cause(ctx)
			}
		}
		return s.opener(trustOfSender)(b)
	}

	f, err := open(filetree.Member{Hash: filetree.ManifestName(name)})
	if err != nil {
		return nil, err
	}
	f.Close()

	t := s.treeOf(name)
	if t == nil {
		return nil, notFound(name)
	}
	return s.newTree(t, open), nil
}

// serveTree sends a tree, or its marks, as if it were a plain blob.
func (s *Store) serveTree(w http.ResponseWriter, r *http.Request, name string, onlyMarks bool) {
	t, err := s.openTree(name, s.opener(trustTime))
	if err != nil {
		http.Error(w, "no such blob", http.StatusNotFound)
		return
	}
	defer t.Close()

	var body io.ReadSeeker = t
	if onlyMarks {
		marks, err := t.marks()
		if err != nil {
			http.Error(w, "the blob cannot be read", http.StatusInternalServerError)
			return
		}
		body = bytes.NewReader(marks)
	}
	http.ServeContent(w, r, "", time.Time{}, body)
}

// marks returns the marks of the tree, without hashes. It reads the tree the first time.
func (t *Tree) marks() ([]byte, error) {
	t.s.mu.Lock()
	known := t.t.marks
	t.s.mu.Unlock()
	if known != nil {
		return known()
	}

	sums := newSums(false)
	if err := sums.read(t.s.ctx, t); err != nil {
		return nil, err
	}

	t.s.mu.Lock()
	defer t.s.mu.Unlock()
	t.t.marks = sums.known()
	return t.t.marks()
}
