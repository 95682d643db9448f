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

// retention is how long a page stays after its last line.
const retention = 90 * 24 * time.Hour

// line gives a value to some keys.
type line struct {
	Keys  []string `json:"keys"`
	Value string   `json:"value,omitempty"`

	time time.Time // selects the page
	path string    // of the page; empty: the line is only in memory
}

func keyOf(parts ...any) string {
	hash := sha256.New()
	for _, part := range parts {
		fmt.Fprint(hash, part, "\x00")
	}
	return base64.RawURLEncoding.EncodeToString(hash.Sum(nil)[:9])
}

// page has the values of one minute.
type page struct {
	values map[string]string
	offset int64 // of the first unread line
}

// book has the pages that are in use.
type book struct {
	dir   string // empty: it is only in memory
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

// pageOf returns the page of a time, which may lack lines of its file.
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
		json.Unmarshal(text, &stored) // a cut line has no keys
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

// readLines calls each with the whole lines of a file from an offset on, and returns the offset after them.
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

// remember adds lines to the pages in memory, and returns them with their paths.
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

// write adds lines to the files of their pages. A page with a delivered task comes after the others of that delivery.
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

		text, _ := json.Marshal(l) // it has only texts
		texts[l.path] = append(append(texts[l.path], text...), '\n')
	}

	for _, path := range paths {
		openDay(filepath.Dir(path))
		first = cmp.Or(first, AppendLines(path, string(texts[path]), durably))
	}
	return first
}

// AppendLines adds lines to a private file. An empty line precedes them, which ends one that a full disk has cut.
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

// openDay removes the expired pages before the directory of a day is made.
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
