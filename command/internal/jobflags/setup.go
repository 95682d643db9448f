package jobflags

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// SetupOptions holds the values of -setup, -setup-timeout and -setup-copy.
type SetupOptions struct {
	Line    string
	Timeout time.Duration
	copy    bool
}

// Errors about -setup and -setup-in.
var (
	ErrSetupInDiffers = errors.New("placeholders aren't allowed, because all tasks share one setup; hint: upload each input's file with -in")
	errSetupInAlone   = errors.New("-setup-in needs -setup; hint: to upload a file for the task, use -in")
)

// setupFlags defines the flags of a setup.
func (o *Job) setupFlags(f *cmdflag.Set) {
	f.Text(&o.Setup.Line, "setup", "run the shell command `LINE`, such as 'npm ci', once on each worker, and start each task in its own copy of the resulting directory. Workers on which the setup fails get no tasks. To see its output, use scagent logs -stream setup")
	f.Add(cmdflag.FuncValue(o.AddSetupInput), "setup-in", "`FILE|GLOB[:NAME]`: give the setup only these files or directories, so that changes to other files do not make it run again; tasks get them too (repeatable; default: the -in files that all tasks share, and the -git commit)")
	f.Duration(&o.Setup.Timeout, "setup-timeout", "stop the setup after `DURATION` (default: the same as -timeout)")
	f.Bool(&o.Setup.copy, "setup-copy", "give each task a plain copy of the setup's directory instead of an overlay mount; this is slower, but lets ssh, set-id programs and docker run -v work")
}

// AddSetupInput parses a -setup-in value, which is either a local file or ID:PATTERN for the files
// of an earlier job. -after must have been parsed already.
func (o *Job) AddSetupInput(s string) error {
	if o.AddJobInput(s, PlainWord) {
		o.JobInputs[len(o.JobInputs)-1].ForSetup = true
		return nil
	}
	return o.addInputTo(&o.SetupInputs, s)
}

// PlainWord returns a word without replacement strings.
func PlainWord(s string) replacement.Word { return replacement.Word{{Text: s}} }

// CheckSetupLine rejects a -setup that has no command.
func (o *Job) CheckSetupLine() error {
	if o.Flags.IsSet("setup") && strings.TrimSpace(o.Setup.Line) == "" {
		return errors.New("-setup is empty: expected a shell command, such as 'npm ci'")
	}
	return nil
}

// checkSetup rejects flags that contradict -setup.
func (o *Job) checkSetup() error {
	if err := o.CheckSetupLine(); err != nil {
		return err
	}

	hasSetup := o.Setup.Line != ""
	functions := o.Flags.Given("js", "func")
	switch {
	case !hasSetup && o.Flags.IsSet("setup-in") && !o.hasTaskFile():
		return errSetupInAlone
	case hasSetup && len(functions) > 0:
		return fmt.Errorf("-setup can't be used with %s, because the function has no work directory; hint: run a command instead", functions[0])
	case hasSetup && o.Flags.IsSet("dir"):
		return errors.New("-setup can't be used with -dir, because each task runs in a copy of the setup's directory")
	}
	return nil
}

// setSetup sets the fields of the task's setup, apart from its files.
func (o *Job) setSetup(t *tasks.Task) error {
	if o.Setup.Line != "" {
		if t.Setup == nil {
			t.Setup = &tasks.Setup{}
		}
		t.Setup.Line = o.Setup.Line
	}

	hasFiles := o.Flags.IsSet("setup-in")
	switch {
	case t.Setup != nil:
		t.Setup.Apart = t.Setup.Apart || hasFiles
		t.Setup.Timeout = cmp.Or(o.Setup.Timeout, t.Setup.Timeout)
		t.Setup.Copy = t.Setup.Copy || o.Setup.copy
	case hasFiles:
		return errSetupInAlone
	default:
		return o.checkWithoutSetup()
	}

	if hasFiles && t.URL != "" {
		t.Setup.WithoutCommit = true
	}
	return nil
}
