package environment

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/blob"
)

type state int

const (
	building state = iota
	ready
	removing // the entry keeps its number until its path is free
)

// entry is one prepared directory. Cache.mu guards the fields that are not constant.
type entry struct {
	key    string // constant
	number int    // constant; from 1
	dir    string // constant

	state state
	build *build // while it is building
	users int    // attempts that use it, or wait for its build
	bytes int64
	used  time.Time

	productsRead sync.Once
	products     map[string]productKind // constant after productsRead
}

func (e *entry) task() string      { return filepath.Join(e.dir, "task") }
func (e *entry) kept() string      { return filepath.Join(e.dir, "kept") }
func (e *entry) files() string     { return filepath.Join(e.kept(), "files") }
func (e *entry) rootLayer() string { return filepath.Join(e.kept(), "root") }
func (e *entry) inputList() string { return filepath.Join(e.kept(), "inputs") }
func (e *entry) marker() string    { return filepath.Join(e.dir, "ready") }

func (e *entry) productList() string { return filepath.Join(e.kept(), "made") }

// addLocked adds an entry with the lowest number that is free.
func (c *Cache) addLocked(key string) *entry {
	number := 1
	for slices.ContainsFunc(c.entries[key], func(e *entry) bool { return e.number == number }) {
		number++
	}

	e := &entry{key: key, number: number, dir: filepath.Join(c.cfg.Root, key+"-"+strconv.Itoa(number))}
	c.entries[key] = append(c.entries[key], e)
	return e
}

func (c *Cache) forgetLocked(e *entry) {
	c.entries[e.key] = slices.DeleteFunc(c.entries[e.key], func(other *entry) bool { return other == e })
	if len(c.entries[e.key]) == 0 {
		delete(c.entries, e.key)
	}
}

// load reads the entries that earlier agents have left, and moves everything else to the trash.
func (c *Cache) load() {
	if c.cfg.MaxBytes < 0 {
		c.cfg.MaxBytes = blob.DefaultCacheBytes(filepath.Dir(c.cfg.Root))
	}

	dirs, _ := os.ReadDir(c.cfg.Root) // an error: there are none, or builds fail with the reason
	for _, d := range dirs {
		path := filepath.Join(c.cfg.Root, d.Name())
		e := readEntry(path)
		if e == nil {
			c.moveToTrash(path)
			continue
		}

		c.mu.Lock()
		c.entries[e.key] = append(c.entries[e.key], e)
		c.mu.Unlock()
	}
}

// readEntry returns the entry in a directory, or nil if it is not ready.
func readEntry(dir string) *entry {
	key, digits, _ := strings.Cut(filepath.Base(dir), "-")
	number, err := strconv.Atoi(digits)
	if err != nil || len(key) != keyChars {
		return nil
	}

	e := &entry{key: key, number: number, dir: dir, state: ready}
	st, err := os.Stat(e.marker())
	if err != nil {
		return nil
	}
	e.used = st.ModTime()

	text, _ := os.ReadFile(e.marker()) // an error: it is not a number
	if e.bytes, err = strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err != nil {
		return nil
	}
	return e
}

// touch records a use. It reports false if the entry was removed by hand.
func (e *entry) touch() bool {
	now := time.Now()
	if err := os.Chtimes(e.marker(), now, now); errors.Is(err, fs.ErrNotExist) {
		return false
	}

	_, err := os.Lstat(e.files())
	return !errors.Is(err, fs.ErrNotExist)
}

// clearTask removes the copy of an attempt that was killed together with its agent.
func (e *entry) clearTask() error {
	return errors.Join(workdir.RemoveAll(e.task()), workdir.RemoveAll(e.task()+".out"))
}

const trashPrefix = "trash-"

// moveToTrash frees the name of a directory in one step, so that no half of an entry counts. It returns the new path.
func (c *Cache) moveToTrash(dir string) string {
	if strings.HasPrefix(filepath.Base(dir), trashPrefix) {
		return dir
	}

	trash := filepath.Join(c.cfg.Root, trashPrefix+rand.Text())
	if err := os.Rename(dir, trash); err != nil { // on a full disk, for example
		os.Remove(filepath.Join(dir, "ready"))
		c.removeDir(dir)
	}
	return trash
}

func (c *Cache) removeDir(dir string) {
	if err := workdir.RemoveAll(dir); err != nil {
		c.cfg.Logger.Warn("environment: a directory cannot be removed", logs.Quoted("dir", dir), "err", err)
	}
}
