package delivery

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/tasks"
)

// fetchedRetention is how long the record of a fetch is kept.
const fetchedRetention = 30 * 24 * time.Hour

// fetchedFiles is the record of what fetch has written into a directory for the checkpoint of a job. It is in the user's
// cache. Errors are ignored, because without a record the files only count as the user's own.
type fetchedFiles struct {
	path   string            // empty: the user has no cache
	byName map[string]string // fingerprints
}

// readFetched returns the record for a job and a directory.
func readFetched(job tasks.ID, dir string) *fetchedFiles {
	f := &fetchedFiles{byName: map[string]string{}}

	cache, errCache := os.UserCacheDir()
	dir, errDir := filepath.Abs(dir)
	if errCache != nil || errDir != nil {
		return f
	}
	f.path = filepath.Join(cache, "scagent", "fetched", job.String(), fmt.Sprintf("%x", sha256.Sum256([]byte(dir))))

	var stored map[string]string
	if b, err := os.ReadFile(f.path); err == nil && json.Unmarshal(b, &stored) == nil && stored != nil {
		f.byName = stored
	}
	return f
}

// remember adds a file or directory as it is now.
func (f *fetchedFiles) remember(root *os.Root, name string) {
	if now := fingerprint(root, name); now != "" {
		f.byName[name] = now
	}
}

// write stores the record. The first one of a job removes those of old jobs.
func (f *fetchedFiles) write() {
	if f.path == "" {
		return
	}

	ofJob := filepath.Dir(f.path)
	if _, err := os.Stat(ofJob); err != nil {
		removeOldRecords(filepath.Dir(ofJob))
		os.MkdirAll(ofJob, 0o700)
	}

	b, _ := json.Marshal(f.byName) // strings cannot fail
	os.Remove(f.path)              // a new file renews the time of the directory
	os.WriteFile(f.path, b, 0o600)
}

func removeOldRecords(dir string) {
	jobs, _ := os.ReadDir(dir)
	for _, job := range jobs {
		if info, err := job.Info(); err == nil && time.Since(info.ModTime()) > fetchedRetention {
			os.RemoveAll(filepath.Join(dir, job.Name()))
		}
	}
}

// fingerprint returns a hash of the names, sizes and times of a file, or of everything in a directory. It is empty after an error.
func fingerprint(root *os.Root, name string) string {
	sum := sha256.New()
	if err := describeFiles(sum, root, name, "."); err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// describeFiles writes a line for each file at the path below in top. It follows no link.
func describeFiles(to io.Writer, root *os.Root, top, below string) error {
	name := filepath.Join(top, below)
	info, err := root.Lstat(name)
	if err != nil {
		return err
	}

	switch info.Mode().Type() {
	case fs.ModeDir:
		entries, err := os.ReadDir(filepath.Join(root.Name(), name))
		for i := 0; err == nil && i < len(entries); i++ {
			err = describeFiles(to, root, top, filepath.Join(below, entries[i].Name()))
		}
		return err
	case fs.ModeSymlink:
		target, err := root.Readlink(name)
		fmt.Fprintf(to, "%q %q\n", below, target)
		return err
	}

	fmt.Fprintf(to, "%q %d %d\n", below, info.Size(), info.ModTime().UnixNano())
	return nil
}
