package mapcmd

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// perInput is the part of a task that differs between inputs, apart from its command line. It
// comes from flags whose values have replacement strings.
type perInput struct {
	files   []jobflags.InputPath // of -in FILE[:NAME]
	results []jobflags.InputPath // of -out FILE[:PATH]
	temp    []jobflags.InputPath // of -out-temp
	env     map[string]replacement.Word
	dir     replacement.Word // if empty, all tasks have the same directory
	stdin   replacement.Word // may be empty
	on      replacement.Word // the worker; if empty, any that matches the target

	checkpoints []replacement.Word // of -checkpoint
}

// resultFlag returns the name of the flag that has selected a result.
func resultFlag(f jobflags.InputPath) string {
	if f.Mode == outputs.Always {
		return "out-always"
	}
	return "out"
}

// rawFlag is the value of a flag that may have replacement strings.
type rawFlag struct {
	name, value string
	set         func(string) error // the flag's normal setter, for a value without replacement strings
}

// readRaw parses the postponed values of the flags that may contain replacement strings. The valid
// replacement strings are known only once all flags are parsed and, for columns, once the sources
// are open.
func (o *mapOptions) readRaw() error {
	if err := o.checkPlaceholders(); err != nil {
		return err
	}

	raw := o.raw
	o.raw = nil
	o.findFileWords(raw)
	for _, r := range raw {
		if err := o.readFlag(&r); err != nil {
			return cmdflag.InvalidValue("-"+r.name, r.value, err)
		}
	}

	if i := slices.IndexFunc(o.Target.On, func(s string) bool { return o.parseWord(s).HasReplacement() }); i >= 0 {
		if len(o.Target.On) > 1 {
			return errors.New("-on can't combine a placeholder with other names, because the input chooses each task's worker")
		}
		o.each.on = o.parseWord(o.Target.On[i])
		o.Target.On = nil
	}

	if len(o.Outputs) > 0 && !o.HasProject() && slices.ContainsFunc(o.each.results, jobflags.InputPath.IsPattern) {
		return errors.New("a file could match -out patterns both with and without a placeholder; hint: use a placeholder in all of them, or in none")
	}
	return nil
}

func (o *mapOptions) readFlag(r *rawFlag) error {
	if r.name == "in" && o.AddJobInput(r.value, o.parseWord) {
		return nil
	}

	w := o.parseWord(r.value)
	key, value, _ := strings.Cut(r.value, "=")
	if r.name == "env" {
		w = o.parseWord(value)
	}
	if !w.HasReplacement() {
		return r.set(r.value)
	}

	switch r.name {
	case "env":
		if key == "" {
			return r.set(r.value) // returns the error for a missing name
		}
		o.each.env[key] = w
	case "mount":
		return errors.New("placeholders aren't allowed, because all tasks have the same mounts; hint: mount the parent directory")
	case "in":
		o.each.files = append(o.each.files, o.newInputPath(r.value, w))
	case "out", "out-always":
		result := o.newInputPath(r.value, w)
		if r.name == "out-always" {
			result.Mode = outputs.Always
		}
		if o.HasProject() && len(result.To) > 0 {
			return errors.New("a project's results are downloaded to where the task wrote them; hint: remove the part after the colon")
		}
		if result.IsPattern() && len(result.To) > 0 {
			return errors.New("a pattern can match several files, so it can't have a single destination; hint: remove the part after the colon")
		}
		o.each.results = append(o.each.results, result)
	case "out-temp":
		return o.each.addTemp(o.newInputPath(r.value, w))
	case "checkpoint":
		o.each.checkpoints = append(o.each.checkpoints, w)
	case "setup-in":
		return jobflags.ErrSetupInDiffers
	case "dir":
		o.each.dir = w
	case "stdin":
		o.each.stdin = w
	}
	return nil
}

// isUsed reports whether tasks differ in more than the command line and their checkpoint paths.
func (p *perInput) isUsed() bool {
	return len(p.files)+len(p.results)+len(p.temp)+len(p.env)+len(p.dir)+len(p.stdin)+len(p.on) > 0
}

// packsEach reports whether tasks differ in more than their command, because a flag other than
// -checkpoint has replacement strings, or -pipe is used.
func (o *mapOptions) packsEach() bool { return o.pipe.on || o.each.isUsed() }

// isOnlyInEnvOrDir reports whether -env or -dir has a replacement string, and neither -in nor -on has one.
func (p *perInput) isOnlyInEnvOrDir() bool {
	return len(p.env)+len(p.dir) > 0 && len(p.files)+len(p.on) == 0
}

// passesInput reports whether tasks receive their input without needing an argument: as a file that
// -in renames, or in full through -env, -dir or -on. A file that keeps its own path doesn't count,
// because the command has to be told that path.
func (p *perInput) passesInput(width int) bool {
	in, other := sampleInput(width, 1, 1), sampleInput(width, 2, 1)
	sent := false
	for _, f := range p.files {
		if len(f.To) == 0 {
			return false
		}
		sent = sent || f.From.Fill(in, asIs) != f.From.Fill(other, asIs)
	}

	text := p.dir.Fill(in, asIs) + " " + p.on.Fill(in, asIs)
	for _, v := range p.env {
		text += " " + v.Fill(in, asIs)
	}
	return sent || hasAll(text, in)
}

// newInputPath returns the InputPath for a value of -in or -out. flag is the value as typed, and w
// its parsed form.
func (o *mapOptions) newInputPath(flag string, w replacement.Word) jobflags.InputPath {
	f := jobflags.SplitPath(flag, w)
	f.InProject = o.HasProject()

	file, _, _ := strings.Cut(flag, ":")
	f.MayBeJoined = slices.Contains(o.fileWords, file) && slices.Contains(o.Operands, file)
	f.Grouped = f.MayBeJoined || o.namesEachInput(f.From)
	return f
}

// namesEachInput reports whether w expands to a separate file for each of the inputs that -N gives
// a task.
func (o *mapOptions) namesEachInput(w replacement.Word) bool {
	if o.perTask < 2 {
		return false
	}
	if w.IsReplacement() {
		return true
	}

	// In the command, a word such as {}.tar is a single name that contains all the values. If the
	// command uses it, the flag refers to that same file.
	sample := sampleInput(o.width(), 1, 1)
	name := w.Fill(sample, asIs)
	return !slices.ContainsFunc(o.Operands, func(operand string) bool {
		return strings.Contains(o.parseWord(operand).Fill(sample, asIs), name)
	})
}

// taskJobInputs returns the files of earlier jobs for a task, which may have several inputs.
func (o *mapOptions) taskJobInputs(in *replacement.Input) []tasks.JobInput {
	var list []tasks.JobInput
	for i, j := range o.JobInputs {
		f := jobflags.InputPath{From: j.Pattern, Grouped: o.namesEachInput(j.Pattern)}
		for _, single := range f.Inputs(in) {
			list = append(list, o.JobInputsOf(single)[i])
		}
	}
	return list
}

// markOwnJobInputs records which files from earlier jobs belong to this function call alone, and
// aren't shared by all calls.
func (o *mapOptions) markOwnJobInputs(t *tasks.Task) {
	if t.Callee == nil || len(t.JobInputs) == 0 {
		return
	}

	own := *t.Callee
	shared := o.JobInputsOf(sampleInput(o.width(), 1, 1))
	for _, in := range t.JobInputs {
		if !slices.Contains(shared, in) {
			own.OwnInputs = append(slices.Clip(own.OwnInputs), path.Clean(in.Pattern))
		}
	}
	t.Callee = &own
}

// flagError is an error that stops the submission instead of failing one input's task. It usually
// means that a flag is wrong, so the other inputs would fail too.
type flagError struct{ error }

// outsideError returns the error for a path outside the current directory, which has no name in the
// work directory.
func (p *perInput) outsideError(flag, path string) error {
	var flags []string
	for _, f := range p.files {
		if len(f.To) == 0 {
			flags = append(flags, "-in "+tasks.QuoteWord(f.Flag+":"+jobflags.WithBaseNames(f.Flag)))
		}
	}
	for _, r := range p.results {
		if len(r.To) == 0 {
			flags = append(flags, "-"+resultFlag(r)+" "+tasks.QuoteWord(jobflags.WithBaseNames(r.Flag)+":"+r.Flag))
		}
	}
	return flagError{fmt.Errorf("-%s: %s is outside the current directory, so it needs a name on the worker; hint: use that name in the command, and give it with: %s",
		flag, phrase.Shorten(printable.Text(path), 200), strings.Join(flags, " "))}
}

// variablesOf returns the values of -env for an input, or nil.
func (p *perInput) variablesOf(in *replacement.Input) map[string]string {
	if len(p.env) == 0 {
		return nil
	}

	env := map[string]string{}
	for name, value := range p.env {
		env[name] = value.Fill(in, asIs)
	}
	return env
}

// stdinOf returns the file of -stdin for an input, or "".
func (p *perInput) stdinOf(in *replacement.Input) (string, error) {
	if len(p.stdin) == 0 {
		return "", nil
	}

	file := p.stdin.Fill(in, asIs)
	switch n := len(p.stdin.Split(in)); {
	case n > 1 && !jobflags.Exists(file):
		return "", flagError{fmt.Errorf("-stdin takes one file, but the task has %d values; hint: choose one, as in -stdin {1}, or upload all of them with -in {}", n)}
	case file == "":
		return "", errors.New("-stdin: the file name is empty")
	}
	return file, nil
}

// fillTask sets the directory and the outputs that differ between inputs.
func (p *perInput) fillTask(t *tasks.Task, in *replacement.Input) error {
	if len(p.dir) > 0 {
		t.Dir = p.dir.Fill(in, asIs)
		if !filename.IsAbsSomewhere(t.Dir) {
			return fmt.Errorf("invalid -dir %q: expected an absolute path on the worker", t.Dir)
		}
	}

	if len(p.results) > 0 {
		t.PackOutputs = true
	}

	var own outputs.List
	for r, in := range jobflags.EachFile(p.results, in) {
		pattern := filepath.ToSlash(r.From.Fill(in, jobflags.PatternQuoter.Replace))
		if err := tasks.CheckRemotePath(pattern); err != nil && !r.InProject {
			if name := r.From.Fill(in, asIs); !jobflags.StaysInside(name) {
				return p.outsideError(resultFlag(r), name)
			}
			return fmt.Errorf("-%s: %w", resultFlag(r), err)
		}

		own = append(own, outputs.Pattern{Glob: pattern, Mode: r.Mode})
	}
	outputs.Add(t, own)

	return p.fillTemp(t, in)
}

// addCheckpoints adds the paths of -checkpoint that differ between inputs to a task.
func (p *perInput) addCheckpoints(t *tasks.Task, in *replacement.Input) error {
	if len(p.checkpoints) == 0 {
		return nil
	}

	own := *t.Checkpoint
	own.Paths = slices.Clip(own.Paths)
	for _, w := range p.checkpoints {
		name := filepath.ToSlash(w.Fill(in, asIs))
		if err := tasks.CheckCheckpointPath(name); err != nil {
			return fmt.Errorf("-checkpoint: %w", err)
		}
		own.Paths = append(own.Paths, name)
	}

	t.Checkpoint = &own
	return nil
}

// filesOf returns the files of -in for an input.
func (p *perInput) filesOf(in *replacement.Input) ([]transfer.InputFile, error) {
	files, err := jobflags.FilesOf(p.files, in)

	if outside, ok := errors.AsType[jobflags.OutsideError](err); ok {
		return nil, p.outsideError("in", outside.Name)
	}
	return files, err
}

// resultPlaces returns the local destination of each of an input's result files. It skips globs.
func (p *perInput) resultPlaces(in *replacement.Input, outDir string) []delivery.Place {
	var list []delivery.Place
	seen := map[delivery.Place]bool{}
	for r, in := range jobflags.EachFile(p.results, in) {
		if r.IsPattern() {
			continue
		}

		at := delivery.Place{Name: path.Clean(filepath.ToSlash(r.From.Fill(in, asIs)))}
		at.Here = at.Name
		if len(r.To) > 0 {
			at.Here = r.To.Fill(in, asIs)
		}
		if !filepath.IsAbs(at.Here) {
			at.Here = filepath.Join(outDir, filepath.FromSlash(at.Here))
		}

		if !seen[at] { // several values can name one file, as in {//}/sum
			seen[at] = true
			list = append(list, at)
		}
	}
	return list
}
