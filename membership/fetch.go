package membership

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
)

const (
	maxFetches   = 8 // maximum number of concurrent fetches
	fetchTimeout = 5 * time.Second

	// maxCacheBytes limits the total size of the cached documents, and is enough for a thousand
	// documents of maximum size. Documents beyond the limit stay unknown.
	maxCacheBytes = 256 << 20
	trimInterval  = time.Minute
)

// fetchPauses is the backoff after a failed request for a document.
var fetchPauses = backoff.Pauses{First: 250 * time.Millisecond, Max: 30 * time.Second}

// documents caches the members' documents by digest. A small document is part of its owner's
// metadata. For a larger one, the metadata contains only the digest, and documents fetches it over
// HTTP (see Pool.DocumentHandler), a few at a time and after a random delay.
type documents struct {
	pool  *Pool
	slots chan struct{} // semaphore for the running fetches, of size maxFetches

	fetched, errors atomic.Uint64

	// mu guards the fields below. Lock order: documents.mu, then Pool.mu.
	mu        sync.Mutex
	cached    map[digest]cachedDocument
	bytes     int                            // total size of cached
	requested map[digest]map[string]struct{} // documents being fetched, with the ids of the members that announce them
	trimmed   time.Time
}

type cachedDocument struct {
	document *Document
	bytes    int
}

func newDocuments(p *Pool) *documents {
	return &documents{
		pool:      p,
		slots:     make(chan struct{}, maxFetches),
		cached:    make(map[digest]cachedDocument),
		requested: make(map[digest]map[string]struct{}),
	}
}

// get returns the document that m announces, or nil if it must be fetched.
func (d *documents) get(m *meta) *Document {
	d.mu.Lock()
	have, ok := d.cached[m.digest]
	d.mu.Unlock()

	if ok || m.packed == nil {
		return have.document
	}

	doc, _ := d.load(m.digest, inflater(m.packed)) // on an error, doc is nil and the document gets fetched
	return doc
}

// load reads a document from r, checks it against the digest key, and caches it.
func (d *documents) load(key digest, r io.Reader) (*Document, error) {
	encoded, err := readDocument(r, key)
	if err != nil {
		return nil, err
	}
	doc, err := decodeDocument(encoded)
	if err != nil {
		return nil, err
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	if d.bytes+len(encoded) > maxCacheBytes {
		return nil, fmt.Errorf("documents of all members exceed %d bytes", maxCacheBytes)
	}
	d.bytes += len(encoded) - d.cached[key].bytes
	d.cached[key] = cachedDocument{doc, len(encoded)}
	return doc, nil
}

// request fetches a document from the member with the given id, or from any other that announces it. It
// retries until it succeeds or no member announces the document. Only Pool.viewLoop calls it.
func (d *documents) request(key digest, id string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.requested[key] == nil {
		d.requested[key] = make(map[string]struct{})
		d.pool.wg.Go(func() { d.fetchLoop(key) }) // viewLoop still runs, so Close waits for this too
	}
	d.requested[key][id] = struct{}{}
}

func (d *documents) fetchLoop(key digest) {
	p := d.pool
	// All members learn of a new document at about the same time. Spread their requests over a
	// time that grows with the pool.
	spread := min(50*time.Millisecond+time.Duration(p.numAlive())*2*time.Millisecond, 1500*time.Millisecond)
	wait := rand.N(spread)

	for pause := fetchPauses.First; p.sleep(wait); pause = fetchPauses.Next(pause) {
		owner, ok := d.owner(key)
		if !ok {
			return
		}
		if !wake.Put(p.ctx, d.slots, struct{}{}) {
			return
		}

		err := d.fetch(key, owner)
		<-d.slots
		if err == nil {
			d.fetched.Add(1)
			d.finish(key)
			return
		}

		d.errors.Add(1)
		p.log.Debug("membership: document not fetched", "node", owner, "digest", key, quoted("error", err.Error()))
		wait = backoff.Jitter(pause)
	}
}

// owner returns the id of a member that announces a document. If no member does, it removes
// the document from requested.
func (d *documents) owner(key digest) (string, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for id := range d.requested[key] { // the random order spreads retries over the members
		if proc, _ := d.pool.currentProcess(id); proc.alive && proc.meta.digest == key {
			return id, true
		}
		delete(d.requested[key], id)
	}
	delete(d.requested, key)
	return "", false
}

// finish ends a successful fetch: it updates all members that announce the document.
func (d *documents) finish(key digest) {
	d.mu.Lock()
	ids := d.requested[key]
	delete(d.requested, key)
	d.mu.Unlock()
	d.pool.changeRoster(func(r *roster) { maps.Copy(r.dirty, ids) })
}

func (d *documents) fetch(key digest, owner string) error {
	ctx, cancel := context.WithTimeout(d.pool.ctx, fetchTimeout)
	defer cancel()

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+owner+documentPath+key.String(), nil)
	if err != nil {
		return err
	}
	req.Close = true                               // don't keep the connection, because each member is asked rarely
	resp, err := d.pool.config.HTTP.RoundTrip(req) // unlike http.Client, follows no redirects
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", resp.StatusCode)
	}
	_, err = d.load(key, resp.Body)
	return err
}

// trim removes documents that no process announces, at most once per trimInterval.
func (d *documents) trim(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if now.Sub(d.trimmed) < trimInterval {
		return
	}
	d.trimmed = now

	used := make(map[digest]struct{})
	d.pool.mu.Lock()
	for _, list := range d.pool.roster.nodes {
		for _, proc := range list {
			used[proc.meta.digest] = struct{}{}
		}
	}
	d.pool.mu.Unlock()

	for key, k := range d.cached {
		if _, ok := used[key]; !ok {
			delete(d.cached, key)
			d.bytes -= k.bytes
		}
	}
}
