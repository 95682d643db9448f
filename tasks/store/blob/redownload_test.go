package blob

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// direct is a transport that calls a handler.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	return w.Result(), nil
}

func fetchDirectly(t *testing.T, to, from *Store, b []byte) (*Held, error) {
	client := &http.Client{Transport: direct{from}}
	return to.fetchFrom(t.Context(), client, "http://sender"+Path+sum(b), sum(b), int64(len(b)), nil)
}

// mustFetchIntact fetches b, and compares the contents. The blob stays held.
func mustFetchIntact(t *testing.T, to, from *Store, b []byte) *Held {
	t.Helper()
	h, err := fetchDirectly(t, to, from, b)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })

	if got, err := io.ReadAll(h); err != nil || !bytes.Equal(got, b) {
		t.Fatalf("Fetch gave %d wrong bytes, %v", len(got), err)
	}
	return h
}

// damages are the ways in which the file of a blob goes bad.
var damages = map[string]func(t *testing.T, s *Store, hash string){
	"written to": func(t *testing.T, s *Store, hash string) { overwrite(t, s, hash, time.Second) },
	"decayed": func(t *testing.T, s *Store, hash string) {
		overwrite(t, s, hash, 0)
		e := s.lookup(hash)
		e.compared.file, _ = os.Stat(e.path) // decay changes no time
		time.Sleep(trustTime)
	},
	"cut short": func(t *testing.T, s *Store, hash string) {
		if err := os.Truncate(s.lookup(hash).path, 10); err != nil {
			t.Fatal(err)
		}
	},
}

func eachDamage(t *testing.T, test func(t *testing.T, damage func(*Store, string))) {
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, func(s *Store, hash string) { damage(t, s, hash) })
			})
		})
	}
}

func TestFetchDownloadsADamagedBlobAgain(t *testing.T) {
	for _, b := range [][]byte{noise(1000), noise(spanBytes + 1)} { // the larger one is never hashed
		eachDamage(t, func(t *testing.T, damage func(*Store, string)) {
			from := mustOpen(t, t.TempDir())
			to := mustOpen(t, t.TempDir())
			mustPut(t, from, b)
			first := mustFetchIntact(t, to, from, b)

			time.Sleep(trustTime)
			mustFetchIntact(t, to, from, b).Close()
			if n := to.Stats().Fetched; n != 1 {
				t.Errorf("%d downloads of an intact blob, want 1", n)
			}

			damage(to, sum(b))
			mustFetchIntact(t, to, from, b)
			first.Close()
			if held := to.Stats().Held; held != 1 {
				t.Errorf("%d blobs are held after the damaged one was closed, want 1", held)
			}
		})
	}
}

func TestFetchFromItselfReportsDamage(t *testing.T) {
	eachDamage(t, func(t *testing.T, damage func(*Store, string)) {
		s := mustOpen(t, t.TempDir())
		b := noise(1000)
		damage(s, mustPut(t, s, b))

		if _, err := fetchDirectly(t, s, s, b); !errors.Is(err, ErrDamaged) {
			t.Errorf("Fetch = %v, want ErrDamaged", err)
		}
	})
}

func TestPutReplacesADamagedBlobAndKeepsItsHolds(t *testing.T) {
	eachDamage(t, func(t *testing.T, damage func(*Store, string)) {
		s := mustOpen(t, t.TempDir())
		b := noise(1000)
		if err := s.Hold(mustPut(t, s, b)); err != nil {
			t.Fatal(err)
		}
		damage(s, sum(b))

		mustPut(t, s, b)
		mustHave(t, s, b)
		if held := s.Stats().Held; held != 1 {
			t.Errorf("%d blobs are held, want 1", held)
		}
	})
}

func hasSameTime(t *testing.T, e *entry) bool {
	now, err := os.Stat(e.path)
	if err != nil {
		t.Fatal(err)
	}
	return changeTime(now).Equal(changeTime(e.compared.file))
}

func TestWriteThatRestoresTheTimeIsNoticed(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	hash := mustPut(t, s, noise(1000))
	e := s.lookup(hash)
	overwrite(t, s, hash, 0)

	// The clock of files has coarse steps.
	for hasSameTime(t, e) && runtime.GOOS == "linux" {
		if err := os.Chmod(e.path, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if runtime.GOOS != "linux" {
		e.compared.at = time.Time{} // other systems notice the write after trustTime
	}

	if _, _, err := s.Get(hash); !errors.Is(err, ErrDamaged) {
		t.Errorf("Get = %v, want ErrDamaged", err)
	}
}

func TestOutputThatWaitedThroughARestartIsChecked(t *testing.T) {
	eachDamage(t, func(t *testing.T, damage func(*Store, string)) {
		dir := t.TempDir()
		before := mustOpen(t, dir)
		name, size, err := before.StageBytes(noise(1000))
		if err := errors.Join(err, before.Sync(name), before.Close()); err != nil {
			t.Fatal(err)
		}

		worker := mustOpen(t, dir)
		if err := worker.Hold(name); err != nil {
			t.Fatal(err)
		}
		master := mustOpen(t, t.TempDir())
		receive := func() error {
			_, err := master.receive(t.Context(), &http.Client{Transport: direct{worker}}, "http://worker"+Path+name, size)
			return err
		}
		if err := receive(); err != nil {
			t.Fatalf("Receive of the intact file = %v", err)
		}

		damage(worker, name)
		if err := receive(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("Receive = %v, want ErrCorrupt", err)
		}
		if _, _, err := worker.Get(name); !errors.Is(err, ErrDamaged) {
			t.Errorf("Get = %v, want ErrDamaged", err)
		}
		if n := files(t, worker); n != 0 {
			t.Errorf("%d files are left, want 0", n)
		}
	})
}
