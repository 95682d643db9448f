package jobflags

import (
	"cmp"
	"errors"
	"iter"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// InputPath is an -in or -out path that contains replacement strings, so that each input of a map
// has its own file or directory to upload or download.
type InputPath struct {
	Flag     string
	From, To replacement.Word // To is the path at the destination; if empty, it is From
	Grouped  bool             // From expands to one file for each input that -N gives a task
	Mode     outputs.Mode     // only for an output

	// InProject allows paths above the current directory. The task builder checks later that they
	// are inside the project.
	InProject bool

	// MayBeJoined treats a Grouped path as a single file if a local file is named after all the
	// values together, such as "a b.txt".
	MayBeJoined bool
}

// SplitPath splits w, the value of a flag, at the last colon that is not part of an input.
func SplitPath(flag string, w replacement.Word) InputPath {
	for i, p := range slices.Backward(w) {
		at := lastSeparator(runtime.GOOS, p.Text, i == 0)
		if at < 0 {
			continue
		}

		from := slices.Clone(w[:i])
		to := w[i+1:]
		if at > 0 {
			from = append(from, replacement.Part{Text: p.Text[:at]})
		}
		if at+1 < len(p.Text) {
			to = append(replacement.Word{{Text: p.Text[at+1:]}}, to...)
		}
		return InputPath{Flag: flag, From: from, To: to}
	}
	return InputPath{Flag: flag, From: w}
}

// lastSeparator returns the index of the last colon in a part of FILE:PATH that does not belong to a drive, or -1.
func lastSeparator(goos, text string, isFirstPart bool) int {
	at := strings.LastIndexByte(text, ':')
	if goos != "windows" {
		return at
	}

	if isFirstPart && at == 1 { // C:\FILE
		return -1
	}

	followsSeparator := at >= 2 && text[at-2] == ':'
	if followsSeparator && filename.IsAbs(goos, text[at-1:]) { // FILE:C:\PATH
		return at - 2
	}
	return at
}

// IsPattern reports whether From contains a glob character outside its replacement strings.
func (f InputPath) IsPattern() bool {
	return slices.ContainsFunc(f.From, func(p replacement.Part) bool { return strings.ContainsAny(p.Text, `*?[\`) })
}

// IsFileWord reports whether f is an -in value such as {}.idx, which with -N expands to a separate
// file for each of a task's inputs. Such values are listed in replacement.Syntax.FileWords.
func (f InputPath) IsFileWord() bool {
	hasAllValues := len(f.From.Split(replacement.InputOf([]string{"a", "b"}, 1))) > 1
	return hasAllValues && !f.From.IsReplacement() && !f.IsPattern() && len(f.To) == 0
}

// Inputs splits a task's input into one input for each file that f expands to.
func (f InputPath) Inputs(in *replacement.Input) []*replacement.Input {
	switch {
	case f.MayBeJoined && Exists(f.From.Fill(in, replacement.AsIs)):
		return []*replacement.Input{in}
	case f.Grouped && f.From.LacksValue(in):
		return nil
	case f.Grouped || f.From.IsReplacement():
		return f.From.Split(in)
	}
	return []*replacement.Input{in}
}

// EachFile iterates over the files that paths expand to for a task. For each file, it yields the
// path and the input to fill it with.
func EachFile(paths []InputPath, in *replacement.Input) iter.Seq2[InputPath, *replacement.Input] {
	return func(yield func(InputPath, *replacement.Input) bool) {
		for _, f := range paths {
			for _, single := range f.Inputs(in) {
				if !yield(f, single) {
					return
				}
			}
		}
	}
}

// FilesOf expands the -in paths for one task's input, and returns the files to upload.
func FilesOf(paths []InputPath, in *replacement.Input) (files []transfer.InputFile, _ error) {
	for f, in := range EachFile(paths, in) {
		file := transfer.InputFile{Path: f.From.Fill(in, replacement.AsIs)}
		file.Name = file.Path
		if f.IsPattern() && !Exists(file.Path) {
			file.Pattern = filepath.ToSlash(f.From.Fill(in, PatternQuoter.Replace))
			dir, _ := transfer.SplitPattern(file.Pattern)
			file.Name = cmp.Or(dir, ".")
		}

		if len(f.To) > 0 {
			file.Name = f.To.Fill(in, replacement.AsIs)
		}

		if file.Path == "" {
			return nil, errors.New("-in: the file name is empty")
		}
		if !StaysInside(file.Name) && !f.InProject {
			return nil, OutsideError{file.Name}
		}

		if file.Pattern == "" {
			file.Name = path.Clean(filepath.ToSlash(file.Name))
		}
		files = append(files, file)
	}

	return files, nil
}

// OutsideError reports a file whose name would be outside the work directory.
type OutsideError struct{ Name string }

func (e OutsideError) Error() string {
	return phrase.Shorten(printable.Text(e.Name), 200) + " is outside the current directory"
}
