package journal

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The first release wrote the journals in testdata/format1:
//
//   - one has someCalls(140) in one segment.
//   - many has someCalls(300) in several segments.
//   - compacted has someCalls(60) five times. The first of its segments were removed.
//   - values has someCalls(60) and a value file.

// stored returns a copy of a journal of format 1.
func stored(t testing.TB, name string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/format1/"+name)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// statesOf returns the records that a journal had after each call.
func statesOf(calls [][]Record) []model {
	states := []model{{}}
	for _, rs := range calls {
		s := maps.Clone(states[len(states)-1])
		s.apply(rs...)
		states = append(states, s)
	}
	return states
}

func segments(t testing.TB, dir string) []string {
	t.Helper()
	paths, err := segmentFiles1(dir)
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

func TestJournalOfTheFirstReleaseOpens(t *testing.T) {
	for name, calls := range map[string][][]Record{
		"one":       someCalls(140),
		"many":      someCalls(300),
		"compacted": slices.Repeat(someCalls(60), 5),
		"values":    append(someCalls(60), []Record{put(3, 1, ""), put(3, 2, strings.Repeat("large", 200))}),
	} {
		t.Run(name, func(t *testing.T) {
			dir, states := stored(t, name), statesOf(calls)
			want := states[len(states)-1]
			before := tree(t, dir)
			if r, err := Check(dir); err != nil || r.Records != len(want) || r.Node != testNode || r.Segments != len(segments(t, dir)) {
				t.Errorf("Check = %+v, %v; want %d records", r, err, len(want))
			}
			if err := View(dir, func(r Reader) error {
				got, err := everything(r)
				if d := want.diff(got); d != "" {
					t.Errorf("View: it %s", d)
				}
				return err
			}); err != nil || !maps.Equal(tree(t, dir), before) {
				t.Errorf("View = %v; want no error, and the files as they were", err)
			}
			j := mustOpen(t, smallConfig(dir))
			wantContents(t, j, want)
			mustTry(t, j, put(3, 5000, "goes on"))
			mustClose(t, j)
			want.apply(put(3, 5000, "goes on"))
			wantContents(t, mustOpen(t, smallConfig(dir)), want)
			if old := segments(t, dir); len(old) > 0 {
				t.Errorf("%v are still there", old)
			}
		})
	}
}

// The first release looks at the segment with the highest number.
func TestFirstReleaseRejectsConvertedJournal(t *testing.T) {
	dir := stored(t, "one")
	mustClose(t, mustOpen(t, smallConfig(dir)))
	l := &log1{dir: dir}
	if _, err := l.header(filepath.Join(dir, newerSegment)); !errors.Is(err, ErrVersion) || len(l.damage) > 0 {
		t.Errorf("the header reads as %v, %q; want ErrVersion", err, l.damage)
	}
}

// TestInterruptedMigrationLosesNothing opens the directory as it is between any two steps.
func TestInterruptedMigrationLosesNothing(t *testing.T) {
	states := statesOf(someCalls(300))
	want := states[len(states)-1]
	dir := stored(t, "many")
	cfg := smallConfig(dir)
	check := func(what string) {
		t.Helper()
		c := t.TempDir()
		if err := os.CopyFS(c, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			j, err := Open(smallConfig(c))
			if err != nil {
				t.Fatalf("%s: Open: %v", what, err)
			}
			wantContents(t, j, want)
			mustClose(t, j)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, dbFile+tmpSuffix), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	check("the database is half written")
	if err := migrate(&cfg); err != nil {
		t.Fatal(err)
	}
	check("the database is there")
	if err := writeFile(filepath.Join(dir, newerSegment), newerHeader()); err != nil {
		t.Fatal(err)
	}
	check("and counts")
	for _, path := range segments(t, dir) {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		check(path + " is gone")
	}
}

// openState reads a journal of format 1, and returns after how many calls it had these records.
func openState(t testing.TB, dir string, states []model, format string, a ...any) (int, error) {
	t.Helper()
	what := fmt.Sprintf(format, a...)
	got, err := model{}, error(nil)
	err = View(dir, func(r Reader) (err error) {
		got, err = everything(r)
		return err
	})
	if err != nil {
		if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), dir) {
			t.Fatalf("%s: %v, want ErrDamaged with the path of a file", what, err)
		}
		return 0, err
	}
	for n, state := range slices.Backward(states) {
		if len(state) == len(got) && state.diff(got) == "" {
			return n, nil
		}
	}
	t.Fatalf("%s: the journal never had these records; compared with the last state it %s", what, states[len(states)-1].diff(got))
	return 0, nil
}

func TestTruncatedLogOpensInAnEarlierState(t *testing.T) {
	t.Parallel()
	dir, states := stored(t, "one"), statesOf(someCalls(140))
	path := segments(t, dir)[0]
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before := 0
	for n := header1; n < len(b); n += 1 + n*7%(97*stride) {
		if err := os.WriteFile(path, b[:n], 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := openState(t, dir, states, "cut at %d", n)
		if err != nil || got < before {
			t.Fatalf("cut at %d: state %d, %v; want at least %d", n, got, err, before)
		}
		before = got
	}
	if before < 130 {
		t.Errorf("the last state is %d, want more", before)
	}
}

func TestFlippedBitInALogIsDamage(t *testing.T) {
	t.Parallel()
	dir, states := stored(t, "one"), statesOf(someCalls(140))
	path := segments(t, dir)[0]
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for bit := 0; bit < 8*len(b); bit += 331*stride + bit%7 {
		c := slices.Clone(b)
		c[bit/8] ^= 1 << (bit % 8)
		if err := os.WriteFile(path, c, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := openState(t, dir, states, "bit %d of byte %d flipped", bit%8, bit/8); err == nil {
			t.Fatalf("bit %d of byte %d of %d flipped: it opens in state %d, want ErrDamaged", bit%8, bit/8, len(b), got)
		}
	}
}

func TestMissingOrMisplacedSegmentsAreDamage(t *testing.T) {
	t.Parallel()
	states := statesOf(someCalls(300))
	read := func(path string) []byte {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	paths := segments(t, stored(t, "many"))
	for i := range paths {
		for what, change := range map[string]func(all []string) (name string, b []byte){
			"removed":               func(all []string) (string, []byte) { return all[i], nil },
			"emptied":               func(all []string) (string, []byte) { return all[i], []byte{} },
			"cut":                   func(all []string) (string, []byte) { return all[i], read(all[i])[:1000] },
			"copied over the next":  func(all []string) (string, []byte) { return all[(i+1)%len(all)], read(all[i]) },
			"copied behind the end": func(all []string) (string, []byte) { return filepath.Dir(all[0]) + "/00000006.log", read(all[i]) },
		} {
			dir := stored(t, "many")
			name, b := change(segments(t, dir))
			os.Remove(name)
			if b != nil {
				if err := os.WriteFile(name, b, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			got, err := openState(t, dir, states, "segment %d %s", i+1, what)
			if last := i == len(paths)-1 && what == "cut"; (err == nil) != last {
				t.Errorf("segment %d %s: state %d, %v; want ErrDamaged, except at the end of the last segment", i+1, what, got, err)
			}
		}
	}
}

func TestSalvageOfALogLosesOnlyTheDamagedRecord(t *testing.T) {
	dir, states := stored(t, "many"), statesOf(someCalls(300))
	all := states[len(states)-1]
	path := segments(t, dir)[1]
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[strings.Index(string(b), "value 9")+3] ^= 1
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	r, got := salvaged(t, dir)
	lost := 0
	for k, v := range all {
		if got[k] != v {
			lost++
		}
	}
	if lost > 1 || len(r.Gaps) != 1 {
		t.Errorf("%d records are lost in gaps %v, want one", lost, r.Gaps)
	}
}
