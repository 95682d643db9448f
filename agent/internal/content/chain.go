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
	// receiversPath follows the URL of a blob in a report.
	receiversPath = "/receivers"
	// reportTimeout limits a report. A receiver that has not reported for this time is no source.
	reportTimeout = 3 * blob.ReportInterval
	// olderPeers is the number of sources for a worker that asks for no other number.
	olderPeers = 2
	// lingerTime is how long a receiver of a small blob stays a source. Its download may be too short to overlap with others.
	lingerTime = 10 * time.Second
	// nodeHeader names the sender of a request in a pool without a secret, see Store.Sender.
	nodeHeader = "Scagent-Node"
)

// receiver is a node that downloads a blob of this one.
type receiver struct {
	node string
	addr netip.Addr // invalid if others cannot connect to it
	left int64      // bytes
	seen time.Time

	size  int64     // bytes that were left at its first report
	began time.Time // of that report

	lingers bool // the blob is small, see lingerTime
}

func (r *receiver) active() bool { return r.left > 0 && time.Since(r.seen) < reportTimeout }

// supplies reports whether the receiver is likely to have the blob, or to get it soon.
func (r *receiver) supplies() bool { return r.active() || r.lingers && time.Since(r.seen) < lingerTime }

// chains has the receivers of the blobs of this node.
type chains struct {
	mu     sync.Mutex
	byHash map[string][]*receiver // the earliest first
	swept  time.Time              // when the ended chains were last removed
}

// sweepLocked removes the chains that have ended. A run may begin hundreds a second, so it does that only once a second.
func (c *chains) sweepLocked() {
	if time.Since(c.swept) < time.Second {
		return
	}

	c.swept = time.Now()
	maps.DeleteFunc(c.byHash, func(_ string, rs []*receiver) bool {
		return !slices.ContainsFunc(rs, (*receiver).supplies)
	})
}

// refer reports whether other nodes can supply a small blob to a node, which has the address from. If not, the node
// gets the blob from this one, sends no reports, and becomes a source.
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

// note records a report, and returns up to most sources for its node, which has the address from.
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

// sourcesOf returns up to most sources for a node with the address from: its latest predecessors in the same subnet,
// then those at the same site.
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

// Progress describes the downloads of content by workers, or returns "" if none is moving. The speed is that
// of the fastest worker, because the others of its chain have waited at first.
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

// networksOf returns the usual prefixes of the subnet and of the site that have an address.
func networksOf(a netip.Addr) []netip.Prefix {
	if a.Is4() {
		return []netip.Prefix{netip.PrefixFrom(a, 24), netip.PrefixFrom(a, 16)}
	}
	return []netip.Prefix{netip.PrefixFrom(a, 64), netip.PrefixFrom(a, 48)}
}

// serveReport answers a report with the ids of the sources. A chain has only nodes that know the hash,
// so a request to a source reveals it to no other node.
func (s *Store) serveReport(w http.ResponseWriter, r *http.Request, hash string) {
	m, known := s.Sender(r)
	left, err := strconv.ParseUint(r.URL.Query().Get("left"), 10, 63)

	switch {
	case !known || !tasks.IsHash(hash) || !s.Blobs.Has(hash):
		http.Error(w, "no such blob or member", http.StatusNotFound)
	case err != nil || left > MaxBytes:
		http.Error(w, "expected left=BYTES", http.StatusBadRequest)
	default:
		most, _ := strconv.Atoi(r.URL.Query().Get("peers")) // older workers name no number
		peers := s.chains.note(hash, &m, sourceAddr(r), int64(left), min(max(most, olderPeers), blob.MaxPeers))
		s.noteHolder(hash, m.ID, int64(left))

		w.Header()[holdersHeader] = s.holdersFor(hash, &m)
		io.WriteString(w, strings.Join(peers, "\n"))
	}
}

// refersToPeers reports whether the caller should get a small blob from other nodes, see blob.PeersHeader.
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

// named is a transport whose requests name their node, so that it can become a source.
type named struct {
	http.RoundTripper
	node string
}

func (n named) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Set(nodeHeader, n.node)
	return n.RoundTripper.RoundTrip(req)
}

// reporter returns the Report for a blob of a node. After an error there are no peers.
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
			peers = append(peers, "http://"+url.PathEscape(id)+Path+hash)
		}
		return peers
	}
}
