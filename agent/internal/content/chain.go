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
	// maxPeers is the number of sources that a worker tries before it asks the master's node.
	maxPeers = 2
)

// receiver is a node that downloads a blob of this one.
type receiver struct {
	node string
	addr netip.Addr // invalid if others cannot connect to it
	left int64      // bytes
	seen time.Time

	size  int64     // bytes that were left at its first report
	began time.Time // of that report
}

func (r *receiver) active() bool { return r.left > 0 && time.Since(r.seen) < reportTimeout }

// chains has the receivers of the blobs of this node.
type chains struct {
	mu     sync.Mutex
	byHash map[string][]*receiver // the earliest first
}

// note records a report, and returns the sources for its node, which has the address from.
func (c *chains) note(hash string, m *membership.Member, from netip.Addr, left int64) (peers []string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.byHash, func(_ string, rs []*receiver) bool {
		return !slices.ContainsFunc(rs, (*receiver).active)
	})

	// A node that was silent goes to the end of the chain.
	chain := slices.DeleteFunc(c.byHash[hash], func(r *receiver) bool { return r.node == m.ID && !r.active() })
	i := slices.IndexFunc(chain, func(r *receiver) bool { return r.node == m.ID })
	if i < 0 {
		i = len(chain)
		chain = append(chain, &receiver{node: m.ID, size: left, began: time.Now()})
	}
	c.byHash[hash] = chain

	chain[i].left = left
	chain[i].seen = time.Now()
	if !m.Closed && !m.Relayed {
		chain[i].addr = from
	}

	// The sources are the latest predecessors in the same subnet, then those at the same site.
	for _, network := range networksOf(from) {
		for _, r := range slices.Backward(chain[:i]) {
			isSource := r.active() && network.Contains(r.addr)
			if isSource && len(peers) < maxPeers && !slices.Contains(peers, r.node) {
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
		http.Error(w, "want left=BYTES", http.StatusBadRequest)
	default:
		from, _ := netip.ParseAddrPort(r.RemoteAddr) // an invalid address is in no network
		peers := s.chains.note(hash, &m, from.Addr().Unmap().WithZone(""), int64(left))
		io.WriteString(w, strings.Join(peers, "\n"))
	}
}

// reporter returns the Report for a blob of a node. After an error there are no peers.
func (s *Store) reporter(node, hash string) blob.Report {
	return func(ctx context.Context, left int64) (peers []string) {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		defer cancel()

		path := fmt.Sprintf("%s%s%s?left=%d", Path, hash, receiversPath, left)
		res, err := s.Request(ctx, s.Client, http.MethodPost, node, path)
		if err != nil {
			return nil
		}
		defer res.Body.Close()

		ids, _ := io.ReadAll(io.LimitReader(res.Body, 256))
		for id := range strings.FieldsSeq(string(ids)) {
			peers = append(peers, "http://"+url.PathEscape(id)+Path+hash)
		}
		return peers
	}
}
