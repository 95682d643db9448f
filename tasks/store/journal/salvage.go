package journal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Report is the result of Check and Salvage.
type Report struct {
	Node     string
	Records  int   // intact records of all kinds
	Bytes    int64 // total size of the files that contain records, excluding value files
	Segments int   // the number of files that contain records
	Torn     int64 // bytes of an incomplete last write, which Open ignores

	Damage []string // descriptions of the damage, one line each; empty if there is none
	Gaps   []Gap    // missing or damaged records of a journal of format 1
	Kept   string   // directory where Salvage put copies of all files
}

// Gap is a range of sequence numbers. Each record of a journal of format 1 has a number. The
// records in a gap may have had any kind and ID, and may have been deletions.
type Gap struct{ First, Last uint64 }

// Check reads all of a journal that no process has open, and changes nothing. If the journal is
// damaged, Check returns ErrDamaged, and a Report of what is intact.
func Check(dir string) (Report, error) {
	r, err := check(dir)
	if err == nil && len(r.Damage) > 0 {
		err = damaged(r.Damage[0])
	}
	if err != nil {
		err = fmt.Errorf("check journal: %w", err)
	}
	return r, err
}

func check(dir string) (Report, error) {
	format, err := formatOf(dir)
	var missing damaged
	switch {
	case errors.As(err, &missing): // there is no database
		return Report{Node: ownerOf(dir), Damage: []string{string(missing)}}, nil
	case err != nil:
		return Report{}, err
	case format == 1:
		return copyOf(dir, func(string, *log1) error { return nil })
	}

	c, err := readContents(dir, true, nil)
	if err != nil {
		return Report{}, err
	}

	r := Report{Node: c.node, Records: int(c.count), Bytes: c.bytes, Segments: 1, Damage: c.damage}
	if c.stored == nil {
		r.Node = ownerOf(dir)
	}
	return r, nil
}

// copyOf converts the intact records of a log of format 1 to a database in a temporary directory,
// without value files. It calls use with that directory.
func copyOf(dir string, use func(copied string, l *log1) error) (r Report, err error) {
	l, err := openLog1(dir)
	if err != nil {
		return r, err
	}

	tmp, err := os.MkdirTemp("", "scagent-journal-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(tmp)

	h, err := build(tmp, l.node, l.salvage)
	if err != nil {
		return r, err
	}

	r = Report{
		Node:     l.node,
		Records:  int(h.count),
		Bytes:    l.bytes,
		Segments: len(l.segments),
		Torn:     l.torn,
		Damage:   l.damage,
		Gaps:     l.gaps,
	}
	return r, use(tmp, l)
}

// View calls use with the records of a journal that no process has open, and changes nothing.
// Without a journal, the error wraps fs.ErrNotExist.
func View(dir string, use func(Reader) error) error {
	format, err := formatOf(dir)
	switch {
	case err != nil:
	case format == 1:
		_, err = copyOf(dir, func(tmp string, l *log1) error {
			if err := l.err(); err != nil {
				return err
			}
			return view(dir, tmp, use)
		})
	default:
		if _, err = readIntact(dir, false); err == nil {
			err = view(dir, dir, use)
		}
	}

	if err != nil {
		err = fmt.Errorf("read journal: %w", err)
	}
	return err
}

// view calls use with the database in dbDir, whose value files are in dir.
func view(dir, dbDir string, use func(Reader) error) error {
	db, err := openDB(filepath.Join(dbDir, dbFile), true)
	if err != nil {
		return err
	}
	defer db.Close()
	return use(&reader{dir: dir, db: db})
}

// Salvage repairs a damaged journal, so that it opens again. It writes the intact records to a new
// database, and keeps copies of all files in the directory Report.Kept, inside dir. It does not
// change a journal that is intact. In a journal of format 1, a record may have an older value
// afterwards, or may be back although it was deleted.
//
// No process may have the journal open. If Salvage is interrupted, it can be called again. See also WasSalvaged.
func Salvage(dir string) (Report, error) {
	r, err := Check(dir)
	if !errors.Is(err, ErrDamaged) {
		return r, err
	}
	if r.Node == "" {
		return r, fmt.Errorf("salvage journal: %w, and neither it nor the file %q says which agent owns it, so nothing can be saved", ErrDamaged, aboutFile)
	}

	if r.Kept, err = copyAll(dir); err == nil {
		err = rebuild(dir, &r)
	}
	if err != nil {
		err = fmt.Errorf("salvage journal: %w", err)
		if r.Kept != "" {
			err = fmt.Errorf("%w; note: copies of all files are in %s", err, r.Kept)
		}
	}
	return r, err
}

// rebuild writes the intact records to a new database, and verifies it.
func rebuild(dir string, r *Report) error {
	format, missing := formatOf(dir)
	if missing != nil && !errors.Is(missing, ErrDamaged) {
		return missing
	}

	if err := markSalvaged(dir); err != nil {
		return err
	}

	_, err := build(dir, r.Node, func(b *builder) error {
		switch {
		case missing != nil: // there is no database
			return nil
		case format == 1:
			l, err := openLog1(dir)
			if err == nil {
				err = l.salvage(b)
			}
			return err
		}
		_, err := readContents(dir, true, func(k, record []byte) error { return b.put(key(k), bytes.Clone(record)) })
		return err
	})
	if err != nil {
		return err
	}

	c, err := readIntact(dir, true)
	if err != nil {
		return err
	}

	r.Records = int(c.count)
	r.Bytes = c.bytes
	r.Segments = 1
	r.Torn = 0
	return finish(dir, r.Node, c.files)
}

// copyAll copies all files to a directory of their own.
func copyAll(from string) (dir string, err error) {
	dir = filepath.Join(from, damagedPrefix+"-"+time.Now().UTC().Format("20060102T150405.000Z"))
	if err := os.MkdirAll(filepath.Join(dir, valuesDir), 0o700); err != nil {
		return "", err
	}

	for _, sub := range []string{"", valuesDir} {
		entries, err := os.ReadDir(filepath.Join(from, sub))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		for _, e := range entries {
			if sub == "" && e.Name() == valuesDir || strings.HasPrefix(e.Name(), damagedPrefix) {
				continue
			}
			if err := link(filepath.Join(from, sub, e.Name()), filepath.Join(dir, sub, e.Name())); err != nil {
				return "", err
			}
		}
	}

	for _, d := range []string{filepath.Join(dir, valuesDir), dir, from} {
		if err := fsutil.SyncDirStrict(d); err != nil {
			return "", err
		}
	}
	return dir, nil
}

// link creates a hard link, or a copy if the file system has no links.
func link(from, to string) error {
	if err := os.Link(from, to); err == nil {
		return nil
	}

	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return writeFile(to, b)
}
