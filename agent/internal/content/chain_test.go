package content

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
)

// master is a store with one blob. Members name themselves in a header; "hidden" is behind a firewall.
type master struct {
	*Store
	hash string
}

func newMaster(t *testing.T) *master {
	s := &Store{Sender: func(r *http.Request) (m membership.Member, ok bool) {
		m.ID = r.Header.Get("Node")
		m.Closed = m.ID == "hidden"
		return m, m.ID != "stranger"
	}}
	s.Member = func(string) (m membership.Member, listed bool) { return m, false }
	if err := s.Open(t.TempDir(), blob.Config{Budget: budget.New(budget.Config{Bytes: 0})}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	hash, _, err := s.Blobs.Put(t.Context(), strings.NewReader("input"), 10, blob.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return &master{s, hash}
}

func (m *master) report(node, ip, hash, left string) (status int, peers string) {
	r := httptest.NewRequest(http.MethodPost, Path+hash+receiversPath+"?left="+left, nil)
	r.RemoteAddr = netip.AddrPortFrom(netip.MustParseAddr(ip), 4000).String()
	r.Header.Set("Node", node)
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r)
	return w.Code, strings.ReplaceAll(w.Body.String(), "\n", " ")
}

func TestWorkersGetTheNearestEarlierReceivers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMaster(t)
		for _, c := range []struct {
			why, node, ip, left, want string
			after                     time.Duration
		}{
			{why: "the first", node: "a", ip: "10.0.0.1", left: "9"},
			{why: "the second", node: "b", ip: "::ffff:10.0.0.2", left: "9", want: "a"},
			{why: "another subnet", node: "c", ip: "10.0.1.1", left: "9", want: "b a"},
			{why: "its own subnet first", node: "d", ip: "10.0.0.3", left: "9", want: "b a"},
			{why: "another site", node: "e", ip: "10.1.0.1", left: "9"},
			{why: "IPv6", node: "f", ip: "fd00::1", left: "9"},
			{why: "IPv6 again", node: "g", ip: "fd00::2", left: "9", want: "f"},
			{why: "no later ones", node: "b", ip: "10.0.0.2", left: "5", want: "a"},
			{why: "behind a firewall", node: "hidden", ip: "10.0.0.4", left: "9", want: "d b"},
			{why: "done", node: "d", ip: "10.0.0.3", left: "0", want: "b a"},
			{why: "neither done nor hidden ones", node: "h", ip: "10.0.0.5", left: "9", want: "b a", after: reportTimeout / 2},
			{why: "no silent ones", node: "i", ip: "10.0.0.6", left: "9", want: "h", after: reportTimeout / 2},
			{why: "a new download comes last", node: "a", ip: "10.0.0.1", left: "9", want: "i h"},
		} {
			time.Sleep(c.after)
			if status, got := m.report(c.node, c.ip, m.hash, c.left); status != http.StatusOK || got != c.want {
				t.Errorf("%s: %s gets %d %q, want %q", c.why, c.node, status, got, c.want)
			}
		}
	})
}

func TestInvalidReportsAreRejected(t *testing.T) {
	m := newMaster(t)
	for _, c := range []struct {
		node, hash, left string
		status           int
	}{
		{"stranger", m.hash, "1", http.StatusNotFound},
		{"a", strings.Repeat("0", 64), "1", http.StatusNotFound},
		{"a", m.hash, "-1", http.StatusBadRequest},
		{"a", m.hash, "9000000000000000000", http.StatusBadRequest},
	} {
		if status, _ := m.report(c.node, "10.0.0.1", c.hash, c.left); status != c.status || len(m.chains.byHash) > 0 {
			t.Errorf("report %+v = %d, with %d chains", c, status, len(m.chains.byHash))
		}
	}
}

func TestProgressHasHostsSpeedAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMaster(t)
		for _, c := range []struct {
			left map[string]string
			want string
		}{
			{map[string]string{"a": "100000000", "b": "100000000", "c": "100000000", "lost": "100000000"}, ""},
			{map[string]string{"a": "80000000", "b": "90000000", "c": "95000000"}, "0 of 4 hosts done, 10.0 MB/s, 11s left"},
			{map[string]string{"a": "0", "b": "20000000", "c": "50000000"}, "1 of 3 hosts done, 20.0 MB/s, 3s left"},
			{map[string]string{"b": "0", "c": "0"}, ""},
		} {
			for node, left := range c.left {
				m.report(node, "10.0.0.1", m.hash, left)
			}
			if got := m.Progress(&tasks.Content{Blob: m.hash}); got != c.want {
				t.Errorf("Progress after %v = %q, want %q", c.left, got, c.want)
			}
			time.Sleep(2 * time.Second)
		}
	})
}
