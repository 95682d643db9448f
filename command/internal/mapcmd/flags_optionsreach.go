package mapcmd

import (
	"io"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/outside"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// maxForeseenInputs is how many inputs are checked, before the first task starts, for paths outside
// the current directory.
const maxForeseenInputs = 10_000

// inputReach extends jobflags.Reach to flag values that contain replacement strings.
type inputReach struct {
	*jobflags.Reach
	o    *mapOptions
	each perInput // the per-input paths among Reach.Values
}

// reportReach warns if the -options file makes the job use paths outside the current directory.
// Inputs that can't be checked in advance are checked as they are read, and may cause further
// warnings. stdin comes from secondReader.
func (o *mapOptions) reportReach(e *cmdutil.Env, stdin io.Reader) {
	r := &inputReach{Reach: o.NewReach(), o: o}
	if r.Reach == nil {
		return
	}

	r.TaskDirs = "[1-9]*"
	for _, v := range r.Values() {
		r.addValue(v)
	}

	if r.each.isUsed() {
		foreseen := r.readAhead(stdin)
		o.table.inspect = func(in replacement.Input) {
			if in.Seq > foreseen {
				r.addPathsOf(&in)
				r.Report(e)
			}
		}
	}
	r.Report(e)
}

func (r *inputReach) addValue(v jobflags.FlagValue) {
	w := r.o.parseWord(v.Text)
	if !w.HasReplacement() {
		r.Add(v)
		return
	}

	f := r.o.newInputPath(v.Text, w)
	switch v.Flag {
	case "stdin":
		r.each.stdin = w
		nameFixedDir(r.Sent, ".", w)
	case "in":
		r.each.files = append(r.each.files, f)
		nameFixedDir(r.Sent, ".", f.From)
	case "out", "out-always", "out-temp":
		r.each.results = append(r.each.results, f)
		nameFixedDir(r.Written, r.o.OutDir, f.To)
	default: // other flags treat braces as plain text
		r.Add(v)
	}
}

// nameFixedDir records the directory at the start of w, which is the same for all inputs. A
// relative path is resolved against base.
func nameFixedDir(paths *outside.Paths, base string, w replacement.Word) {
	if len(w) == 0 {
		return
	}

	dir, _ := filepath.Split(w[0].Text)
	if dir == "" {
		return
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(base, dir)
	}

	// An * stands for each replacement string.
	var text strings.Builder
	for _, part := range w {
		if part.Of != nil {
			text.WriteByte('*')
		}
		text.WriteString(part.Text)
	}
	paths.Name(dir, text.String())
}

// readAhead adds the paths of the first inputs, if they can be read twice, and returns their number.
func (r *inputReach) readAhead(stdin io.Reader) (count int) {
	if !r.o.hasFiniteList() {
		return 0
	}

	// Discard notes and errors here. They are printed when the inputs are read again for the tasks.
	table, err := newTable(r.o, stdin, func(string) {})
	defer table.closeUnread()
	if err != nil {
		return 0
	}
	table.command = r.o.table.command

	for in, err := range table.inputs {
		if err != nil || count == maxForeseenInputs {
			break
		}
		r.addPathsOf(&in)
		count++
	}
	return count
}

func (r *inputReach) addPathsOf(in *replacement.Input) {
	if len(r.each.stdin) > 0 {
		r.Sent.Add(r.each.stdin.Fill(in, asIs))
	}

	files, _ := r.each.filesOf(in) // on error, the task uploads no files
	for _, file := range files {
		r.AddInput(file)
	}

	for _, place := range r.each.resultPlaces(in, r.o.OutDir) {
		r.Written.AddResult(place.Here)
	}
	for result, in := range jobflags.EachFile(r.each.results, in) {
		if result.IsPattern() {
			r.Written.AddResults(r.o.OutDir, filepath.ToSlash(result.From.Fill(in, jobflags.PatternQuoter.Replace)))
		}
	}
}
