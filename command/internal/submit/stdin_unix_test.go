//go:build unix

package submit

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestSmallFileIsSentWithoutMovingItsOffset(t *testing.T) {
	for _, c := range []struct {
		size, offset     int64
		isSent, isUnsent bool
	}{
		{size: 3, isSent: true},
		{size: 3, offset: 1, isUnsent: true},
		{size: 3, offset: 3},
		{size: 0},
		{size: maxUnaskedInputBytes + 1, isUnsent: true},
	} {
		f, err := os.Create(filepath.Join(t.TempDir(), "input"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		f.Truncate(c.size)
		f.Seek(c.offset, io.SeekStart)

		contents, isUnsent := unaskedInput(f)
		var sent int64
		if contents != nil {
			sent, _ = io.Copy(io.Discard, contents)
		}

		offset, _ := f.Seek(0, io.SeekCurrent)
		if (sent > 0) != c.isSent || isUnsent != c.isUnsent || offset != c.offset {
			t.Errorf("%+v: %d bytes are sent, isUnsent is %v, and the offset is %d", c, sent, isUnsent, offset)
		}
	}
}

func TestPipeIsUnsentUntilItHasEnded(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()

	want := func(state string, unsent bool) {
		if contents, isUnsent := unaskedInput(r); contents != nil || isUnsent != unsent {
			t.Errorf("a pipe that is %s gives %v and %v", state, contents, isUnsent)
		}
	}

	want("open", true)
	w.WriteString("data")
	w.Close()
	want("closed with data", true)
	io.ReadAll(r)
	want("closed and empty", false)
}

func TestSocketCountsAsPipe(t *testing.T) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	r, w := os.NewFile(uintptr(ends[0]), "r"), os.NewFile(uintptr(ends[1]), "w")
	defer r.Close()
	defer w.Close()

	w.WriteString("data")
	unix.Shutdown(ends[1], unix.SHUT_WR)
	_, withData := unaskedInput(r)
	io.ReadAll(r)

	if _, atEnd := unaskedInput(r); !withData || atEnd {
		t.Errorf("isUnsent is %v with data, and %v at the end", withData, atEnd)
	}
}

func TestWriteOnlyFileIsNoInput(t *testing.T) {
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "log"), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	f.Truncate(3)

	if contents, isUnsent := unaskedInput(f); contents != nil || isUnsent {
		t.Errorf("it gives %v and %v", contents, isUnsent)
	}
}
