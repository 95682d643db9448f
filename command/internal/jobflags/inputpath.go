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
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/outputs"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// InputPath is a file or directory of an input that goes to the worker or comes back.
type InputPath struct {
	Flag     string
	From, To replacement.Word // To is the path on the other host; empty: the same path
	Grouped  bool             // From names a file for each of the inputs that -N gives a task
	Mode     outputs.Mode     // of a result

	// InProject allows names above the current directory. The builder knows where the project ends.
	InProject bool

	// MayBeJoined makes a Grouped path one name if a file here has the name with all values, such as "a b.txt".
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

// IsPattern reports whether From has a * or the like outside of its replacement strings.
func (f InputPath) IsPattern() bool {
	return slices.ContainsFunc(f.From, func(p replacement.Part) bool { return strings.ContainsAny(p.Text, `*?[\`) })
}

// IsFileWord reports whether a value of -in, with -N, is one of replacement.Syntax.FileWords.
func (f InputPath) IsFileWord() bool {
	hasAllValues := len(f.From.Split(replacement.InputOf([]string{"a", "b"}, 1))) > 1
	return hasAllValues && !f.From.IsReplacement() && !f.IsPattern() && len(f.To) == 0
}

// Inputs returns an input for each file that the path names for a task.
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

// EachFile yields each of the paths with the input of each file that it names for a task.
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

// FilesOf returns the files of -in for an input.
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

// OutsideError is the error of a file whose name would be outside of the work directory.
type OutsideError struct{ Name string }

func (e OutsideError) Error() string {
	return tasks.Shorten(printable.Text(e.Name), 200) + " is outside the current directory"
}
