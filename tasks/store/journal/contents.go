package journal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// remedy is the advice in each ErrDamaged.
const remedy = "note: nothing was changed; hint: restore the directory from a backup, or save the intact records with: scagent journal salvage STATE-DIR"

// damaged is ErrDamaged with a description of the damage.
type damaged string

func damage(path, format string, a ...any) error {
	return damaged(path + ": " + fmt.Sprintf(format, a...))
}

func (d damaged) Error() string        { return fmt.Sprintf("%v: %s; %s", ErrDamaged, string(d), remedy) }
func (d damaged) Is(target error) bool { return target == ErrDamaged }

// maxFindings bounds the number of descriptions in findings.
const maxFindings = 20

// findings are the results of a check.
type findings struct {
	damage []string // descriptions, one line each
}

func (f *findings) note(format string, a ...any) {
	if len(f.damage) < maxFindings {
		f.damage = append(f.damage, fmt.Sprintf(format, a...))
	}
}

// err returns ErrDamaged with the first description, or nil if there is no damage.
func (f *findings) err() error {
	if len(f.damage) == 0 {
		return nil
	}
	return damaged(f.damage[0])
}

// contents is the result of reading and verifying a database: the totals of its intact records, and
// any damage.
type contents struct {
	findings
	tally
	stored *head // the head in the database; nil if it is lost
	bytes  int64
}

// readContents reads and verifies a database without using bbolt. It checks the length of each
// value file or, if hashes is true, its contents. If each is not nil, it is called with every
// intact record.
func readContents(dir string, hashes bool, each func(key, value []byte) error) (*contents, error) {
	c := &contents{tally: tally{files: make(map[sum]int)}}
	path := filepath.Join(dir, dbFile)
	p, err := readPages(path, func(bucket, k, value []byte) error {
		switch {
		case bytes.Equal(bucket, aboutBucket) && bytes.Equal(k, headKey):
			h, err := parseHead(value)
			if err == nil {
				c.stored = &h
			}
			return err
		case !bytes.Equal(bucket, recordsBucket):
			return nil
		}

		r, err := parseRecord(k, value)
		if err != nil {
			return err
		}
		if r.form == formFile {
			if h, size := r.file(); c.files[h] == 0 {
				if err := checkValue(dir, h, size, hashes); err != nil {
					return err
				}
			}
		}

		c.add(&r, 1)
		if each != nil {
			return each(k, value)
		}
		return nil
	})
	if errors.Is(err, ErrVersion) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if err != nil {
		return nil, err
	}

	c.bytes = p.size
	c.findings = p.findings
	if c.stored != nil {
		c.node = c.stored.node
	}

	switch {
	case len(c.damage) > 0:
	case c.stored == nil:
		c.note("%s: it doesn't say which agent owns the journal", path)
	case c.stored.count != c.count || c.stored.sums != c.sums:
		c.note("%s: the records don't match the last write (found %d, wrote %d)", path, c.count, c.stored.count)
	}
	return c, nil
}

// readIntact reads and verifies a database with readContents, and returns ErrDamaged if it finds
// any damage.
func readIntact(dir string, hashes bool) (*contents, error) {
	c, err := readContents(dir, hashes, nil)
	if err != nil {
		return nil, err
	}
	return c, c.err()
}

// ownerOf returns the node id that is recorded in dir's aboutFile, or "" if there is none.
func ownerOf(dir string) (node string) {
	about, _ := os.ReadFile(filepath.Join(dir, aboutFile))
	fmt.Sscanf(string(about), aboutForm, &node)
	return node
}

// leftovers returns the paths of files that a database does not need: incomplete files, segments of
// format 1, and value files that no record refers to.
func leftovers(dir string, named map[sum]int) (paths []string, err error) {
	for _, sub := range []string{".", valuesDir} {
		entries, err := os.ReadDir(filepath.Join(dir, sub))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}

		for _, e := range entries {
			h, isValue := valueName(e.Name())
			_, isSegment := segmentNumber1(e.Name())
			unusedValue := sub == valuesDir && (!isValue || named[h] == 0)
			if isSegment || unusedValue || strings.HasSuffix(e.Name(), tmpSuffix) {
				paths = append(paths, filepath.Join(dir, sub, e.Name()))
			}
		}
	}
	return paths, nil
}
