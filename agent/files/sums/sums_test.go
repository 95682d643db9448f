package sums

import (
	"crypto/sha256"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/test/harness/suite"
)

// The change time of a file follows only the real clock.
func TestSumIsRememberedUntilAnyWrite(t *testing.T) {
	t.Chdir(suite.DirWithChangeTimes(t))
	write := func(text string) {
		if err := errors.Join(os.WriteFile("f", []byte(text), 0o644), os.Chtimes("f", time.Time{}, time.Unix(1e9, 0))); err != nil {
			t.Fatal(err)
		}
	}
	want := func(x *Index, sum digest.Sum) {
		t.Helper()
		if got, err := x.Of("f"); got != sum || err != nil {
			t.Fatalf("the sum is %x, %v; want %x", got, err, sum)
		}
	}

	x := Open("index")
	for _, text := range []string{"one", "two", "six"} { // within a tick
		write(text)
		want(x, sha256.Sum256([]byte(text)))
	}

	for clear(x.entries); len(x.entries) == 0; time.Sleep(changes.Tick) {
		want(x, sha256.Sum256([]byte("six")))
	}

	// A sum that no read would give shows that the file is not read.
	clear(x.entries["f"].Sum)
	x.Save()
	want(Open("index"), digest.Sum{})

	write("ten")
	want(Open("index"), sha256.Sum256([]byte("ten")))
}
