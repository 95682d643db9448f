package squeeze

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func text(size int) []byte {
	var b []byte
	for i := 0; len(b) < size; i++ {
		b = fmt.Appendf(b, "GET /items/%d 200 \"Mozilla/5.0 (X11; Linux x86_64)\"\n", i)
	}
	return b[:size]
}

func noise(size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// link takes a time for each byte.
type link struct {
	data     bytes.Buffer
	byteCost time.Duration
}

func (l *link) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(len(p)) * l.byteCost)
	return l.data.Write(p)
}

func (l *link) Read(p []byte) (int, error) {
	n, err := l.data.Read(p)
	time.Sleep(time.Duration(n) * l.byteCost)
	return n, err
}

func TestWriterCompressesOnlyWhileThatSavesTime(t *testing.T) {
	const size = 6 << 20
	const slow, fast = 80 * time.Nanosecond, time.Nanosecond
	log, random := text(size), noise(size)

	for _, c := range []struct {
		name          string
		before, data  []byte
		first, second time.Duration
		least, most   int // percent of data
	}{
		{"text on a slow link", nil, log, slow, slow, 0, 10},
		{"text on a fast link", log, log, fast, fast, 90, 101},
		{"noise on a slow link", nil, random, slow, slow, 100, 100},
		{"the link becomes slow", log, log, fast, slow, 0, 20},
		{"text follows noise", random[:1<<20], log, slow, slow, 0, 30},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &link{byteCost: c.first}
				w := NewWriter(l)
				w.Write(c.before)
				before := l.data.Len()

				l.byteCost = c.second
				w.Write(c.data)
				w.Close()
				if got := (l.data.Len() - before) / (size / 100); got < c.least || got > c.most {
					t.Errorf("%d %% of the bytes travel, want %d to %d", got, c.least, c.most)
				}

				got, err := io.ReadAll(NewReader(&l.data, 2*size))
				if err != nil || !bytes.Equal(got[len(c.before):], c.data) {
					t.Errorf("read %d bytes that differ, %v", len(got), err)
				}
			})
		})
	}
}

func block(size int, plain []byte) []byte {
	packed, _ := compress(nil, plain)
	return append(appendHeader(nil, size, len(packed)), packed...)
}

func TestReaderRejectsInvalidBodies(t *testing.T) {
	const limit = 1000
	good := block(limit, text(limit))

	for _, c := range []struct {
		name string
		body []byte
		want error
	}{
		{"a block above the limit", block(limit+1, text(limit+1)), ErrInvalid},
		{"a plain block above the limit", appendHeader(nil, limit+1, 0), ErrInvalid},
		{"a block after the limit", bytes.Repeat(good, 2), ErrInvalid},
		{"a block has more than its header says", block(limit, text(limit+1)), ErrInvalid},
		{"a block has megabytes", block(limit, make([]byte, 4<<20)), ErrInvalid},
		{"a block has less", block(limit, text(limit-1)), ErrInvalid},
		{"a huge compressed size", appendHeader(nil, limit, 1<<30), ErrInvalid},
		{"no zstd", append(appendHeader(nil, limit, 4), "text"...), ErrInvalid},
		{"no end", good, io.ErrUnexpectedEOF},
		{"half a block", good[:20], io.ErrUnexpectedEOF},
		{"half a plain block", append(appendHeader(nil, 8, 0), "text"...), io.ErrUnexpectedEOF},
	} {
		got, err := io.ReadAll(NewReader(bytes.NewReader(c.body), limit))
		if !errors.Is(err, c.want) || len(got) > limit {
			t.Errorf("%s: Read gives %d bytes, %v, want %v", c.name, len(got), err, c.want)
		}

		body := bytes.NewReader(c.body)
		n, err := NewReader(body, limit).CopyTo(io.Discard, limit, func(n int64) (int64, error) { return io.CopyN(io.Discard, body, n) })
		if !errors.Is(err, c.want) {
			t.Errorf("%s: CopyTo = %d, %v, want %v", c.name, n, err, c.want)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add(append(block(1000, text(1000)), appendHeader(nil, 0, 0)...))
	f.Add(append(block(100_000, text(100_000)), appendHeader(nil, 0, 0)...))
	f.Fuzz(func(t *testing.T, body []byte) {
		if n, _ := io.Copy(io.Discard, NewReader(bytes.NewReader(body), 200_000)); n > 200_000 {
			t.Errorf("read %d bytes, want at most 200000", n)
		}
	})
}

func TestReceiverTellsTheSenderHowFastTheLinkIs(t *testing.T) {
	data := text(4 << 20)
	for byteCost, wantPacked := range map[time.Duration]bool{time.Nanosecond: false, 80 * time.Nanosecond: true} {
		synctest.Test(t, func(t *testing.T) {
			var links Links
			get := func(from int) (sent int) {
				req := httptest.NewRequest(http.MethodGet, "http://sender/", nil)
				req.Header.Set("Range", fmt.Sprintf("bytes=%d-", from))
				links.Accept(req)
				rec := httptest.NewRecorder()
				Serve(rec, req, func(w http.ResponseWriter) { http.ServeContent(w, req, "", time.Time{}, bytes.NewReader(data)) })

				resp := rec.Result()
				resp.Request = req
				resp.Body = io.NopCloser(&link{data: *rec.Body, byteCost: byteCost})
				links.Unpack(resp, 1<<30)
				defer resp.Body.Close()

				got, err := io.ReadAll(resp.Body)
				if err != nil || !bytes.Equal(got, data[from:]) || resp.ContentLength != int64(len(got)) {
					t.Fatalf("from %d: got %d of %d bytes, %v", from, len(got), resp.ContentLength, err)
				}
				return rec.Body.Len()
			}

			for range 4 { // so that minSampleBytes arrive
				get(0)
			}
			if sent := get(len(data) - 100_000); sent < 100_000 != wantPacked {
				t.Errorf("at %v a byte, 100000 bytes travel as %d", byteCost, sent)
			}
		})
	}
}

func TestOlderClientsAndErrorsGetPlainAnswers(t *testing.T) {
	for accepted, status := range map[string]int{"identity": http.StatusOK, Encoding: http.StatusNotFound} {
		req := httptest.NewRequest(http.MethodGet, "/", nil)
		req.Header.Set("Accept-Encoding", accepted)
		rec := httptest.NewRecorder()
		Serve(rec, req, func(w http.ResponseWriter) {
			w.WriteHeader(status)
			w.Write(text(5000))
		})

		if !bytes.Equal(rec.Body.Bytes(), text(5000)) || rec.Header().Get("Content-Encoding") != "" {
			t.Errorf("%s, %d: got %d bytes with %v", accepted, status, rec.Body.Len(), rec.Header())
		}
	}
}

func TestHundredsOfTransfersTakeLittleMemory(t *testing.T) {
	const transfers = 300
	data := text(2 * blockBytes)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}

	synctest.Test(t, func(t *testing.T) {
		before := heap()
		resume := make(chan struct{})
		var wg sync.WaitGroup
		for range transfers {
			wg.Go(func() {
				body := Pack(bytes.NewReader(data))
				defer body.Close()
				r := NewReader(body, int64(len(data)))
				r.Read(make([]byte, 1))

				<-resume
				if rest, err := io.ReadAll(r); err != nil || !bytes.Equal(rest, data[1:]) {
					t.Errorf("read %d bytes that differ, %v", len(rest), err)
				}
			})
		}

		synctest.Wait()
		if each := (heap() - before) / transfers; each > 5*blockBytes {
			t.Errorf("both ends of a transfer take %d bytes, want at most %d", each, 5*blockBytes)
		}
		close(resume)
		wg.Wait()
	})
}

func TestOnlySlowLinksAskForLargeBlocks(t *testing.T) {
	for byteCost, want := range map[time.Duration]string{8 * time.Nanosecond: "", 80 * time.Nanosecond: largeBlocks} {
		var links Links
		links.note("sender", sample{bytes: sampleBytes, took: sampleBytes * byteCost})

		req := httptest.NewRequest(http.MethodGet, "http://sender/", nil)
		links.Accept(req)
		if got := req.Header.Get(blocksHeader); got != want || req.Header.Get(linkHeader) != slowLink {
			t.Errorf("at %v a byte, the headers are %v, want blocks %q on a slow link", byteCost, req.Header, want)
		}
	}
}
