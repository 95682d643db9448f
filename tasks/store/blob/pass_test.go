package blob

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// large has two whole chunks and a short one.
var large = sync.OnceValue(func() []byte { return noise(2*spanBytes + 1000) })

// node is a store that is served in memory.
type node struct {
	*Store
	name string

	mu      sync.Mutex
	handler http.Handler
	ranges  []string // of the requests for data
}

// lan connects nodes by their names, inside a bubble.
type lan struct {
	t      *testing.T
	nodes  sync.Map // *listener by name
	client *http.Client
}

func newLAN(t *testing.T) *lan {
	l := &lan{t: t}
	l.client = &http.Client{Transport: &Bulk{Dial: func(_ context.Context, host string) (net.Conn, error) {
		to, ok := l.nodes.Load(host)
		if !ok {
			return nil, errors.New("no such host")
		}
		ours, theirs := net.Pipe()
		to.(*listener).conns <- theirs
		return ours, nil
	}}}
	return l
}

func (l *lan) node(name string) *node {
	n := &node{Store: mustOpen(l.t, l.t.TempDir()), name: name}
	n.handler = n.Store
	at := &listener{conns: make(chan net.Conn), done: make(chan struct{})}
	l.nodes.Store(name, at)
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		h := n.handler
		if r.Method == http.MethodGet && !strings.HasSuffix(r.URL.Path, marksPath) {
			n.ranges = append(n.ranges, r.Header.Get("Range"))
		}
		n.mu.Unlock()
		h.ServeHTTP(w, r)
	})}
	go srv.Serve(at)
	l.t.Cleanup(func() { srv.Close() })
	return n
}

func (n *node) serve(h http.Handler) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.handler = h
}

func (n *node) url(name string) string { return "http://" + n.name + Path + name }

// wantRequests checks the offsets from which the node was asked for data.
func (n *node) wantRequests(t *testing.T, offsets ...int) {
	t.Helper()
	var want []string
	for _, at := range offsets {
		if want = append(want, ""); at > 0 {
			want[len(want)-1] = fmt.Sprintf("bytes=%d-", at)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.ranges, want) {
		t.Errorf("%s was asked for the ranges %q, want %q", n.name, n.ranges, want)
	}
}

// pauseAt makes the node's answers wait after a number of bytes, until resume is called.
func (n *node) pauseAt(bytes int) (resume func()) {
	resumed := make(chan struct{})
	n.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding") // so that bytes counts those of the blob
		n.Store.ServeHTTP(&pausing{ResponseWriter: w, left: bytes, resumed: resumed, gone: r.Context().Done()}, r)
	}))
	return sync.OnceFunc(func() { close(resumed) })
}

type pausing struct {
	http.ResponseWriter
	left          int
	resumed, gone <-chan struct{}
}

func (p *pausing) Write(b []byte) (int, error) {
	if p.left -= len(b); p.left < 0 {
		select {
		case <-p.resumed:
		case <-p.gone:
		}
	}
	return p.ResponseWriter.Write(b)
}

// fetch starts to fetch large() into to, and returns when that waits. The result waits for the end.
func (l *lan) fetch(ctx context.Context, to, from *node, peers ...*node) (wait func() (*Held, error)) {
	hash := sum(large())
	report := func(context.Context, int64) (urls []string) {
		for _, p := range peers {
			urls = append(urls, p.url(hash))
		}
		return urls
	}
	var h *Held
	var err error
	var wg sync.WaitGroup
	wg.Go(func() { h, err = to.fetchFrom(ctx, l.client, from.url(hash), hash, int64(len(large())), report) })
	synctest.Wait()
	return func() (*Held, error) {
		if wg.Wait(); err == nil {
			l.t.Cleanup(func() { h.Close() })
		}
		return h, err
	}
}

// mustEnd waits for a fetch, and compares the blob with large().
func mustEnd(t *testing.T, wait func() (*Held, error)) *Held {
	t.Helper()
	h, err := wait()
	if err != nil {
		t.Fatalf("Fetch = %v", err)
	}
	if got, err := io.ReadAll(h); err != nil || !bytes.Equal(got, large()) {
		t.Fatalf("the blob has %d bytes that differ from those of the sender, %v", len(got), err)
	}
	return h
}

// withMaster runs a test in a bubble, with a node that has large().
func withMaster(t *testing.T, f func(t *testing.T, l *lan, master *node)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		master := l.node("master")
		master.Hold(mustPut(t, master.Store, large()))
		f(t, l, master)
	})
}

// received returns the size of the only file of a store.
func received(t *testing.T, s *Store) int64 {
	t.Helper()
	st, err := os.Stat(onlyFile(t, s))
	if err != nil {
		t.Fatal(err)
	}
	return st.Size()
}

func onlyFile(t *testing.T, s *Store) string {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(s.dir, "*"))
	if len(names) != 1 {
		t.Fatalf("the store has the files %q, want one", names)
	}
	return names[0]
}

func TestMarksAreTheSumsOfTheBeginnings(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	for size, ends := range map[int][]int{0: {0}, spanBytes: {spanBytes, spanBytes}, spanBytes + 5: {spanBytes, spanBytes + 5}} {
		var want []byte
		for _, end := range ends {
			hash := sha256.Sum256(large()[:end])
			want = append(binary.BigEndian.AppendUint32(want, crc32.Checksum(large()[:end], castagnoli)), hash[:]...)
		}
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest("GET", Path+mustPut(t, s, large()[:size])+marksPath, nil))
		if !bytes.Equal(w.Body.Bytes(), want) {
			t.Errorf("the marks of %d bytes are %x, want %x", size, w.Body, want)
		}
	}
}

func TestDataIsPassedOnDuringTheDownload(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		a, b, c := l.node("a"), l.node("b"), l.node("c")
		resume := master.pauseAt(spanBytes + downloadPieceBytes)
		waits := []func() (*Held, error){l.fetch(t.Context(), a, master), l.fetch(t.Context(), b, master, a), l.fetch(t.Context(), c, master, b)}
		if first, last := received(t, a.Store), received(t, c.Store); first <= spanBytes || last != first {
			t.Errorf("the first node has %d bytes and the last %d, want the same, and more than a chunk", first, last)
		}
		resume()
		for i, wait := range waits {
			// A task must not change the file that the next node reads.
			if moved, err := mustEnd(t, wait).MoveTo(filepath.Join(t.TempDir(), "x")); moved || err != nil {
				t.Errorf("MoveTo on node %d = %v, %v, want a copy", i, moved, err)
			}
		}
		master.wantRequests(t, 0)
	})
}

func TestSenderSuppliesTheRestWhenAPeerFails(t *testing.T) {
	// forged has the checksums of large(): it differs by a multiple of the polynomial of CRC-32C.
	forged := bytes.Clone(large())
	for i, x := range []byte{0xf1, 0x76, 0xec, 0x05, 0x01} {
		forged[spanBytes+100+i] ^= x
	}
	if crc32.Checksum(forged, castagnoli) != crc32.Checksum(large(), castagnoli) {
		t.Fatal("the forged data has another checksum")
	}
	lastByte := append(bytes.Clone(large()[:len(large())-1]), ^large()[len(large())-1])
	sends := func(b []byte) func(*node) {
		return func(n *node) {
			n.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(b) }))
		}
	}
	for _, c := range []struct {
		name string
		peer func(*node)
		from int
	}{
		{"it dies", func(n *node) { n.serve(&flaky{Handler: n.Store, after: spanBytes + 1000}) }, spanBytes},
		{"it has dropped the blob", func(n *node) { n.Expire(sum(large())) }, 0},
		{"it forges a chunk", sends(forged), spanBytes},
		{"its last byte is wrong", sends(lastByte), 2 * spanBytes},
		{"it sends too much", sends(append(bytes.Clone(large()), 0)), 2 * spanBytes},
	} {
		t.Run(c.name, func(t *testing.T) {
			withMaster(t, func(t *testing.T, l *lan, master *node) {
				peer := l.node("peer")
				mustPut(t, peer.Store, large())
				c.peer(peer)
				mustEnd(t, l.fetch(t.Context(), l.node("worker"), master, peer))
				master.wantRequests(t, c.from)
			})
		})
	}
}

func TestSecondPeerReplacesOneThatStops(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		a, b, c := l.node("a"), l.node("b"), l.node("c")
		resume := master.pauseAt(spanBytes + pieceBytes)
		ctx, stop := context.WithCancel(t.Context())
		first, second, third := l.fetch(t.Context(), a, master), l.fetch(ctx, b, master, a), l.fetch(t.Context(), c, master, b, a)
		stop()
		second()
		resume()
		mustEnd(t, first)
		mustEnd(t, third)
		a.wantRequests(t, 0, spanBytes+pieceBytes)
		master.wantRequests(t, 0)
	})
}

func TestDamagedChunkIsNotPassedOnToOlderNodes(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		spoil(t, master.blobs[sum(large())].path, spanBytes+5)
		a := l.node("a")
		resume := master.pauseAt(pieceBytes)
		wait := l.fetch(t.Context(), a, master)
		res, err := l.client.Get(a.url(sum(large())) + checkedPath)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		resume()
		if got, err := io.ReadAll(res.Body); !errors.Is(err, io.ErrUnexpectedEOF) || !bytes.Equal(got, large()[:spanBytes]) {
			t.Errorf("%d bytes were passed on, %v; want the first chunk and a broken body", len(got), err)
		}
		if _, err := wait(); !errors.Is(err, ErrCorrupt) || files(t, a.Store) != 0 {
			t.Errorf("Fetch = %v and left %d files, want ErrCorrupt and none", err, files(t, a.Store))
		}
	})
}

func TestPeerWithAFullDiskDelaysNobody(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip(err)
	}
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		a, b := l.node("a"), l.node("b")
		a.create = func(dir, pattern string) (*os.File, error) { // writes to a full device
			name := filepath.Join(dir, pattern+"full")
			if err := os.Symlink("/dev/full", name); err != nil {
				return nil, err
			}
			return os.OpenFile(name, os.O_RDWR, 0)
		}
		begin := time.Now()
		resume := master.pauseAt(pieceBytes / 2)
		first, second := l.fetch(t.Context(), a, master), l.fetch(t.Context(), b, master, a)
		resume()
		if _, err := first(); !errors.Is(err, ErrFull) {
			t.Errorf("Fetch to the full disk = %v, want ErrFull", err)
		}
		if mustEnd(t, second); time.Since(begin) > 0 {
			t.Errorf("the next node waited for %v", time.Since(begin))
		}
	})
}

func TestReportsTellWhatIsLeft(t *testing.T) {
	withMaster(t, func(t *testing.T, l *lan, master *node) {
		resume := master.pauseAt(spanBytes + pieceBytes)
		time.AfterFunc(ReportInterval*3/2, resume)
		reports, hash, size := make(chan int64, 10), sum(large()), int64(len(large()))
		h, err := l.node("a").fetchFrom(t.Context(), l.client, master.url(hash), hash, size, func(_ context.Context, left int64) []string {
			reports <- left
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		time.Sleep(time.Minute)
		if got, want := []int64{<-reports, <-reports, <-reports}, []int64{size, size - spanBytes, 0}; !slices.Equal(got, want) || len(reports) > 0 {
			t.Errorf("the reports are %v and %d more, want %v", got, len(reports), want)
		}
	})
}
