package retry

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// addRetryInput reads a value of -in.
func (o *retryOptions) addRetryInput(s string) error {
	if hasReplacement(s) {
		o.perInputs = append(o.perInputs, s)
		return nil
	}

	_, err := os.Lstat(s)
	if job, _, found := strings.Cut(s, ":"); err != nil && found {
		if _, notID := tasks.ParseID(job); notID == nil {
			return errors.New("a retry takes the files of earlier jobs again by itself, and cannot take others; want a file of this host")
		}
	}
	return o.AddInput(s)
}

// addSetupInput reads a value of -setup-in.
func (o *retryOptions) addSetupInput(s string) error {
	if hasReplacement(s) {
		return jobflags.ErrSetupInDiffers
	}
	return o.AddSetupInput(s)
}

// hasReplacement reports whether the value of a flag has a replacement string, and is not the name of a file.
func hasReplacement(s string) bool {
	_, err := os.Lstat(s)
	return err != nil && strings.Contains(s, "{") && strings.Contains(s, "}")
}

// packShared adds the files that are for all tasks to the request.
func (r *retrier) packShared(ctx context.Context, request *api.RetryRequest) (err error) {
	if len(r.o.Inputs) > 0 {
		if request.Files, err = r.packFiles(ctx, "-in", taskbuild.Item{Files: r.o.Inputs}); err != nil {
			return err
		}
	}
	if len(r.o.SetupInputs) > 0 {
		request.SetupFiles, err = r.packFiles(ctx, "-setup-in", taskbuild.Item{Files: r.o.SetupInputs, ByHash: true})
	}
	return err
}

// packFiles reads the files of a flag, and uploads the large ones.
func (r *retrier) packFiles(ctx context.Context, flag string, item taskbuild.Item) (*api.RetryFiles, error) {
	item.Task = &tasks.Task{}
	if err := r.build(ctx, flag, &item); err != nil {
		return nil, err
	}

	r.sent = append(r.sent, item.Files...)
	return api.RetryFilesOf(item.Task), nil
}

// build completes an item whose files a flag has named.
func (r *retrier) build(ctx context.Context, flag string, item *taskbuild.Item) error {
	r.builder.Terms.Files = flag
	err := r.builder.Build(ctx, item)

	r.uploaded = append(r.uploaded, item.Uploaded...)
	return err
}

// packPerInput packs the files of -in with replacement strings for each input.
func (r *retrier) packPerInput(ctx context.Context, inputs []api.RetryInput) (map[uint32]*api.RetryFiles, error) {
	if len(inputs) == 0 {
		return nil, fmt.Errorf("-in %s: there is no such file, and replacement strings are for jobs of map", r.o.perInputs[0])
	}

	all := map[uint32]*api.RetryFiles{}
	for i := range inputs {
		files, err := filesOfInput(r.o.perInputs, &inputs[i])
		if err != nil {
			return nil, err
		}
		if all[inputs[i].Index], err = r.packFiles(ctx, "-in", taskbuild.Item{Files: files, ByHash: true}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// filesOfInput returns the files that values of -in with replacement strings name for an input.
func filesOfInput(flags []string, input *api.RetryInput) (files []transfer.InputFile, err error) {
	values := rawtext.UnescapeAll(input.Values)
	in := &replacement.Input{Text: strings.Join(values, "\t"), Values: values, Seq: input.Seq, Index: input.Index}
	in.Columns = lists.Map(values, func(v string) []string { return []string{v} })
	parser := replacement.Parser{Left: "{", Right: "}", Width: math.MaxInt, Names: input.Names}

	for _, flag := range flags {
		f := jobflags.SplitPath(flag, parser.Parse(flag))
		paths := f.From.Arguments(in)
		names := paths
		if len(f.To) > 0 {
			names = f.To.Arguments(in)
		}
		if len(names) != len(paths) {
			return nil, errors.New("-in " + flag + " gives several files one name; use the same replacement string on both sides of the colon")
		}

		for i, name := range names {
			if !jobflags.StaysInside(name) {
				return nil, fmt.Errorf("-in: %s is outside of this directory; give it the name that it has in the job, as in: -in %s",
					printable.Text(name), tasks.QuoteWord(flag+":"+jobflags.WithBaseNames(flag)))
			}
			files = append(files, transfer.InputFile{Path: paths[i], Name: path.Clean(filepath.ToSlash(name))})
		}
	}
	return files, nil
}

// maxChangedNamed is how many changed files a warning names.
const maxChangedNamed = 3

// warnOfChangedFiles says which files of a job differ here by now, and were not sent again.
func (r *retrier) warnOfChangedFiles(j *retried, sent []api.SentFile) {
	var changed, flags []string
	for _, f := range sent {
		if !transfer.Includes(r.sent, f.Path) && (differsHere(&f) || transfer.WasDeleted(&f)) {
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

	r.env.Note("%s %s changed here, but the old %s with %s; to send the new %s, add to retry: %s", names,
		tasks.Plural(len(changed), "has", "have"), tasks.Plural(len(changed), "file runs", "files run"), j.id.Short(),
		tasks.Plural(len(changed), "one", "ones"), strings.Join(flags, " "))
}

// inArgument returns the value of -in that sends a file of a job again, under the name that it has in the job. A deleted
// file needs its directory. list has tasks of the job.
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

// differsHere reports whether this host has a file with other contents at the path of a sent one.
func differsHere(sent *api.SentFile) bool {
	name := filepath.FromSlash(sent.Path)
	st, err := os.Stat(name)
	if err != nil || !st.Mode().IsRegular() {
		return false
	}

	if converted, _, _ := transfer.FromWindows(name); converted != nil { // -file sends such a script in another form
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
	here, _ := os.Getwd() // without it, Rel fails
	if below, err := filepath.Rel(here, file); err == nil && filepath.IsLocal(below) {
		return below
	}
	return file
}
