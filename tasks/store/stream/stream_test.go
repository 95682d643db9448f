package stream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func newStore(t *testing.T) *Store {
	t.Helper()
	s, err := Open(filepath.Join(t.TempDir(), "streams"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func TestReadersFollowTheWriter(t *testing.T) {
	s := newStore(t)
	synctest.Test(t, func(t *testing.T) {
		s.Hold("a")
		in, out := io.Pipe()
		written := make(chan error, 1)
		go func() { written <- s.Write(t.Context(), "a", in) }()
		r, err := s.Open(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		out.Write([]byte("one"))
		b := make([]byte, 10)
		if n, err := r.Read(b); string(b[:n]) != "one" || err != nil {
			t.Errorf("Read = %q, %v", b[:n], err)
		}
		out.Write([]byte("two"))
		out.Close()
		if err := <-written; err != nil {
			t.Error(err)
		}
		if rest, err := io.ReadAll(r); string(rest) != "two" || err != nil {
			t.Errorf("after that it reads %q, %v", rest, err)
		}
		again, err := s.Open(t.Context(), "a") // like a second attempt
		if err != nil {
			t.Fatal(err)
		}
		if all, err := io.ReadAll(again); string(all) != "onetwo" || err != nil {
			t.Errorf("a second reader gets %q, %v", all, err)
		}
		s.Release("a")
		if s.Has("a") {
			t.Error("the stream still exists after its last task")
		}
	})
}

func TestReadersOfABrokenStreamGetErrBroken(t *testing.T) {
	s := newStore(t)
	synctest.Test(t, func(t *testing.T) {
		s.Hold("a")
		s.Write(t.Context(), "a", io.MultiReader(strings.NewReader("half"), brokenReader{}))
		r, _ := s.Open(t.Context(), "a")
		if b, err := io.ReadAll(r); string(b) != "half" || !errors.Is(err, ErrBroken) {
			t.Errorf("a reader gets %q, %v, want ErrBroken after half", b, err)
		}
		s.Hold("b") // its writer never begins
		r, _ = s.Open(t.Context(), "b")
		if b, err := io.ReadAll(r); len(b) > 0 || !errors.Is(err, ErrBroken) {
			t.Errorf("a reader gets %q, %v, want ErrBroken", b, err)
		}
		s.Release("a")
		s.Release("b")
		if _, err := s.Open(t.Context(), "a"); !errors.Is(err, ErrBroken) {
			t.Errorf("Open of a dropped stream = %v, want ErrBroken", err)
		}
	})
}

func TestReaderGivesUpWhenTheFileCannotBeCreated(t *testing.T) {
	s := newStore(t)
	synctest.Test(t, func(t *testing.T) {
		s.Hold("a")
		if err := os.WriteFile(s.dir, nil, 0o600); err != nil { // in place of the directory
			t.Fatal(err)
		}
		if err := s.Write(t.Context(), "a", strings.NewReader("x")); err == nil {
			t.Error("Write without a directory succeeded")
		}
		r, _ := s.Open(t.Context(), "a")
		if _, err := io.ReadAll(r); !errors.Is(err, ErrBroken) {
			t.Errorf("a reader gets %v, want ErrBroken", err)
		}
		s.Release("a")
	})
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// Otherwise a program that does not read its input could fill the disk.
func TestWriterBlocksFarAheadOfReaders(t *testing.T) {
	s := newStore(t)
	synctest.Test(t, func(t *testing.T) {
		s.Hold("a")
		sent := &counter{}
		written := make(chan error, 1)
		go func() { written <- s.Write(t.Context(), "a", sent) }()
		synctest.Wait()
		if sent.n < maxAhead || sent.n > maxAhead+4*bufBytes {
			t.Errorf("%d bytes were written without a reader, want about %d", sent.n, maxAhead)
		}
		r, _ := s.Open(t.Context(), "a")
		if _, err := io.CopyN(io.Discard, r, 1<<20); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if sent.n < maxAhead+1<<20 {
			t.Errorf("%d bytes were written when 1 MiB had been read, want more", sent.n)
		}
		s.Release("a")
		if err := <-written; err != nil {
			t.Errorf("Write after the end of the task = %v, want nil", err)
		}
	})
}

type counter struct{ n int }

func (c *counter) Read(p []byte) (int, error) {
	c.n += len(p)
	return len(p), nil
}

func TestStreamWithoutATaskExpires(t *testing.T) {
	s := newStore(t)
	synctest.Test(t, func(t *testing.T) {
		if err := s.Write(t.Context(), "a", bytes.NewReader([]byte("x"))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(startTimeout + time.Second)
		if s.Has("a") {
			t.Error("the stream still exists")
		}
		ctx, cancel := context.WithCancel(t.Context())
		s.Hold("b")
		r, _ := s.Open(ctx, "b")
		cancel()
		if _, err := r.Read(make([]byte, 1)); !errors.Is(err, context.Canceled) {
			t.Errorf("Read after its context ended = %v, want context.Canceled", err)
		}
		s.Release("b")
	})
}
