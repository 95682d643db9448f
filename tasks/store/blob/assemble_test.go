package blob

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// meteredLink carries requests to a store at a fixed speed, and counts them. It serves one request at a time.
type meteredLink struct {
	from    *Store
	speed   int64 // bytes a second
	isOld   bool  // the sender has no routes for chunks
	breakAt int64 // if above 0, the link breaks once after this number of bytes
	staysUp bool  // the break ends only one connection
	isDown  bool
	// alter, if not nil, changes the answers for an ending of the path.
	alter func(ending string, body []byte)

	bytes   int64
	endings []string // of the requests for chunks
}

var errLinkDown = errors.New("the link is down")

func newMeteredLink(t *testing.T) *meteredLink {
	return &meteredLink{from: mustOpen(t, t.TempDir()), speed: 1e6}
}

func (l *meteredLink) RoundTrip(req *http.Request) (*http.Response, error) {
	if l.isDown {
		return nil, errLinkDown
	}

	ending := "/" + path.Base(req.URL.Path)
	isForChunks := chunkMethods[ending] != ""
	if isForChunks {
		l.endings = append(l.endings, ending)
	}

	w := httptest.NewRecorder()
	req.Header.Del("Accept-Encoding")
	if isForChunks && l.isOld {
		http.NotFound(w, req)
	} else {
		l.from.ServeHTTP(w, req)
	}
	if l.alter != nil {
		l.alter(ending, w.Body.Bytes())
	}

	l.bytes += req.ContentLength
	resp := w.Result()
	resp.Body = io.NopCloser(meteredBody{l, resp.Body})
	return resp, nil
}

type meteredBody struct {
	link *meteredLink
	r    io.Reader
}

func (b meteredBody) Read(p []byte) (int, error) {
	l := b.link
	if l.breakAt > 0 && l.bytes >= l.breakAt {
		l.breakAt = 0
		l.isDown = !l.staysUp
		return 0, errLinkDown
	}

	n, err := b.r.Read(p[:min(len(p), 32<<10)])
	l.bytes += int64(n)
	time.Sleep(time.Duration(int64(n) * int64(time.Second) / l.speed))
	return n, err
}

func (l *meteredLink) reset() {
	l.bytes = 0
	l.endings = nil
}

// hold fetches b as if it came from a host. The counters of l then describe this call.
func (l *meteredLink) hold(t *testing.T, to *Store, host string, b []byte) *Held {
	t.Helper()
	hash := mustPut(t, l.from, b)
	l.reset()

	h, err := to.fetchFrom(t.Context(), &http.Client{Transport: l}, "http://"+host+Path+hash, hash, int64(len(b)), nil)
	if err != nil {
		t.Fatalf("Fetch = %v", err)
	}

	got, err := io.ReadAll(h)
	if err != nil || !bytes.Equal(got, b) {
		t.Fatalf("Fetch returned other data: %d bytes, %v", len(got), err)
	}
	return h
}

// fetch is hold that releases the blob.
func (l *meteredLink) fetch(t *testing.T, to *Store, host string, b []byte) {
	t.Helper()
	l.hold(t, to, host, b).Close()
}

// pull downloads b as keepers do, without knowing its size.
func (l *meteredLink) pull(t *testing.T, to *Store, host string, b []byte) error {
	t.Helper()
	hash := mustPut(t, l.from, b)
	l.reset()

	refusal := func(resp *http.Response) error { return errors.New(resp.Status) }
	from := func(name string, _ bool) Route {
		return Route{URL: "http://" + host + Path + name, Transport: l, Refusal: refusal}
	}
	if _, err := to.Download(t.Context(), Request{Name: hash, Size: UnknownSize, Limit: 1 << 30, From: from, IsPut: true}); err != nil {
		return err
	}
	to.Release(hash)

	mustHave(t, to, b)
	return nil
}

func (l *meteredLink) mustPull(t *testing.T, to *Store, host string, b []byte) {
	t.Helper()
	if err := l.pull(t, to, host, b); err != nil {
		t.Fatalf("Pull = %v", err)
	}
}

func (l *meteredLink) wantBytes(t *testing.T, least, most int) {
	t.Helper()
	if l.bytes < int64(least) || l.bytes > int64(most) {
		t.Errorf("%d bytes travelled, want %d to %d; requests for chunks: %v", l.bytes, least, most, l.endings)
	}
}

func (l *meteredLink) wantRequests(t *testing.T, endings ...string) {
	t.Helper()
	if !slices.Equal(l.endings, endings) {
		t.Errorf("requests for chunks = %v, want %v", l.endings, endings)
	}
}

func openWithChunks(t *testing.T, dir string) *Store {
	s := mustOpen(t, dir)
	s.loadBases(CachedBases)
	return s
}

// edited returns b with a text in its middle.
func edited(b []byte, text string) []byte {
	return slices.Concat(b[:len(b)/2], []byte(text), b[len(b)/2:])
}

// markedBytes is the size of a blob that has more than one mark.
const markedBytes = spanBytes + 100_001

// editBytes is the most that an edit of such a blob may cost.
const editBytes = markedBytes / 100

func TestEditedBlobTravelsAsChunks(t *testing.T) {
	for name, size := range map[string]int{"with marks": markedBytes, "without marks": 300_000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newMeteredLink(t)
				to := openWithChunks(t, t.TempDir())
				old := noise(size)
				l.fetch(t, to, "a", old)
				l.wantRequests(t)

				l.fetch(t, to, "a", noise(size+1))
				l.wantRequests(t, outlinePath)

				l.fetch(t, to, "a", edited(old, "new"))
				l.wantRequests(t, outlinePath, fileChunksPath, rangesPath)
				l.wantBytes(t, 0, editBytes)
			})
		})
	}
}

func TestFastLinkCarriesWholeBlobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		l.speed = 1e9
		to := openWithChunks(t, t.TempDir())
		l.fetch(t, to, "a", noise(markedBytes))
		l.fetch(t, to, "a", edited(noise(markedBytes), "new"))
		l.wantRequests(t)

		to.Close()
		if _, err := os.Stat(to.dir + sendersFile); err == nil {
			t.Error("the store has recorded a fast sender")
		}
	})
}

func TestChunksReturnAfterALateOutline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		to := openWithChunks(t, t.TempDir())
		content := noise(300_000)
		editAndFetch := func() {
			content = edited(content, "new")
			l.fetch(t, to, "a", content)
		}
		editAndFetch()

		l.alter = func(string, []byte) { time.Sleep(150 * time.Millisecond) }
		editAndFetch()
		l.alter = nil
		editAndFetch()
		l.wantRequests(t) // the round trips seem to cost more than the blob

		for range 4 {
			editAndFetch()
		}
		l.wantBytes(t, 0, editBytes)
	})
}

func TestBlobsOfAnotherHostAreNoBases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		to := openWithChunks(t, t.TempDir())
		old := noise(300_000)
		l.fetch(t, to, "a", old)
		l.fetch(t, to, "b", noise(300_001))

		l.fetch(t, to, "b", edited(old, "new"))
		l.wantRequests(t, outlinePath)
		l.wantBytes(t, len(old), 2*len(old))
	})
}

func TestBasesSurviveARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		to := openWithChunks(t, t.TempDir())
		l.fetch(t, to, "a", noise(markedBytes))
		to.Close()

		l.fetch(t, openWithChunks(t, to.dir), "a", edited(noise(markedBytes), "new"))
		l.wantBytes(t, 0, editBytes)
	})
}

func TestSlowDownloadStaysInTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newMeteredLink(t).hold(t, openWithChunks(t, t.TempDir()), "a", noise(markedBytes))
		defer h.Close()
		if moved, err := h.MoveTo(filepath.Join(t.TempDir(), "input")); moved || err != nil {
			t.Errorf("MoveTo = %v, %v; want a copy", moved, err)
		}
	})
}

func TestFetchWaitsForTheCopyOfAMovedBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		l.speed = 2 * slowSpeed
		to := openWithChunks(t, t.TempDir())
		h := l.hold(t, to, "a", noise(markedBytes))
		defer h.Close()

		to.create = func(dir, pattern string) (*os.File, error) {
			if pattern == incoming { // the copy
				time.Sleep(time.Second)
			}
			return os.CreateTemp(dir, pattern)
		}
		if moved, err := h.MoveTo(filepath.Join(t.TempDir(), "input")); !moved {
			t.Fatalf("MoveTo = false, %v", err)
		}

		l.fetch(t, to, "a", edited(noise(markedBytes), "new"))
		l.wantBytes(t, 0, editBytes)
	})
}

func TestBlobTravelsWholeIfChunksFail(t *testing.T) {
	t.Parallel()
	flip := func(target string) func(string, []byte) {
		return func(ending string, body []byte) {
			if ending == target {
				body[0] ^= 0x40
			}
		}
	}

	for name, fault := range map[string]func(*meteredLink){
		"older sender": func(l *meteredLink) { l.isOld = true },
		"wrong size":   func(l *meteredLink) { l.alter = flip(outlinePath) },
		"wrong list":   func(l *meteredLink) { l.alter = flip(fileChunksPath) },
		"wrong ranges": func(l *meteredLink) { l.alter = flip(rangesPath) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				for _, size := range []int{300_000, markedBytes + 1} {
					l := newMeteredLink(t)
					to := openWithChunks(t, t.TempDir())
					l.fetch(t, to, "a", noise(size))

					fault(l)
					l.fetch(t, to, "a", edited(noise(size), "new"))
					l.wantBytes(t, size, 2*size)
				}
			})
		})
	}
}

func TestBrokenTransferOfChunksContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		to := openWithChunks(t, t.TempDir())
		l.fetch(t, to, "a", noise(markedBytes))

		l.breakAt = 300_000
		l.staysUp = true
		l.fetch(t, to, "a", edited(noise(markedBytes), string(noise(500_000))))
		l.wantRequests(t, outlinePath, fileChunksPath, rangesPath, rangesPath)
		l.wantBytes(t, 500_000, 500_000+editBytes)
	})
}

func TestInvalidRangesAreRefused(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	url := Path + mustPut(t, s, noise(100)) + rangesPath

	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodPost, url, strings.NewReader("\x60\x05")))
	if w.Code != http.StatusBadRequest {
		t.Errorf("a range beyond the end gets %d %q, want 400", w.Code, w.Body)
	}
}

func openWithBases(t *testing.T, dir string) *Store {
	s := mustOpen(t, dir)
	s.loadBases(KeptBases)
	return s
}

func TestPullTakesChunksFromARemovedBlob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		to := openWithBases(t, t.TempDir())
		old := noise(markedBytes)
		l.mustPull(t, to, "a", old)
		to.Withdraw(sum(old))
		to.Close()

		to = openWithBases(t, to.dir)
		content := edited(old, "new")
		l.mustPull(t, to, "a", content)
		l.wantBytes(t, 0, editBytes)

		l.mustPull(t, to, "a", noise(1000))
		l.wantRequests(t, outlinePath)
		l.wantBytes(t, 1000, 1010)

		if freed := to.Disk.Shrink(1); freed != markedBytes || (len(to.kept.members()) > 0) {
			t.Errorf("Shrink = %d, want the %d bytes of the removed blob, and no bases", freed, markedBytes)
		}
		mustHave(t, to, content)
	})
}

func TestBaseOutlastsItsBlobOnlyForBaseTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := openWithBases(t, t.TempDir())
		content := noise(300_000)
		newMeteredLink(t).mustPull(t, to, "a", content)
		to.Hold(sum(content))

		time.Sleep(2 * BaseTime)
		to.Replica.TrimBases(1 << 30)
		to.Release(sum(content))
		if freed := to.Replica.TrimBases(1 << 30); freed != 0 || !(len(to.kept.members()) > 0) {
			t.Fatal("the base has gone with its blob")
		}

		time.Sleep(BaseTime)
		if freed := to.Replica.TrimBases(1 << 30); freed != int64(len(content)) {
			t.Errorf("TrimBases = %d, want %d", freed, len(content))
		}
	})
}

func TestBrokenPullContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		l.breakAt = 1 << 20
		l.staysUp = true
		l.mustPull(t, openWithBases(t, t.TempDir()), "a", noise(markedBytes))
		l.wantBytes(t, markedBytes, markedBytes+2000)
	})
}

func TestNextPullContinuesAfterAnOutage(t *testing.T) {
	for name, isDamaged := range map[string]bool{"intact part": false, "damaged part": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newMeteredLink(t)
				to := openWithBases(t, t.TempDir())
				content := noise(markedBytes)
				l.breakAt = spanBytes
				if isDamaged {
					l.alter = func(_ string, body []byte) { body[0]++ }
				}
				if err := l.pull(t, to, "a", content); !errors.Is(err, errLinkDown) {
					t.Fatalf("Pull = %v, want the error of the link", err)
				}

				l.isDown = false
				l.alter = nil
				l.mustPull(t, to, "a", content)
				if !isDamaged {
					l.wantBytes(t, 0, markedBytes-spanBytes+2000)
				}
			})
		})
	}
}
