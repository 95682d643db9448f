package ledger

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"
)

// retention is how long a page file is kept after it was last written.
const retention = 90 * 24 * time.Hour

// line is one record in the ledger. It assigns a value to one or more keys, which are hashes from
// keyOf.
//
// The ledger has a directory for each day, which contains a file, called a page, for each minute. A
// page holds one line of JSON per record. Each record is filed under a time that its reader will
// know, such as the time in a task's ID, so a lookup reads only one page.
type line struct {
	Keys  []string `json:"keys"`
	Value string   `json:"value,omitempty"`

	time time.Time // selects the page
	path string    // the page's file, or empty if the line is only in memory
}

func keyOf(parts ...any) string {
	hash := sha256.New()
	for _, part := range parts {
		fmt.Fprint(hash, part, "\x00")
	}
	return base64.RawURLEncoding.EncodeToString(hash.Sum(nil)[:9])
}

// page holds the records that are filed under one minute.
type page struct {
	values map[string]string
	offset int64 // where the first unread line starts in the page's file
}

// book caches the pages that are in use.
type book struct {
	dir   string // the ledger's directory, or empty if it is only in memory
	pages map[int64]*page
}

func (b *book) pathOf(t time.Time) string {
	if b.dir == "" {
		return ""
	}
	return filepath.Join(b.dir, t.UTC().Format(time.DateOnly), t.UTC().Format("1504"))
}

// maxOpenPages bounds the memory of a command that runs for days.
const maxOpenPages = 100

// pageOf returns the cached page for t. It doesn't read the page's file, so the page may be missing
// some lines.
func (l *Ledger) pageOf(t time.Time) *page {
	minute := t.Truncate(time.Minute).Unix()
	if p := l.pages[minute]; p != nil {
		return p
	}

	canReadAgain := func() bool { return l.dir != "" && l.Sync() == nil }
	if l.pages == nil || len(l.pages) >= maxOpenPages && canReadAgain() {
		l.pages = map[int64]*page{}
	}

	l.pages[minute] = &page{values: map[string]string{}}
	return l.pages[minute]
}

// find returns the value of a key. It also sees the lines that other commands have added.
func (l *Ledger) find(t time.Time, key string) (value string, found bool) {
	p := l.pageOf(t)
	if value, found := p.values[key]; found {
		return value, true
	}

	p.offset = readLines(l.pathOf(t), p.offset, func(text []byte) {
		var stored line
		json.Unmarshal(text, &stored) // a truncated line yields no keys
		p.add(stored)
	})

	value, found = p.values[key]
	return value, found
}

func (p *page) add(l line) {
	for _, key := range l.Keys {
		p.values[key] = l.Value
	}
}

// readLines calls each for every complete line of a file, starting at offset, and returns the
// offset after the last one.
func readLines(path string, offset int64, each func([]byte)) int64 {
	f, err := os.Open(path)
	if err != nil {
		return offset
	}
	defer f.Close()

	for r := bufio.NewReader(io.NewSectionReader(f, offset, math.MaxInt64-offset)); ; {
		text, err := r.ReadBytes('\n')
		if err != nil {
			return offset
		}

		offset += int64(len(text))
		each(text)
	}
}

// remember adds lines to the pages in memory, and returns them with their path fields set.
func (l *Ledger) remember(lines []line) []line {
	for _, added := range lines {
		l.pageOf(added.time).add(added)
	}
	return l.locate(lines)
}

func (b *book) locate(lines []line) []line {
	for i := range lines {
		lines[i].path = b.pathOf(lines[i].time)
	}
	return lines
}

// write appends lines to their page files, and returns the first error. Pages are written in the
// order of their first lines, so the page that marks a task as delivered comes after the other
// pages of that delivery.
func write(lines []line, durably bool) (first error) {
	var paths []string
	texts := map[string][]byte{}
	for _, l := range lines {
		if l.path == "" {
			continue
		}
		if texts[l.path] == nil {
			paths = append(paths, l.path)
		}

		text, _ := json.Marshal(l) // can't fail for strings
		texts[l.path] = append(append(texts[l.path], text...), '\n')
	}

	for _, path := range paths {
		openDay(filepath.Dir(path))
		first = cmp.Or(first, AppendLines(path, string(texts[path]), durably))
	}
	return first
}

// AppendLines appends lines to a file that only the user can read, creating it if necessary, and
// syncs it if durably is set. It writes a newline first, in case a full disk truncated the previous
// line.
func AppendLines(path, lines string, durably bool) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}

	_, err = f.WriteString("\n" + lines)
	if err == nil && durably {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// openDay removes expired pages if dir, the directory for a day, doesn't exist yet. This runs the
// cleanup about once a day.
func openDay(dir string) {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return
	}

	ledger := filepath.Dir(dir)
	oldest := time.Now().Add(-retention).UTC().Format(time.DateOnly)
	days, _ := os.ReadDir(ledger)
	for _, day := range days {
		if day.Name() < oldest {
			removeExpired(filepath.Join(ledger, day.Name()))
		}
	}

	removeExpiredOfRelease7(filepath.Dir(ledger))
}

// removeExpired removes the expired entries of a directory, and then the directory if it is empty.
func removeExpired(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		removeIfExpired(filepath.Join(dir, e.Name()))
	}
	os.Remove(dir)
}

func removeIfExpired(path string) {
	if info, err := os.Lstat(path); err == nil && time.Since(info.ModTime()) > retention {
		os.RemoveAll(path)
	}
}
