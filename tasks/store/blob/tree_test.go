package blob

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// directory lists the files of each member of a tree.
type directory [][][]byte

const filesPerPack, packedFileBytes = 10, 20_000

func randomBytes(seed, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(b)
	return b
}

// newDirectory returns three packs and a large file.
func newDirectory() directory {
	d := directory{nil, nil, nil, {randomBytes(100, 2<<20)}}
	for i := range 3 * filesPerPack {
		d[i/filesPerPack] = append(d[i/filesPerPack], randomBytes(i, packedFileBytes))
	}
	return d
}

// with returns a copy of d in which one file has other data.
func (d directory) with(member, file int, data []byte) directory {
	d = slices.Clone(d)
	d[member] = slices.Clone(d[member])
	d[member][file] = data
	return d
}

// put stores d like a client, and returns its name and the plain tree.
func (d directory) put(t *testing.T, s *Store) (name string, tree []byte) {
	t.Helper()
	var plain bytes.Buffer
	w, m := filetree.NewWriter(&plain), filetree.NewManifestWriter()

	for i, files := range d {
		hash, size, err := s.Put(t.Context(), bytes.NewReader(slices.Concat(files...)), 1<<30, PutOptions{Keep: Retained})
		if err != nil {
			t.Fatal(err)
		}
		m.AddMember(filetree.Member{Hash: hash, Size: size})

		for j, data := range files {
			e := &filetree.Entry{Name: fmt.Sprint(i, "-", j), Mode: 0o644}
			w.Bytes(e, data)
			m.AddFile(e, filetree.Layout{Size: e.Size}, sha256.Sum256(data))
		}
	}
	w.Close()

	name, size, err := s.PutManifest(t.Context(), m.Encode())
	if err != nil || size != int64(plain.Len()) {
		t.Fatalf("PutManifest = %d bytes, %v; want %d", size, err, plain.Len())
	}
	return name, plain.Bytes()
}

// treeLink carries concurrent requests to a store, and counts the bytes of the answers.
type treeLink struct {
	mu    sync.Mutex
	from  *Store
	bytes int
}

func (l *treeLink) RoundTrip(req *http.Request) (*http.Response, error) {
	req.Header.Del("Accept-Encoding")
	resp, err := direct{l.from}.RoundTrip(req)
	if err != nil {
		return nil, err
	}

	body, err := io.ReadAll(resp.Body)
	resp.Body = io.NopCloser(bytes.NewReader(body))

	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytes += len(body)
	return resp, err
}

func (l *treeLink) request(host, name string, size int) Request {
	from := func(name string, _ bool) Route { return Route{URL: "http://" + host + Path + name, Transport: l} }
	return Request{Name: name, Size: int64(size), From: from}
}

// fetch sends d to a store, checks what it reads there, and returns how many bytes have travelled.
func (l *treeLink) fetch(t *testing.T, to *Store, host string, d directory) int {
	t.Helper()
	name, want := d.put(t, l.from)
	l.bytes = 0

	tree, err := to.FetchTree(t.Context(), l.request(host, name, len(want)))
	if err != nil {
		t.Fatalf("FetchTree = %v", err)
	}
	defer tree.Close()

	if got, err := io.ReadAll(tree); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("the tree has other data: %d bytes, %v", len(got), err)
	}
	return l.bytes
}

func inTreeBubble(t *testing.T, test func(t *testing.T, l *treeLink, to *Store)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, &treeLink{from: mustOpen(t, t.TempDir())}, openWithChunks(t, t.TempDir()+"/blobs"))
	})
}

func TestOnlyTheChangesOfATreeTravelAndAreStored(t *testing.T) {
	d := newDirectory()
	const manifestBytes = 4000

	for name, c := range map[string]struct {
		next           directory
		host           string
		least, most    int
		mostStoredMore int64
	}{
		"unchanged":    {d, "a", 0, 0, 0},
		"new file":     {d.with(1, 3, randomBytes(200, 5000)), "a", 5000, 5000 + manifestBytes, 200_000},
		"moved file":   {d.with(1, 3, d[0][2]), "a", 0, manifestBytes, 210_000},
		"edited large": {d.with(3, 0, edited(d[3][0], "new")), "a", 0, 60_000, 2<<20 + 10_000},
		"another host": {d.with(1, 3, d[0][2]), "b", (filesPerPack - 1) * packedFileBytes, 210_000, 210_000},
	} {
		t.Run(name, func(t *testing.T) {
			inTreeBubble(t, func(t *testing.T, l *treeLink, to *Store) {
				l.fetch(t, to, "a", d)
				before := to.Stats().Bytes

				if n := l.fetch(t, to, c.host, c.next); n < c.least || n > c.most {
					t.Errorf("%d bytes travelled, want %d to %d", n, c.least, c.most)
				}
				if st := to.Stats(); st.Bytes-before > c.mostStoredMore || st.Held > 0 {
					t.Errorf("the store has grown by %d bytes and holds %d blobs; want at most %d and none", st.Bytes-before, st.Held, c.mostStoredMore)
				}
			})
		})
	}
}

// A worker without manifests takes a tree's name for an unhashed blob's.
func TestTreeCanBeFetchedAsAPlainBlob(t *testing.T) {
	inTreeBubble(t, func(t *testing.T, l *treeLink, to *Store) {
		name, want := newDirectory().with(3, 0, randomBytes(1, spanBytes+1)).put(t, l.from)

		h, err := to.Fetch(t.Context(), l.request("a", name, len(want)))
		if err != nil {
			t.Fatalf("Fetch = %v", err)
		}
		defer h.Close()

		if got, err := io.ReadAll(h); !bytes.Equal(got, want) {
			t.Errorf("the blob has other data: %d bytes, %v", len(got), err)
		}
	})
}

func TestHeldTreeKeepsItsBlobsThroughARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		d := newDirectory()
		kept, want := d.put(t, s)
		other, _ := d.with(0, 0, []byte("other")).put(t, s)
		if err := errors.Join(s.Sync(kept), s.Close()); err != nil {
			t.Fatal(err)
		}

		s = mustOpen(t, s.dir)
		if err := s.Hold(kept); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * Grace)

		if got, err := readBlob(s, kept); !bytes.Equal(got, want) || s.Has(other) {
			t.Errorf("the held tree has %d bytes, %v, and the other one exists: %v", len(got), err, s.Has(other))
		}
		if s.Release(kept); s.Stats().Blobs > 0 || len(s.trees) > 0 {
			t.Errorf("%d blobs and %d trees are left", s.Stats().Blobs, len(s.trees))
		}
	})
}

func readBlob(s *Store, name string) ([]byte, error) {
	f, _, err := s.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

func TestEvictingATreeSparesWhatOthersUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		d := newDirectory()
		used, want := d.put(t, s)
		secret, _ := d.with(0, 0, []byte("a password")).put(t, s)

		s.Hold(used)
		s.Withdraw(used)
		s.Withdraw(secret)
		s.Cache.EvictWhenUnused([]string{secret})
		s.Disk.Settle()

		files, _ := filepath.Glob(filepath.Join(s.dir, "*"))
		for _, file := range files {
			if data, _ := os.ReadFile(file); bytes.Contains(data, []byte("a password")) {
				t.Errorf("%s still has the data", file)
			}
		}
		if got, err := readBlob(s, used); !bytes.Equal(got, want) {
			t.Errorf("the other tree has %d bytes, %v", len(got), err)
		}
	})
}

func TestManifestNeedsItsMembers(t *testing.T) {
	m := filetree.NewManifestWriter()
	m.AddMember(filetree.Member{Hash: sum([]byte("data")), Size: 4})
	m.AddFile(&filetree.Entry{Name: "f"}, filetree.Layout{Size: 4}, sha256.Sum256([]byte("data")))

	if _, _, err := mustOpen(t, t.TempDir()).PutManifest(t.Context(), m.Encode()); !errors.Is(err, ErrNotFound) {
		t.Errorf("PutManifest = %v, want ErrNotFound", err)
	}
}

// Whatever happens to the cache between two fetches, the next one reads the right bytes, and no hold is left.
func TestTreeSurvivesCrashesAndEvictions(t *testing.T) {
	for seed := range uint64(12) {
		inTreeBubble(t, func(t *testing.T, l *treeLink, to *Store) {
			random := rand.New(rand.NewPCG(seed, 0))
			d := newDirectory().with(3, 0, randomBytes(1, 100_000))

			for step := range 12 {
				l.fetch(t, to, "a", d)
				to.Disk.Settle()
				if held := to.Stats().Held; held > 0 {
					t.Fatalf("seed %d, step %d: %d blobs are still held", seed, step, held)
				}

				files, _ := filepath.Glob(filepath.Join(to.dir, "*"))
				file := files[random.IntN(len(files))]
				data, _ := os.ReadFile(file)

				switch random.IntN(6) {
				case 0:
					os.Remove(file)
				case 1:
					os.WriteFile(file, data[:len(data)/2], 0o600)
				case 2:
					clear(data[len(data)/2:])
					os.WriteFile(file, data, 0o600)
				case 3:
					os.WriteFile(file, make([]byte, len(data)), 0o600)
				case 4:
					to.Disk.Shrink(int64(random.IntN(400_000)))
				}

				time.Sleep(2 * trustTime)
				if random.IntN(2) == 0 {
					to.Close()
					to = openWithChunks(t, to.dir)
				}
				if random.IntN(2) == 0 {
					d = d.with(random.IntN(3), random.IntN(filesPerPack), randomBytes(1000+step, 1+random.IntN(packedFileBytes)))
				}
			}
		})
	}
}

func TestDamagedPackOfAJobIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		name, _ := newDirectory().put(t, s)
		s.Hold(name)

		pack := s.lookup(s.blobsOf(name)[1])
		os.WriteFile(pack.path, make([]byte, pack.size), 0o600)
		time.Sleep(2 * trustTime)

		for range 2 {
			if _, err := readBlob(s, name); !errors.Is(err, ErrDamaged) {
				t.Errorf("reading the tree gives %v, want ErrDamaged", err)
			}
		}
	})
}

func TestEvictingAPrefetchedTreeSparesTheEarlierVersion(t *testing.T) {
	inTreeBubble(t, func(t *testing.T, l *treeLink, to *Store) {
		d := newDirectory()
		l.fetch(t, to, "a", d)
		before := to.Stats()

		next := d.with(0, 0, []byte("new"))
		l.fetch(t, to, "a", next)
		name, _ := next.put(t, l.from)
		to.Cache.Evict(name)

		if after := to.Stats(); after.Bytes != before.Bytes {
			t.Errorf("the store has %d bytes, want the %d of the first version", after.Bytes, before.Bytes)
		}
	})
}

// beforeEach calls a function before each request.
type beforeEach struct {
	http.RoundTripper
	do func(*http.Request)
}

func (b beforeEach) RoundTrip(req *http.Request) (*http.Response, error) {
	b.do(req)
	return b.RoundTripper.RoundTrip(req)
}

// A task reads a tree while it is downloaded, and so may be the first to notice what a power cut has done.
func TestMemberThatIsFoundDamagedDuringADownloadIsFetchedAgain(t *testing.T) {
	inTreeBubble(t, func(t *testing.T, l *treeLink, to *Store) {
		d := newDirectory()
		l.fetch(t, to, "a", d)

		name, want := d.with(1, 3, randomBytes(200, 5000)).put(t, l.from)
		unchanged, changed := l.from.blobsOf(name)[0], l.from.blobsOf(name)[1]

		pack := to.lookup(unchanged)
		to.Close()
		os.WriteFile(pack.path, make([]byte, pack.size), 0o600)
		to = openWithChunks(t, to.dir)

		read := sync.OnceFunc(func() {
			if _, err := readBlob(to, unchanged); !errors.Is(err, ErrDamaged) {
				t.Errorf("reading the pack gives %v, want ErrDamaged", err)
			}
		})
		link := beforeEach{l, func(req *http.Request) {
			if strings.Contains(req.URL.Path, changed) {
				read()
			}
		}}

		r := l.request("a", name, len(want))
		r.From = func(name string, _ bool) Route { return Route{URL: "http://a" + Path + name, Transport: link} }
		tree, err := to.FetchTree(t.Context(), r)
		if err != nil {
			t.Fatalf("FetchTree = %v", err)
		}

		if got, err := io.ReadAll(tree); err != nil || !bytes.Equal(got, want) {
			t.Errorf("the tree has other data: %d bytes, %v", len(got), err)
		}
		if tree.Close(); to.Stats().Held > 0 {
			t.Errorf("%d blobs are still held", to.Stats().Held)
		}
	})
}
