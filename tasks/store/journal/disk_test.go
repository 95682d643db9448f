package journal

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"go.etcd.io/bbolt"

	"github.com/scagent/scagent/test/harness/suite"
)

// faults injects errors between bbolt and its file. It uses a hook that bbolt has for its own tests.
type faults struct {
	mu    sync.Mutex
	file  *os.File
	write func(b []byte, off int64) error // called before each write
	half  bool                            // a failed write of page 0 or 1 may have written it
	sync  bool                            // all syncs fail
	pipe  *os.File                        // cannot be synced
}

// field returns a private field of a bbolt.DB.
func field[T any](db *bbolt.DB, names ...string) *T {
	v := reflect.ValueOf(db).Elem()
	for _, name := range names {
		v = v.FieldByName(name)
	}
	return (*T)(unsafe.Pointer(v.UnsafeAddr()))
}

// attach puts faults below an open journal, which must have no pending records.
func attach(t testing.TB, j *Journal) *faults {
	t.Helper()
	f := &faults{file: *field[*os.File](j.db, "file"), write: func([]byte, int64) error { return nil }}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	f.pipe = w
	*field[func([]byte, int64) (int, error)](j.db, "ops", "writeAt") = func(b []byte, off int64) (int, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if err := f.write(b, off); err != nil {
			n := 0
			if off >= 2*int64(os.Getpagesize()) || f.half {
				n, _ = f.file.WriteAt(b[:len(b)/2], off)
			}
			return n, &os.PathError{Op: "write", Path: f.file.Name(), Err: err}
		}
		*field[*os.File](j.db, "file") = f.file
		if f.sync {
			*field[*os.File](j.db, "file") = f.pipe
		}
		return f.file.WriteAt(b, off)
	}
	t.Cleanup(func() { *field[*os.File](j.db, "file") = f.file })
	return f
}

// set changes the errors of writes, and whether syncs fail.
func (f *faults) set(write error, sync bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.write, f.sync = func([]byte, int64) error { return write }, sync
}

// outcome is the error that done got.
type outcome struct {
	called bool
	err    error
}

// recordOutcome returns a done, and an outcome that done sets.
func recordOutcome() (func(error), *outcome) {
	o := &outcome{}
	return func(err error) { *o = outcome{true, err} }, o
}

func TestWriteWaitsForSpaceAndTryFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := smallConfig(t.TempDir())
		j := mustOpen(t, cfg)
		defer j.Close()
		mustTry(t, j, put(1, 1, "old"))
		disk := attach(t, j)
		disk.set(syscall.ENOSPC, false)
		done1, write1 := recordOutcome()
		done2, write2 := recordOutcome()
		j.Write(done1, put(1, 1, "new"), put(2, 1, "too"))
		synctest.Wait()
		if err := j.Err(); !errors.Is(err, ErrFull) || !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free some space on the disk that contains "+cfg.Dir) {
			t.Errorf("Err = %v, want ErrFull, the reason and what to do", err)
		}
		j.Write(done2, put(1, 1, "newest"))
		if err := try(j, put(1, 2, "v")); !errors.Is(err, ErrFull) {
			t.Errorf("Try on a full disk = %v, want ErrFull", err)
		}
		time.Sleep(10*retryInterval + retryInterval/2)
		synctest.Wait()
		if write1.called || write2.called {
			t.Error("done of a Write was called while the disk was full")
		}
		wantContents(t, j, model{keyOf(1, id(1)): "old"})
		disk.set(nil, false)
		time.Sleep(retryInterval)
		synctest.Wait()
		if *write1 != (outcome{true, nil}) || *write2 != (outcome{true, nil}) {
			t.Errorf("done of the Writes got %v and %v when there was space, want nil", *write1, *write2)
		}
		if err := j.Err(); err != nil {
			t.Errorf("Err when there is space = %v, want nil", err)
		}
		mustTry(t, j, put(1, 3, "v"))
		wantContents(t, j, model{keyOf(1, id(1)): "newest", keyOf(2, id(1)): "too", keyOf(1, id(3)): "v"})
	})
}

func TestCloseFailsWritesThatFoundNoSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := mustOpen(t, smallConfig(t.TempDir()))
		attach(t, j).set(syscall.EDQUOT, false)
		done, write := recordOutcome()
		j.Write(done, put(1, 1, "v"))
		synctest.Wait()
		if err := j.Close(); !errors.Is(err, ErrClosed) || !errors.Is(err, ErrFull) {
			t.Errorf("Close = %v, want ErrClosed and ErrFull", err)
		}
		if !errors.Is(write.err, ErrClosed) || !errors.Is(write.err, ErrFull) {
			t.Errorf("done of the Write got %v, want ErrClosed and ErrFull", write.err)
		}
	})
}

// A second sync would succeed, but proves nothing.
func TestFailedSyncIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text strings.Builder
		cfg := logTo(smallConfig(t.TempDir()), &text)
		j := mustOpen(t, cfg)
		mustTry(t, j, put(1, 1, "v"))
		disk := attach(t, j)
		disk.set(nil, true)
		done, write := recordOutcome()
		j.Write(done, put(1, 1, "lost"))
		synctest.Wait()
		disk.set(nil, false)
		time.Sleep(time.Hour)
		if !errors.Is(write.err, ErrFailed) || errors.Is(write.err, ErrFull) {
			t.Errorf("done of the Write got %v, want ErrFailed", write.err)
		}
		if err := try(j, put(1, 2, "v")); !errors.Is(err, ErrFailed) || !strings.Contains(err.Error(), "restart the agent") {
			t.Errorf("Try after that = %v, want ErrFailed and what to do", err)
		}
		wantContents(t, j, model{keyOf(1, id(1)): "v"})
		if err := j.Close(); !errors.Is(err, ErrFailed) {
			t.Errorf("Close = %v, want ErrFailed", err)
		}
		if n := strings.Count(text.String(), "\n"); n != 1 || !strings.HasPrefix(text.String(), "[ERR] journal: ") {
			t.Errorf("logged %q, want one line of level ERR", text.String())
		}
	})
}

// bbolt shows a transaction to readers when it has written page 0 or 1, and only then syncs that page.
func TestReaderWaitsForSyncOfWhatItSees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := mustOpen(t, smallConfig(t.TempDir()))
		defer j.Close()
		mustTry(t, j, put(1, 1, "old"))
		disk := attach(t, j)
		written, synced := make(chan struct{}), make(chan struct{})
		disk.write = func(b []byte, off int64) error {
			if off >= 2*int64(os.Getpagesize()) {
				written <- struct{}{}
				<-synced
				return nil
			}
			_, err := disk.file.WriteAt(b, off)
			pages := field[sync.Mutex](j.db, "metalock") // bbolt holds it for the write, but not for the sync
			pages.Unlock()
			defer pages.Lock()
			close(written)
			<-synced
			return err
		}
		read := func() <-chan string {
			value := make(chan string, 1)
			go func() { b, err := j.Get(1, id(1)); value <- fmt.Sprintf("%s %v", b, err) }()
			synctest.Wait()
			return value
		}
		j.Write(func(error) {}, put(1, 1, "new"))
		for range written {
			if got := <-read(); got != "old <nil>" {
				t.Errorf("Get before the last write = %s, want the old value at once", got)
			}
			synced <- struct{}{}
		}
		value := read()
		if len(value) > 0 {
			t.Error("Get returned a record that is not synced")
		}
		close(synced)
		if got := <-value; got != "new <nil>" {
			t.Errorf("Get after the sync = %s, want the new value", got)
		}
	})
}

// A write to page 0 or 1 can fail although the data is on disk.
func TestFailedWriteThatReachedTheDiskIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := smallConfig(t.TempDir())
		j := mustOpen(t, cfg)
		disk := attach(t, j)
		disk.half = true
		disk.write = func(_ []byte, off int64) error {
			if off < 2*int64(os.Getpagesize()) {
				return syscall.ENOSPC
			}
			return nil
		}
		if err := try(j, put(1, 1, "v")); !errors.Is(err, ErrFailed) {
			t.Errorf("Try = %v, want ErrFailed: the record may be on disk", err)
		}
		if err := j.Close(); !errors.Is(err, ErrFailed) {
			t.Errorf("Close = %v, want ErrFailed", err)
		}
		mustClose(t, mustOpen(t, cfg))
	})
}

// TestDiskFailsAtEachWrite makes each write to the database fail in turn. Afterwards the journal must
// have the acknowledged records, and none of the rejected ones. If the disk was full, the journal
// must recover by itself.
func TestDiskFailsAtEachWrite(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(3, 4))
	var calls [][]Record
	for range 60 {
		calls = append(calls, randomCall(r, 20))
	}
	for _, c := range []struct {
		name  string
		err   error
		times int
	}{
		{"full once", syscall.ENOSPC, 1},
		{"full for a while", syscall.EDQUOT, 25},
		{"file too large", syscall.EFBIG, 3},
		{"error", syscall.EIO, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			for n := 1; failAt(t, calls, n, c.times, c.err) && !t.Failed(); n += suite.Size(20, 3) * stride {
			}
		})
	}
}

// failAt makes calls while the writes from n up to n+times fail. It returns false if there are fewer
// writes.
func failAt(t *testing.T, calls [][]Record, n, times int, fault error) (reached bool) {
	synctest.Test(t, func(t *testing.T) {
		cfg := smallConfig(t.TempDir())
		j := mustOpen(t, cfg)
		defer j.Close()
		disk, count := attach(t, j), 0
		disk.write = func([]byte, int64) error {
			if count++; count >= n && count < n+times {
				reached = true
				return fault
			}
			return nil
		}
		outcomes := make([]*outcome, len(calls))
		for i, rs := range calls {
			write, done := j.Try, (func(error))(nil)
			if i%3 == 0 {
				write = j.Write
			}
			done, outcomes[i] = recordOutcome()
			write(done, rs...)
			if i%4 != 0 {
				synctest.Wait()
			}
		}
		time.Sleep(time.Minute) // of the bubble
		synctest.Wait()
		at := fmt.Sprintf("write %d fails with %v", n, fault)
		failed := j.Err()
		if fault != syscall.EIO && failed != nil {
			t.Errorf("%s: Err a minute later = %v, want nil", at, failed)
		}
		want := model{}
		for i, rs := range calls {
			switch o := outcomes[i]; {
			case !o.called:
				t.Errorf("%s: done of call %d was not called", at, i)
			case o.err == nil:
				want.apply(rs...)
			case !errors.Is(o.err, ErrFull) && !errors.Is(o.err, ErrFailed):
				t.Errorf("%s: done of call %d got %v", at, i, o.err)
			case i%3 == 0 && failed == nil:
				t.Errorf("%s: done of Write %d got %v, want nil in the end", at, i, o.err)
			}
		}
		wantContents(t, j, want)
		if err := j.Close(); (err != nil) != (failed != nil) {
			t.Errorf("%s: Close = %v after Err = %v", at, err, failed)
		}
		j = mustOpen(t, cfg)
		wantContents(t, j, want)
		mustClose(t, j)
	})
	return reached
}

// image is a file with writes that may not be on disk yet.
type image struct {
	synced []byte
	later  []piece
	meta   bool // the last write was to page 0 or 1
}

type piece struct {
	off int64
	b   []byte
}

// add adds a write. bbolt syncs before and after it writes page 0 or 1.
func (m *image) add(b []byte, off int64) {
	page := int64(os.Getpagesize())
	if meta := off < 2*page; meta || m.meta {
		m.synced = m.afterCrash(func() bool { return true })
		m.later = nil
		m.meta = meta
	}
	m.later = append(m.later, piece{off, append([]byte(nil), b...)})
}

// afterCrash returns the file after a crash. isWritten decides for each sector of the pending writes
// whether it reached the disk.
func (m *image) afterCrash(isWritten func() bool) []byte {
	b := append([]byte(nil), m.synced...)
	for _, p := range m.later {
		if more := int(p.off) + len(p.b) - len(b); more > 0 {
			b = append(b, make([]byte, more)...)
		}
		for at := 0; at < len(p.b); at += 512 {
			if isWritten() {
				copy(b[int(p.off)+at:], p.b[at:min(at+512, len(p.b))])
			}
		}
	}
	return b
}

// TestCrashAtEachWrite opens the files that a crash before each write to the database would leave.
// They must have the acknowledged calls. They may also have some of the next ones, in their order,
// and each of them completely.
func TestCrashAtEachWrite(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(6, 7))
	states := []model{{}}
	var calls [][]Record
	for range 100 {
		rs := randomCall(r, 20)
		s := maps.Clone(states[len(states)-1])
		s.apply(rs...)
		calls, states = append(calls, rs), append(states, s)
	}
	cfg := smallConfig(t.TempDir())
	j := mustOpen(t, cfg)
	disk := attach(t, j)
	synced, err := os.ReadFile(filepath.Join(cfg.Dir, dbFile))
	if err != nil {
		t.Fatal(err)
	}
	m := &image{synced: synced}
	acked, asked, writes := 0, 0, 0
	crash := func(what string, isWritten func() bool) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(cfg.Dir)); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, dbFile), m.afterCrash(isWritten), 0o600); err != nil {
			t.Fatal(err)
		}
		what = fmt.Sprintf("write %d, %s, with %d calls acknowledged of %d", writes, what, acked, asked)
		j, err := Open(smallConfig(dir))
		if err != nil {
			t.Errorf("%s: Open: %v", what, err)
			return
		}
		defer j.Close()
		got, err := everything(j)
		if err != nil {
			t.Errorf("%s: read all: %v", what, err)
		}
		for n := acked; n <= asked; n++ {
			if states[n].diff(got) == "" {
				return
			}
		}
		t.Errorf("%s: the journal %s", what, states[acked].diff(got))
	}
	disk.write = func(b []byte, off int64) error {
		m.add(b, off)
		if writes++; writes%(2*stride) == 0 && !t.Failed() {
			crash("a crash that loses what was not synced", func() bool { return false })
			crash("a crash", func() bool { return r.IntN(2) == 0 })
			crash("the end of the process", func() bool { return true })
		}
		return nil
	}
	for i := 0; i < len(calls); {
		more := min(1+i%4, len(calls)-i) // a few calls at once make groups of several
		done := make(chan error, more)
		disk.mu.Lock() // blocks the writer at its next write, so that asked is right
		asked += more
		for _, rs := range calls[i : i+more] {
			j.Write(func(err error) {
				disk.mu.Lock()
				acked++
				disk.mu.Unlock()
				done <- err
			}, rs...)
		}
		disk.mu.Unlock()
		for range more {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		i += more
	}
	if writes < 100 {
		t.Errorf("%d writes, want more", writes)
	}
}
