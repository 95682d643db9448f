package content

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/store/holdings"
)

const (
	// holdersHeader, in the response to a progress report, lists the holders: nodes that already
	// have the blob.
	holdersHeader = "Scagent-Holders"
	// wholeHeader asks a holder to send a blob only if it has all of it. Otherwise, two workers
	// that have lost the blob could wait for each other.
	wholeHeader = "Scagent-Whole"

	// maxHolders is the maximum number of holders that a download uses as sources.
	maxHolders = 3
	// holderTimeout is how long to wait for a holder's response headers.
	holderTimeout = 1500 * time.Millisecond
	// silentTime is how long a holder is skipped after it has failed to respond.
	silentTime = time.Minute
)

// noteHolder updates Hints from a progress report. A node counts as having the blob once it has no
// bytes left to download.
func (s *Store) noteHolder(hash, node string, left int64) {
	if left == 0 {
		s.Hints.Note(holdings.KeyOf(hash), node)
	} else {
		s.Hints.Forget(holdings.KeyOf(hash), node)
	}
}

// holdersFor returns the holders that can supply a blob to a member: those in its subnet, then those at its site.
func (s *Store) holdersFor(hash string, to *membership.Member) (nodes []string) {
	var holders []membership.Member
	for _, id := range s.Hints.Holders(holdings.KeyOf(hash)) {
		if m, listed := s.Member(id); listed && id != to.ID && canSupply(&m) {
			holders = append(holders, m)
		}
	}

	for _, network := range networksOf(to.AddrPort.Addr()) {
		for _, m := range holders {
			if network.Contains(m.AddrPort.Addr()) && !slices.Contains(nodes, m.ID) {
				nodes = append(nodes, m.ID)
			}
		}
	}
	return nodes[:min(len(nodes), maxHolders)]
}

// canSupply reports whether m is another node to which workers can connect.
func canSupply(m *membership.Member) bool {
	isDirect := !m.Closed && !m.Relayed
	return isDirect && !m.Self && m.Status == membership.Alive
}

// silentHolders remembers the holders that recently failed to respond, so that they don't delay
// every download.
type silentHolders struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (s *silentHolders) add(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	maps.DeleteFunc(s.until, func(_ string, until time.Time) bool { return time.Now().After(until) })
	s.until[node] = time.Now().Add(silentTime)
}

func (s *silentHolders) has(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.until[node])
}

// holderTransport is the transport for one download. A node listed as a holder may be gone or may
// have lost the blob, so the transport makes requests to holders fail quickly.
type holderTransport struct {
	http.RoundTripper
	silent  *silentHolders
	holders sync.Map // ids of the holders among the sources
}

// withHolders appends holders to the sources from a chain, up to maxHolders sources in all.
func (t *holderTransport) withHolders(sources, holders []string) []string {
	for _, id := range holders {
		if len(sources) < maxHolders && !slices.Contains(sources, id) && !t.silent.has(id) {
			t.holders.Store(id, true)
			sources = append(sources, id)
		}
	}
	return sources
}

func (t *holderTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	node := req.URL.Host
	if _, isHolder := t.holders.Load(node); !isHolder {
		return t.RoundTripper.RoundTrip(req)
	}

	// Don't cancel ctx on return, because the response body still needs it. It ends with the
	// request's context.
	ctx, cancel := context.WithCancel(req.Context())
	limit := time.AfterFunc(holderTimeout, cancel)
	defer limit.Stop()

	whole := req.Clone(ctx)
	whole.Header.Set(wholeHeader, "1")

	res, err := t.RoundTripper.RoundTrip(whole)
	if err != nil && req.Context().Err() == nil {
		t.silent.add(node)
	}
	return res, err
}
