package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// someCalls returns n calls that put, change and delete records. No value has a zero byte.
func someCalls(n int) (calls [][]Record) {
	for i := range n {
		rs := []Record{put(1, i, fmt.Sprintf("value %d %s", i, strings.Repeat("x", i%50)))}
		switch i % 5 {
		case 1:
			rs = append(rs, put(2, i/10, fmt.Sprintf("changed by %d", i)))
		case 2:
			rs = append(rs, del(1, i/2))
		}
		calls = append(calls, rs)
	}
	return calls
}

// written creates a journal with calls, and returns what it must have.
func written(t testing.TB, calls [][]Record) (dir string, m model) {
	t.Helper()
	dir, m = t.TempDir(), model{}
	j := mustOpen(t, smallConfig(dir))
	for _, rs := range calls {
		j.Write(func(error) {}, rs...)
		m.apply(rs...)
	}
	mustClose(t, j)
	return dir, m
}

// intact reads a database without bbolt. It returns an error if the database is damaged.
func intact(dir string) (model, error) {
	m := model{}
	c, err := readContents(dir, true, func(k, b []byte) error {
		r, err := parseRecord(k, b)
		if err != nil {
			return err
		}
		v := r.contents
		if r.form == formFile {
			h, _ := r.file()
			v, _ = readValue(dir, h)
		}
		m[key(k)] = string(v)
		return nil
	})
	if err == nil {
		err = c.err()
	}
	return m, err
}

// tryDamage replaces the database by b and reads it. The database must have all records, or reading
// must fail with the name of the damaged file.
func tryDamage(t testing.TB, dir string, want model, b []byte, format string, a ...any) (damaged bool) {
	t.Helper()
	path := filepath.Join(dir, dbFile)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := intact(dir)
	switch {
	case errors.Is(err, ErrDamaged) && strings.Contains(err.Error(), path), errors.Is(err, ErrVersion):
		return true
	case err != nil:
		t.Fatalf("%s: %v; want ErrDamaged with the path of the file", fmt.Sprintf(format, a...), err)
	case want.diff(got) != "":
		t.Fatalf("%s: it opens, and %s", fmt.Sprintf(format, a...), want.diff(got))
	}
	return false
}

func TestDamagedDatabaseIsRejectedOrComplete(t *testing.T) {
	t.Parallel()
	dir, want := written(t, append(someCalls(150), []Record{put(1, 1000, strings.Repeat("large", 200))}))
	b, err := os.ReadFile(filepath.Join(dir, dbFile))
	if err != nil {
		t.Fatal(err)
	}
	page := os.Getpagesize()
	t.Run("cut", func(t *testing.T) {
		rejected := 0
		for n := 0; n < len(b); n += 211 * stride {
			if tryDamage(t, dir, want, b[:n], "cut at %d", n) {
				rejected++
			}
		}
		if rejected == 0 {
			t.Error("it was never rejected")
		}
	})
	t.Run("bit flipped", func(t *testing.T) {
		rejected := 0
		for bit := 0; bit < 8*len(b); bit += suite.Size(397, 23)*stride + bit%5 {
			b[bit/8] ^= 1 << (bit % 8)
			if tryDamage(t, dir, want, b, "bit %d of byte %d flipped", bit%8, bit/8) {
				rejected++
			}
			b[bit/8] ^= 1 << (bit % 8)
		}
		if rejected < 50/stride {
			t.Errorf("it was rejected %d times, want more", rejected)
		}
	})
	t.Run("sector zeroed", func(t *testing.T) {
		for at := 0; at < len(b); at += 512 {
			c := slices.Clone(b)
			clear(c[at : at+512])
			tryDamage(t, dir, want, c, "sector at %d zeroed", at)
		}
	})
	t.Run("page exchanged", func(t *testing.T) {
		pages := len(b) / page
		for from := range pages {
			for to := range pages {
				c := slices.Clone(b)
				copy(c[to*page:(to+1)*page], b[from*page:])
				tryDamage(t, dir, want, c, "page %d copied to %d", from, to)
				copy(c[to*page:], b[to*page:(to+1)*page])
			}
		}
	})
}

// A reader that follows such a page never ends.
func TestPageThatNamesItselfIsDamage(t *testing.T) {
	dir, want := written(t, someCalls(300))
	b, err := os.ReadFile(filepath.Join(dir, dbFile))
	if err != nil {
		t.Fatal(err)
	}
	rejected := false
	for at := 2 * os.Getpagesize(); at < len(b); at += os.Getpagesize() {
		if native.Uint16(b[at+8:]) == branchPage {
			c := slices.Clone(b)
			copy(c[at+pageHeader+8:], b[at:at+8])
			rejected = tryDamage(t, dir, want, c, "the page at %d names itself", at) || rejected
		}
	}
	if !rejected {
		t.Error("it was never rejected")
	}
}

// A lost write leaves the old version of a page, which is intact in itself.
func TestOutdatedPageIsDamage(t *testing.T) {
	t.Parallel()
	dir, _ := written(t, someCalls(300))
	path := filepath.Join(dir, dbFile)
	var before [][]byte
	j := mustOpen(t, smallConfig(dir))
	for n := range 30 {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		before = append(before, b)
		mustTry(t, j, put(1, 290, fmt.Sprint("new ", n)))
	}
	mustClose(t, j)
	now := before[len(before)-1]
	if err := os.WriteFile(path, now, 0o600); err != nil {
		t.Fatal(err)
	}
	want, err := intact(dir)
	if err != nil {
		t.Fatal(err)
	}
	page, rejected := os.Getpagesize(), 0
	for _, old := range before[:len(before)-1] {
		for at := 2 * page; at < len(old); at += page {
			c := slices.Clone(now)
			copy(c[at:at+page], old[at:])
			if tryDamage(t, dir, want, c, "the page at %d is outdated", at) {
				rejected++
			}
		}
	}
	if rejected == 0 {
		t.Error("it was never rejected")
	}
}

func TestOpenRejectsDamagedDatabaseAndChangesNothing(t *testing.T) {
	dir, _ := written(t, someCalls(300))
	path := filepath.Join(dir, dbFile)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for name, damage := range map[string]func(b []byte) []byte{
		"empty":   func(b []byte) []byte { return nil },
		"cut":     func(b []byte) []byte { return b[:3*os.Getpagesize()] },
		"text":    func(b []byte) []byte { return []byte(strings.Repeat("no database\n", 5000)) },
		"zeroed":  func(b []byte) []byte { clear(b[2*os.Getpagesize():]); return b },
		"missing": func(b []byte) []byte { return []byte{} },
	} {
		t.Run(name, func(t *testing.T) {
			if err := os.WriteFile(path, damage(slices.Clone(whole)), 0o600); err != nil {
				t.Fatal(err)
			}
			if name == "missing" {
				os.Remove(path)
			}
			before := tree(t, dir)
			_, err := Open(smallConfig(dir))
			if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "scagent journal salvage") {
				t.Errorf("Open = %v, want ErrDamaged, the file and what to do", err)
			}
			if !maps.Equal(tree(t, dir), before) {
				t.Error("Open changed files")
			}
		})
	}
}

func TestDamagedValueFileIsDamage(t *testing.T) {
	dir, _ := written(t, [][]Record{{put(1, 99, strings.Repeat("large", 200))}})
	entries, err := os.ReadDir(filepath.Join(dir, valuesDir))
	if err != nil || len(entries) != 1 {
		t.Fatalf("%d files of values, %v; want 1", len(entries), err)
	}
	path := filepath.Join(dir, valuesDir, entries[0].Name())
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	flipped := slices.Clone(whole)
	flipped[17] ^= 4
	for what, b := range map[string][]byte{"missing": nil, "flipped": flipped, "cut": whole[1:]} {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		if b == nil {
			os.Remove(path)
		}
		if _, err := Check(dir); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: Check = %v, want ErrDamaged that names the file", what, err)
		}
		j, err := Open(smallConfig(dir))
		if err == nil { // the contents are looked at when they are read
			_, err = j.Get(1, id(99))
			j.Close()
		}
		if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: Open or Get = %v, want ErrDamaged that names the file", what, err)
		}
	}
}

func TestUnusedFilesAreRemoved(t *testing.T) {
	large := strings.Repeat("large", 200)
	dir, want := written(t, [][]Record{{put(1, 1, large), put(2, 1, large)}, {del(1, 1)}})
	if n := valueFiles(t, dir); n != 1 {
		t.Fatalf("%d files while one of two records is left, want 1", n)
	}
	for _, name := range []string{valuesDir + "/" + strings.Repeat("0", 64), dbFile + tmpSuffix, valuesDir + "/x" + tmpSuffix} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("left"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	j := mustOpen(t, smallConfig(dir))
	wantContents(t, j, want)
	if n := valueFiles(t, dir); n != 1 {
		t.Errorf("%d value files after Open, want 1", n)
	}
	if _, err := os.Stat(filepath.Join(dir, dbFile+tmpSuffix)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an incomplete file is there after Open: %v", err)
	}
	for _, rs := range [][]Record{{del(2, 1)}, {put(2, 2, large), del(2, 2)}} {
		mustTry(t, j, rs...)
		if n := valueFiles(t, dir); n != 0 {
			t.Errorf("%d value files when no record is left, want 0", n)
		}
	}
}

// tree returns the contents of all files below a directory.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		files[strings.TrimPrefix(path, dir)] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// salvaged checks and salvages a damaged journal, and returns the records that are left.
func salvaged(t *testing.T, dir string) (Report, model) {
	t.Helper()
	before := tree(t, dir)
	found, err := Check(dir)
	if !errors.Is(err, ErrDamaged) || len(found.Damage) == 0 {
		t.Fatalf("Check of a damaged journal = %+v, %v; want ErrDamaged, and why", found, err)
	}
	if !maps.Equal(tree(t, dir), before) {
		t.Fatal("Check changed files")
	}
	r, err := Salvage(dir)
	if err != nil {
		t.Fatalf("Salvage: %v", err)
	}
	if r.Records != found.Records {
		t.Errorf("Salvage kept %d records; Check said %d", r.Records, found.Records)
	}
	if kept := tree(t, r.Kept); !maps.Equal(kept, before) {
		t.Errorf("the damaged files that were kept are %v, want %v", slices.Sorted(maps.Keys(kept)), slices.Sorted(maps.Keys(before)))
	}
	cfg := smallConfig(dir)
	j := mustOpen(t, cfg)
	m, err := everything(j)
	if err != nil {
		t.Fatalf("read all after Salvage: %v", err)
	}
	mustTry(t, j, put(3, 5000, "goes on"))
	mustClose(t, j)
	again := mustOpen(t, cfg)
	if _, err := again.Get(3, id(5000)); err != nil {
		t.Errorf("Get of what was written after Salvage: %v", err)
	}
	mustClose(t, again)
	return r, m
}

func TestSalvageLosesOnlyDamagedRecords(t *testing.T) {
	var calls [][]Record
	for i := range 300 {
		calls = append(calls, []Record{put(1, i, fmt.Sprintf("value %d %s", i, strings.Repeat("x", 80)))})
	}
	calls = append(calls, []Record{put(2, 1, strings.Repeat("large", 200))})
	for name, c := range map[string]struct {
		lost   int
		damage func(dir string, b []byte)
	}{
		"a value": {1, func(_ string, b []byte) { b[strings.LastIndex(string(b), "value 140 ")+3] ^= 1 }},
		"a file of a value": {1, func(dir string, _ []byte) {
			if err := os.RemoveAll(filepath.Join(dir, valuesDir)); err != nil {
				t.Fatal(err)
			}
		}},
		"a page": {-1, func(_ string, b []byte) {
			at := strings.LastIndex(string(b), "value 140 ") / os.Getpagesize() * os.Getpagesize()
			clear(b[at : at+os.Getpagesize()])
		}},
		"the beginning": {1, func(_ string, b []byte) { clear(b[:os.Getpagesize()]) }},
	} {
		t.Run(name, func(t *testing.T) {
			dir, want := written(t, calls)
			j := mustOpen(t, smallConfig(dir))
			mustTry(t, j, put(2, 2, "the last write, which only one of the pages 0 and 1 names"))
			mustClose(t, j)
			want.apply(put(2, 2, "the last write, which only one of the pages 0 and 1 names"))
			path := filepath.Join(dir, dbFile)
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			c.damage(dir, b)
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			r, got := salvaged(t, dir)
			for k, v := range got {
				if want[k] != v {
					t.Errorf("record %x is %.20q, want %.20q", k, v, want[k])
				}
			}
			lost := len(want) - len(got)
			if c.lost >= 0 && lost > c.lost || lost > 100 {
				t.Errorf("%d records are lost, and the report is %+v; want %d", lost, r, c.lost)
			}
		})
	}
}

func TestSalvageReplacesAMissingDatabase(t *testing.T) {
	dir, _ := written(t, someCalls(10))
	if err := os.Remove(filepath.Join(dir, dbFile)); err != nil {
		t.Fatal(err)
	}
	if r, got := salvaged(t, dir); r.Node != testNode || len(got) > 0 {
		t.Errorf("Salvage = %+v with %d records, want none", r, len(got))
	}
}

func TestCheckAndSalvageDoNotChangeAnIntactJournal(t *testing.T) {
	dir, want := written(t, someCalls(30))
	before := tree(t, dir)
	for name, f := range map[string]func(string) (Report, error){"Check": Check, "Salvage": Salvage} {
		r, err := f(dir)
		if err != nil || r.Records != len(want) || r.Node != testNode || r.Damage != nil || r.Kept != "" {
			t.Errorf("%s of an intact journal = %+v, %v", name, r, err)
		}
	}
	if !maps.Equal(tree(t, dir), before) {
		t.Error("Check or Salvage of an intact journal changed files")
	}
	if _, err := Check(t.TempDir()); err == nil {
		t.Error("Check of an empty directory says nothing")
	}
}

func TestViewChangesNothing(t *testing.T) {
	dir, want := written(t, append(someCalls(30), []Record{put(2, 99, strings.Repeat("large", 200))}))
	before := tree(t, dir)
	err := View(dir, func(r Reader) error {
		got, err := everything(r)
		if d := want.diff(got); d != "" {
			t.Errorf("it %s", d)
		}
		return err
	})
	if err != nil || !maps.Equal(tree(t, dir), before) {
		t.Errorf("View = %v; want no error, and the files as they were", err)
	}
	if err := View(t.TempDir(), nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("View without a journal = %v", err)
	}
}

func TestNewerJournalIsRejected(t *testing.T) {
	dir, _ := written(t, someCalls(3))
	newer := slices.Clone((&head{node: testNode}).marshal())
	newer[4] = version + 1
	sealHead(newer)
	db, err := openDB(filepath.Join(dir, dbFile), false)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(aboutBucket).Put(headKey, newer) }); err != nil {
		t.Fatal(err)
	}
	db.Close()
	if _, err := Open(smallConfig(dir)); !errors.Is(err, ErrVersion) || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "use the scagent release that wrote it") {
		t.Errorf("Open of version %d = %v, want ErrVersion and what to do", version+1, err)
	}
}

// A record that only a newer version knows stays on disk, and the others can still be read.
func TestScanOmitsRecordsOfANewerForm(t *testing.T) {
	dir, want := written(t, someCalls(3))
	k := keyOf(1, id(77))
	_, err := build(dir, testNode, func(b *builder) error {
		for key, v := range want {
			if err := b.put(key, newRecord(key, formValue, []byte(v))); err != nil {
				return err
			}
		}
		return b.put(k, newRecord(k, 9, []byte("newer")))
	})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		j := mustOpen(t, smallConfig(dir))
		if _, err := j.Get(1, id(77)); !errors.Is(err, ErrVersion) {
			t.Errorf("Get of the record = %v, want ErrVersion", err)
		}
		n := 0
		if err := j.Scan(1, tasks.ID{}, func(tasks.ID, []byte) error { n++; return nil }); err != nil || n != j.Len(1)-1 {
			t.Errorf("Scan gives %d records of %d, %v; want all but one", n, j.Len(1), err)
		}
		mustClose(t, j)
	}
}
