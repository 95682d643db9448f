package dircache

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// about is the contents of an entry's "about" file. It is separate from the marker, because release
// 4 would reject a marker with these fields. Setups built by that release lack the file.
type about struct {
	Label string `json:"label"`
	Files int64  `json:"files"`
}

// seal measures an entry, and writes its marker after the files are on the disk.
func (c *Cache) seal(e *entry) error {
	s, err := measure(Kept(e.dir))
	if err != nil {
		return err
	}

	c.mu.Lock()
	e.size = s
	c.mu.Unlock()

	return c.writeMarker(e, s)
}

// writeMarker stores the label and the size of an entry on the disk.
func (c *Cache) writeMarker(e *entry, s size) error {
	facts, err := json.Marshal(about{Label: e.label, Files: s.files})
	if err != nil {
		return err
	}
	if err := os.WriteFile(e.aboutFile(), facts, 0o600); err != nil {
		return err
	}

	syncEntry := func(*os.File) error {
		if c.cfg.NoSync {
			return nil
		}
		return syncFiles(e.dir)
	}
	text := strconv.FormatInt(s.bytes, 10) + "\n"
	return fsutil.WriteAtomically(e.marker(), []byte(text), fsutil.WriteOptions{Temp: e.marker() + ".new", Sync: syncEntry})
}

// load reads the entries that earlier agents have left, and moves everything else to the trash.
func (c *Cache) load() {
	areValid := c.reopen()

	dirs, _ := os.ReadDir(c.cfg.Dir) // an error means no entries, and builds report any real problem
	for _, d := range dirs {
		if isTrash(d.Name()) {
			continue
		}

		e := c.newEntry(d.Name())
		if complete := areValid && e.read(); !complete {
			c.moveToTrash(e)
			continue
		}

		c.mu.Lock()
		c.entries[e.key] = append(c.entries[e.key], e)
		c.mu.Unlock()
	}
}

// read fills a new entry from the disk, and reports whether it is complete.
func (e *entry) read() bool {
	if !isMissing(e.changeMark()) {
		return false
	}

	st, err := os.Stat(e.marker())
	if err != nil {
		return false
	}

	text, _ := os.ReadFile(e.marker()) // after an error, parsing the number fails
	bytes, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil || bytes < 0 {
		return false
	}

	facts := about{Files: 1}
	text, _ = os.ReadFile(e.aboutFile())
	json.Unmarshal(text, &facts) // after an error, assume no label and at least one file

	e.state = ready
	e.label = facts.Label
	e.size = size{bytes: bytes, files: facts.Files}
	e.used = st.ModTime()
	e.suspect = true
	return true
}
