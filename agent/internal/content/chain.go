package content

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

const (
	// receiversPath is appended to a blob's URL to form the URL for progress reports.
	receiversPath = "/receivers"
	// reportTimeout is the timeout for sending a progress report. A receiver that hasn't reported
	// for this long is no longer used as a source.
	reportTimeout = 3 * blob.ReportInterval
	// minPeers is how many sources a worker is given if it doesn't ask for more.
	minPeers = 2
	// lingerTime is how long a receiver of a small blob stays a source. Its download may be too short to overlap with others.
	lingerTime = 10 * time.Second
	// nodeHeader identifies the sender of a request in a pool without a secret. Store.Sender reads
	// it.
	nodeHeader = "Scagent-Node"
)

// receiver is a node that is downloading one of this node's blobs.
type receiver struct {
	node string
	addr netip.Addr // invalid if others cannot connect to it
	left int64      // bytes still to download
	seen time.Time

	size  int64     // bytes that were left at its first report
	began time.Time // time of its first report

	lingers bool // the blob is small, so the node remains a source for lingerTime
}

func (r *receiver) active() bool { return r.left > 0 && time.Since(r.seen) < reportTimeout }

// supplies reports whether the receiver is likely to have the blob, or to get it soon.
func (r *receiver) supplies() bool { return r.active() || r.lingers && time.Since(r.seen) < lingerTime }

// chains tracks which nodes are downloading each of this node's blobs.
type chains struct {
	mu     sync.Mutex
	byHash map[string][]*receiver // the earliest first
	swept  time.Time              // when the ended chains were last removed
}

// sweepLocked removes the chains that have ended. A job may start hundreds of chains a second, so
// it sweeps at most once a second.
func (c *chains) sweepLocked() {
	if time.Since(c.swept) < time.Second {
		return
	}

	c.swept = time.Now()
	maps.DeleteFunc(c.byHash, func(_ string, rs []*receiver) bool {
		return !slices.ContainsFunc(rs, (*receiver).supplies)
	})
}

// refer reports whether other nodes can supply a small blob to member m, whose address is from. If
// none can, m downloads the blob from this node without sending reports, and refer records it as a
// source.
func (c *chains) refer(hash string, m *membership.Member, from netip.Addr) (hasPeers bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sweepLocked()

	chain := slices.DeleteFunc(c.byHash[hash], func(r *receiver) bool { return r.node == m.ID })
	hasPeers = len(sourcesOf(chain, from, 1)) > 0
	if !hasPeers && !m.Closed && !m.Relayed {
		chain = append(chain, &receiver{node: m.ID, addr: from, seen: time.Now(), lingers: true})
	}

	c.byHash[hash] = chain
	return hasPeers
}

// note records a progress report from member m, whose address is from. left is how many bytes of
// the blob m still needs. It returns the nodes that m can download from, and most limits their
// number.
func (c *chains) note(hash string, m *membership.Member, from netip.Addr, left int64, most int) (peers []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sweepLocked()

	// A node that was silent goes to the end of the chain.
	chain := slices.DeleteFunc(c.byHash[hash], func(r *receiver) bool { return r.node == m.ID && !r.active() })
	i := slices.IndexFunc(chain, func(r *receiver) bool { return r.node == m.ID })
	if i < 0 {
		i = len(chain)
		isSmall := i > 0 && chain[0].lingers
		chain = append(chain, &receiver{node: m.ID, size: left, began: time.Now(), lingers: isSmall})
	}
	c.byHash[hash] = chain

	chain[i].left = left
	chain[i].seen = time.Now()
	if !m.Closed && !m.Relayed {
		chain[i].addr = from
	}
	return sourcesOf(chain[:i], from, most)
}

// sourcesOf picks the sources for a node whose address is from, and most limits their number. It
// prefers the node's most recent predecessors in the same subnet, followed by predecessors at the
// same site.
func sourcesOf(predecessors []*receiver, from netip.Addr, most int) (peers []string) {
	for _, network := range networksOf(from) {
		for _, r := range slices.Backward(predecessors) {
			isSource := r.supplies() && network.Contains(r.addr)
			if isSource && len(peers) < most && !slices.Contains(peers, r.node) {
				peers = append(peers, r.node)
			}
		}
	}
	return peers
}

// Progress describes how far the workers are with downloading c, or returns "" if no download is
// making progress. It reports the speed of the fastest worker, because the others in its chain had
// to wait at first.
func (s *Store) Progress(c *tasks.Content) string {
	s.chains.mu.Lock()
	defer s.chains.mu.Unlock()

	var done, active int
	var left, speed float64
	for _, r := range s.chains.byHash[c.Blob] {
		if r.left == 0 {
			done++
		} else if r.active() {
			active++
			seconds := max(r.seen.Sub(r.began).Seconds(), 1)
			left = max(left, float64(r.left))
			speed = max(speed, float64(r.size-r.left)/seconds)
		}
	}

	if speed == 0 {
		return ""
	}

	remaining := time.Duration(left/speed+1) * time.Second
	return fmt.Sprintf("%d of %d hosts done, %.1f MB/s, %v left", done, done+active, speed/1e6, remaining)
}

// networksOf returns the subnet and the site that contain a, assuming the usual prefix lengths.
func networksOf(a netip.Addr) []netip.Prefix {
	if a.Is4() {
		return []netip.Prefix{netip.PrefixFrom(a, 24), netip.PrefixFrom(a, 16)}
	}
	return []netip.Prefix{netip.PrefixFrom(a, 64), netip.PrefixFrom(a, 48)}
}

// serveReport handles a worker's progress report, and responds with the ids of its sources. Every
// node in a chain already knows the hash, so a request to a source doesn't reveal it to anyone new.
func (s *Store) serveReport(w http.ResponseWriter, r *http.Request, hash string) {
	m, known := s.Sender(r)
	left, err := strconv.ParseUint(r.URL.Query().Get("left"), 10, 63)

	switch {
	case !known || !tasks.IsHash(hash) || !s.Blobs.Has(hash):
		http.Error(w, "no such blob or member", http.StatusNotFound)
	case err != nil || left > MaxBytes:
		http.Error(w, "expected left=BYTES", http.StatusBadRequest)
	default:
		most, _ := strconv.Atoi(r.URL.Query().Get("peers")) // 0 if it is missing
		peers := s.chains.note(hash, &m, sourceAddr(r), int64(left), min(max(most, minPeers), blob.MaxPeers))
		s.noteHolder(hash, m.ID, int64(left))

		w.Header()[holdersHeader] = s.holdersFor(hash, &m)
		io.WriteString(w, strings.Join(peers, "\n"))
	}
}

// refersToPeers reports whether the sender of r should get a small blob from other nodes instead of
// this one. The sender opts in with blob.PeersHeader.
func (s *Store) refersToPeers(r *http.Request, name string) bool {
	if r.Header.Get(blob.PeersHeader) == "" {
		return false
	}

	hash, _, _ := strings.Cut(name, "/") // the request may be for ranges
	m, known := s.Sender(r)
	if !known || !tasks.IsHash(hash) || !s.Blobs.Has(hash) {
		return false
	}
	if len(s.holdersFor(hash, &m)) > 0 {
		return true
	}
	return s.chains.refer(hash, &m, sourceAddr(r))
}

// sourceAddr returns the address from which a request came. An invalid address is in no network.
func sourceAddr(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return from.Addr().Unmap().WithZone("")
}

// named is a transport that adds this node's id to each request, so that the server can use the
// node as a source.
type named struct {
	http.RoundTripper
	node string
}

func (n named) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Set(nodeHeader, n.node)
	return n.RoundTripper.RoundTrip(req)
}

// reporter returns a function that reports the progress of a download to node, and returns the URLs
// of the sources that node suggests. If the report fails, the function returns no sources.
func (s *Store) reporter(node, hash string, transport *holderTransport) blob.Report {
	return func(ctx context.Context, left int64) (peers []string) {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		defer cancel()

		path := fmt.Sprintf("%s%s%s?left=%d&peers=%d", Path, hash, receiversPath, left, blob.MaxPeers)
		res, err := s.Request(ctx, s.Client, http.MethodPost, node, path)
		if err != nil {
			return nil
		}
		defer res.Body.Close()

		ids, _ := io.ReadAll(io.LimitReader(res.Body, 128*blob.MaxPeers))
		for _, id := range transport.withHolders(strings.Fields(string(ids)), res.Header[holdersHeader]) {
			peers = append(peers, urlOf(url.PathEscape(id), hash))
		}
		return peers
	}
}
