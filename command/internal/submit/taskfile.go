package submit

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// requestOfFile returns the request and the task builder for -task. Each field in the file has the
// same effect as its flag, including any part that this command carries out instead of the agent.
func (o *Options) requestOfFile(stdin io.Reader, note func(string)) (*api.SubmitRequest, *taskbuild.Builder, error) {
	r := &api.SubmitRequest{}
	if err := o.readTaskFile(o.task, stdin, r); err != nil {
		return nil, nil, err
	}

	o.AdoptOptions(r.Options)

	t := r.Task.Task()
	outputs := t.AllOutputs()
	if o.Flags.IsSet("out-dir") && len(outputs)+len(o.Outputs)+len(o.Temp) == 0 && !o.HasProject() {
		return nil, nil, jobflags.ErrOutDirAlone
	}

	named := &namedInputs{dir: filepath.Dir(o.task), note: note, given: map[string]tasks.Input{}}
	t.Inputs = named.moveLocal(t.Inputs, &o.Inputs)
	if t.Setup != nil {
		t.Setup.Inputs = named.moveLocal(t.Setup.Inputs, &o.SetupInputs)
	}

	shared, err := o.SharedWith(*t, note)
	if err != nil {
		return nil, nil, err
	}
	shared.Script = o.taskScript
	shared.Terms.Script = "-task: " + o.task

	b, err := o.readWithStdin(shared, stdin)
	if err != nil {
		return nil, nil, err
	}

	t = &b.Task

	named.restoreAttributes(t.Inputs)
	if t.Setup != nil {
		named.restoreAttributes(t.Setup.Inputs)
	}

	// Add the file's output patterns to o only now, because the task already has them, and the file
	// decides pack_outputs.
	o.Outputs = append(o.Outputs, outputs...)

	r.Target = o.overrideTarget(r.Target, note)
	o.Target = r.Target
	return r, b, nil
}

// namedInputs finds the files for the inputs of a task file that have a name and no content.
type namedInputs struct {
	dir   string // the task file's directory
	note  func(string)
	given map[string]tasks.Input // those inputs, by name
}

// moveLocal adds the inputs that name files of this host to a list of files to send, and returns the others.
func (n *namedInputs) moveLocal(inputs []tasks.Input, files *[]transfer.InputFile) (others []tasks.Input) {
	isSent := map[string]bool{} // names uploaded by a flag, which overrides the task file
	for _, file := range *files {
		isSent[file.Name] = true
	}

	for _, in := range inputs {
		hasContent := in.Inline != nil || in.Blob != "" || !fs.FileMode(in.Mode).IsRegular()
		if hasContent || tasks.CheckPath(in.Name) != nil { // the agent rejects a bad name
			others = append(others, in)
			continue
		}

		in.Name = path.Clean(in.Name)
		if isSent[in.Name] {
			continue
		}

		_, isRepeated := n.given[in.Name]
		n.given[in.Name] = in
		if file, found := n.find(in.Name); found {
			*files = append(*files, file)
			continue
		}

		others = append(others, in)
		if !isRepeated {
			n.note(fmt.Sprintf(`-task: %s doesn't exist, so the task gets an empty file; hint: if you meant that, add "content_base64": "" to the input`,
				filepath.Join(n.dir, filepath.FromSlash(in.Name))))
		}
	}
	return others
}

// find looks for the named file next to the task file, and then in the current directory. Failing
// that, it treats name as a glob if it is one.
func (n *namedInputs) find(name string) (file transfer.InputFile, found bool) {
	for _, dir := range []string{n.dir, "."} {
		at := filepath.Join(dir, filepath.FromSlash(name))
		if _, err := os.Lstat(at); err == nil {
			return transfer.InputFile{Path: at, Name: name}, true
		}
	}
	if !filetree.IsPattern(name) {
		return file, false
	}

	below, _ := transfer.SplitPattern(name)
	file.Name = cmp.Or(below, ".")
	file.Path = filepath.Join(n.dir, filepath.FromSlash(name))
	file.Pattern = path.Join(jobflags.PatternQuoter.Replace(filepath.ToSlash(n.dir)), name)
	return file, true
}

// restoreAttributes gives packed inputs the mode and the time that the task file has for them.
func (n *namedInputs) restoreAttributes(inputs []tasks.Input) {
	for i := range inputs {
		given := n.given[inputs[i].Name]
		inputs[i].Mode = cmp.Or(given.Mode, inputs[i].Mode)
		if !given.ModTime.IsZero() {
			inputs[i].ModTime = given.ModTime
		}
	}
}

// overrideTarget returns the target of a task file with the flags applied. -on, -all and -where
// replace everything in it except whom it trusts.
func (o *Options) overrideTarget(target tasks.Target, note func(string)) tasks.Target {
	target.Trusted = target.Trusted || o.Target.Trusted
	target.SecretsToAnyHost = target.SecretsToAnyHost || o.Target.SecretsToAnyHost

	if len(o.Flags.Given("on", "all", "where")) > 0 {
		replaced := o.Target
		replaced.Trusted = target.Trusted
		replaced.SecretsToAnyHost = target.SecretsToAnyHost
		return replaced
	}

	if len(target.On) > 0 {
		target.On = o.remainingNames(target.On)
		if len(target.On) == 0 {
			target.Force = false
			note("your flags replace the workers listed in the -task file; hint: to choose among those workers, use -on")
		}
	}

	takesEveryMatch := (target.All || target.Where != "") && target.N == 0 && target.Percent == 0
	switch {
	case len(o.Flags.Given("one", "n")) > 0:
		target.N = o.Target.N
		target.Percent = o.Target.Percent
	case o.Target.Prefer != "" && takesEveryMatch: // -prefer implies choosing one worker
		target.N = 1
	}

	target.Prefer = cmp.Or(o.Target.Prefer, target.Prefer)
	target.Except = append(target.Except, o.Target.Except...)
	return target
}

// remainingNames returns the task file's workers that remain after the flags are applied. A target
// can't choose among named workers, so with -one, -n or -prefer none remain.
func (o *Options) remainingNames(names []string) []string {
	if len(o.Flags.Given("one", "n", "prefer")) > 0 {
		return nil
	}

	var remaining []string
	for _, name := range names {
		if !slices.Contains(o.Target.Except, name) {
			remaining = append(remaining, name)
		}
	}
	return remaining
}
