package retry

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxChangedNamed is how many changed files a warning lists.
const maxChangedNamed = 3

// warnOfChangedFiles warns about files of the job that have changed locally, but that this retry
// doesn't upload again.
func (r *retrier) warnOfChangedFiles(j *retried, sent []api.SentFile) {
	var changed, flags []string
	for _, f := range sent {
		if !r.renewed[f.Name] && !transfer.Includes(r.sent, f.Path) && (differsHere(&f) || transfer.WasDeleted(&f)) {
			changed = append(changed, printable.Text(relativePath(f.Path)))
			flags = append(flags, "-in "+printable.Text(r.inArgument(&f, j.job.Tasks)))
		}
	}
	if len(changed) == 0 {
		return
	}

	names := strings.Join(changed[:min(len(changed), maxChangedNamed)], ", ")
	if more := len(changed) - maxChangedNamed; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}

	slices.Sort(flags)
	flags = slices.Compact(flags)
	if len(flags) > maxChangedNamed {
		flags = append(flags[:maxChangedNamed], "…")
	}

	r.env.Warn("%s %s changed, but the retry of %[4]s uses the old %[3]s; hint: to upload the new %[5]s, retry with: %[6]s", names,
		phrase.Plural(len(changed), "has", "have"), phrase.Plural(len(changed), "version", "versions"), j.id.Short(),
		phrase.Plural(len(changed), "one", "ones"), strings.Join(flags, " "))
}

// inArgument returns the -in value that would upload f again under the name that it has in the job.
// For a deleted file, it names the file's directory instead. list contains the job's tasks.
func (r *retrier) inArgument(f *api.SentFile, list []api.TaskStatus) string {
	file := relativePath(f.Path)
	name := f.Name
	for transfer.WasDeleted(&api.SentFile{Path: file, InTree: f.InTree}) && name != "." {
		file = filepath.Dir(file)
		name = path.Dir(name)
	}

	defaultName := filepath.Base(file)
	if r.o.Relative {
		defaultName = filepath.ToSlash(file)
	}

	isInput := func(t api.TaskStatus) bool { return t.Input != "" && path.Clean(filepath.ToSlash(t.Input)) == name }
	switch {
	case filepath.ToSlash(file) == name && slices.ContainsFunc(list, isInput):
		return "{}"
	case defaultName == name:
		return tasks.QuoteWord(file)
	}
	return tasks.QuoteWord(file + ":" + name)
}

// differsHere reports whether the local file at sent.Path exists, and differs from the version that
// was uploaded.
func differsHere(sent *api.SentFile) bool {
	name := filepath.FromSlash(sent.Path)
	st, err := os.Stat(name)
	if err != nil || !st.Mode().IsRegular() {
		return false
	}

	if converted, _, _ := transfer.FromWindows(name); converted != nil { // -file converts a script from Windows before uploading it
		if sum := sha256.Sum256(converted); hex.EncodeToString(sum[:]) == sent.SHA256 {
			return false
		}
	}

	if st.Size() != sent.Size {
		return true
	}

	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()

	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) != sent.SHA256
}

// relativePath returns a path relative to the current directory if it is below that.
func relativePath(file string) string {
	file = filepath.FromSlash(file)
	here, _ := os.Getwd() // on error, Rel fails too
	if below, err := filepath.Rel(here, file); err == nil && filepath.IsLocal(below) {
		return below
	}
	return file
}
