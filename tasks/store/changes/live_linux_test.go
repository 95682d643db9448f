package changes

import (
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"testing"
)

func recordLive(t *testing.T, l *Live, root *os.Root) *Snapshot {
	s, err := l.Record(LiveDir{Root: root, Skips: func(string) bool { return false }})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestLiveEventsAgreeWithScans(t *testing.T) {
	d := newWatchedDir(t)
	l := NewLive()
	defer l.Close()

	watched := recordLive(t, l, d.Root)
	scanned := recordLive(t, &Live{}, d.Root)

	random := rand.New(rand.NewPCG(1, 2))
	anyName := func() (name string) {
		for range 1 + random.IntN(3) {
			name = path.Join(name, []string{"a", "d", "d.e"}[random.IntN(3)])
		}
		return name
	}

	// Many steps fail, and change nothing.
	steps := []func(){
		func() { d.write(anyName()) },
		func() { d.MkdirAll(anyName(), 0o755) },
		func() { d.RemoveAll(anyName()) },
		func() { d.Rename(anyName(), anyName()) },
		func() { d.Symlink("d", anyName()) },
	}

	for round := range 500 {
		for range 6 {
			steps[random.IntN(len(steps))]()
		}

		want, _ := scanned.Accept(d.Root)
		for _, compare := range []func(*os.Root) ([]Change, error){watched.Compare, watched.Accept} {
			if got, err := compare(d.Root); err != nil || !slices.Equal(got, want) {
				t.Fatalf("round %d: the events give %v, %v; a scan gives %v", round, got, err, want)
			}
		}
	}

	if watched.Scans() > 0 {
		t.Errorf("the watched directory was scanned %d times, want never", watched.Scans())
	}
}

func TestLiveSnapshotReadsOnlyFilesThatWereWritable(t *testing.T) {
	d := newWatchedDir(t)
	l := NewLive()
	defer l.Close()

	s := recordLive(t, l, d.Root)
	for name, flag := range map[string]int{"a": os.O_RDONLY, "b": os.O_RDWR} {
		s.records[name].sum++ // so a reading shows as a change

		f, err := d.OpenFile(name, flag, 0)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}

	if got, err := s.Compare(d.Root); !slices.Equal(got, []Change{{"b", Changed}}) {
		t.Errorf("Compare = %v, %v; want only b", got, err)
	}
}
