package blob

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// UnknownSize is the Request.Size of a blob whose size only its sender knows.
const UnknownSize = -1

// Request describes a blob to download from another node.
type Request struct {
	// Name is the blob's name at the sender. It may be the name of a tree (filetree.IsTreeName).
	Name string
	Size int64
	// Limit, if it isn't 0, is how many bytes a download of UnknownSize may write.
	Limit int64
	// From returns the route to a blob, or to a member of a tree. isBulk says that its data is worth
	// a connection of its own.
	From func(name string, isBulk bool) Route
	Wishes

	// HasHoles stores long runs of zeros as holes, on Linux.
	HasHoles bool
	// OnlyIfSimilar makes the download fail with ErrNotFound unless bases contain half of the blob.
	OnlyIfSimilar bool

	// The remaining fields apply only to Download.

	// IsStaged says that Name comes from the sender's Stage. The blob is stored under its hash.
	IsStaged bool
	// IsPut makes the download count as a Put, which Withdraw cancels.
	IsPut bool

	isMember bool      // the blob is part of a tree, whose download chooses the bases and measures the link
	assembly *assembly // the plan for a member; may be nil
}

// Wishes are the parts of a Request that depend on what the blob is for.
type Wishes struct {
	Kin Kin
	// IsValue says that a staged blob is a call's value, which is read at once and then removed. So
	// it has no bases, and no Sync follows.
	IsValue bool
	// SkipsHash stores a value to which no task will refer under a name from NewUnhashedName.
	SkipsHash bool
	// NeedsTrust asks for a Route that reaches only a sender with the full secret.
	NeedsTrust bool
}

// Route says how to reach a blob at its sender.
type Route struct {
	URL       string // which another Store's ServeHTTP serves
	Transport http.RoundTripper
	// Report, if not nil, lets Fetch get the blob from other nodes that are downloading it, and
	// pass it on to them.
	Report Report
	// Refusal, if not nil, converts an unsuccessful response into the error of the download.
	Refusal func(*http.Response) error
}

func (r Route) host() string {
	u, err := url.Parse(r.URL)
	if err != nil {
		return ""
	}
	return u.Host
}

// host returns the sender's host, or an error if the request is invalid.
func (r *Request) host() (string, error) {
	route := r.From(r.Name, false)
	if host := route.host(); host != "" && tasks.IsHash(r.Name) && r.Size >= UnknownSize {
		return host, nil
	}
	return "", fmt.Errorf("blob %.64q of %d bytes from %.200q: invalid hash, size or URL", r.Name, r.Size, route.URL)
}

// Download copies a blob from another node, holds it once, and returns its name in this store. The
// blob doesn't enter the cache, and is always compared with its hash, if it has one.
//
// Errors are ErrNotFound, ErrCorrupt (the data has the wrong hash or size), ErrFull, ErrTooLarge,
// ErrClosed, Route.Refusal's errors, the cause of ctx, and the error of the last connection.
// Download does not follow redirects.
func (s *Store) Download(ctx context.Context, r Request) (name string, err error) {
	host, err := r.host()
	switch {
	case err != nil:
		return "", err
	case filetree.IsTreeName(r.Name) && !r.IsStaged:
		return r.Name, s.downloadTree(ctx, r, host, s.Download)
	case !r.IsStaged && s.holdStored(ctx, r.Name, r.IsPut):
		s.relate(&r, host, r.Name)
		return r.Name, nil
	}

	e := &entry{holds: 1}
	if r.IsPut {
		e.puts = 1
	}
	if name, _, err = s.download(ctx, &r, e, nil); err == nil {
		s.relate(&r, host, name)
	}
	return name, err
}

// holdStored holds a blob if the store has it undamaged, or has kept it as a base. It reports whether it did.
func (s *Store) holdStored(ctx context.Context, hash string, isPut bool) bool {
	if s.restoreKept(ctx, hash) {
		defer s.Withdraw(hash)
	}

	f, e, err := s.open(hash, trustTime)
	if err != nil {
		return false
	}
	f.Close()

	s.mu.Lock()
	defer s.mu.Unlock()

	if s.blobs[hash] != e {
		return false
	}
	if isPut {
		s.mergeLocked(hash, e, &entry{puts: 1})
	}
	s.holdLocked(hash, e, 1)
	return true
}

// Fetch opens a blob. If the store lacks it or its file is damaged, Fetch downloads it into the
// cache. Concurrent calls for the same blob share a download. It has the same errors as Download. For
// the name of a tree, call FetchTree instead.
//
// A large blob that came straight from its sender has only been compared with checksums, not with
// its hash. If another caller fetches it from a different host, Fetch hashes it first, unless a
// trusted node has vouched for it. So a forged blob only reaches callers that fetch from the forger.
func (s *Store) Fetch(ctx context.Context, r Request) (*Held, error) {
	hash := r.Name
	host, err := r.host()
	if err != nil {
		return nil, err
	}

	var damage error // set if the stored copy was damaged
	for {
		s.mu.Lock()
		if s.closed() {
			s.mu.Unlock()
			return nil, ErrClosed
		}

		// The store has the blob, and this caller may use it.
		e := s.blobs[hash]
		if e != nil && (e.verified || e.source == host) {
			s.holdLocked(hash, e, 1)
			s.mu.Unlock()
			s.relate(&r, host, hash)

			h, err := s.heldIntact(hash, e)
			if !errors.Is(err, ErrNotFound) {
				return h, err
			}
			if errors.Is(err, ErrDamaged) {
				damage = err
			}
			continue
		}

		// Otherwise this call waits for a download, verifies the blob, or downloads it.
		t := s.fetching[hash]
		inProgress := t != nil
		if !inProgress && e == nil {
			t = s.addTransferLocked(hash, r.Size, &entry{holds: 1, cached: true, source: host})
			s.fetched++
		}
		s.mu.Unlock()

		switch {
		case inProgress:
			if !wake.Wait(ctx, t.done) {
				return nil, context.Cause(ctx)
			}

		case e != nil: // Get verifies the blob or drops it; then try again
			if f, _, err := s.Get(hash); err == nil {
				f.Close()
			} else if !errors.Is(err, ErrNotFound) {
				return nil, err
			}

		default:
			_, e, err := s.download(ctx, &r, t.entry, t)
			s.endTransfer(hash)
			if errors.Is(err, errDeleted) {
				continue
			}
			if damage != nil && errors.Is(err, ErrNotFound) { // the damaged copy was the only one, as when a master uses its own worker
				return nil, damage
			}
			if err != nil {
				return nil, err
			}

			s.relate(&r, host, hash)
			if h, err := s.held(hash, e); !errors.Is(err, ErrNotFound) {
				return h, err
			}
		}
	}
}

// heldIntact opens e like held, and also verifies its checksum, because it was stored some time
// ago. If it is damaged, heldIntact returns the error from noteDamage.
func (s *Store) heldIntact(hash string, e *entry) (*Held, error) {
	if err := s.reclaim(e); err != nil {
		s.Release(hash)
		return nil, err
	}

	h, err := s.held(hash, e)
	if err != nil {
		return nil, err
	}

	if err := s.checkSum(hash, e, h.File); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// held opens e, on which the caller has taken a hold, and wraps it in a Held. It returns
// ErrNotFound if the file is gone. Another copy of the blob may then have taken its place.
func (s *Store) held(hash string, e *entry) (*Held, error) {
	f, err := os.Open(e.path)
	if err == nil {
		return &Held{File: f, s: s, hash: hash, e: e, attempt: context.Background()}, nil
	}

	gone := errors.Is(err, fs.ErrNotExist)
	dropped := gone && s.drop(hash, e)
	if !dropped {
		s.Release(hash)
	}

	if gone {
		return nil, notFound(hash)
	}
	return nil, fmt.Errorf("blob: %w", err)
}
