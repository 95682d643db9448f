package jobflags

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// mineFlags defines the flags that need -image mine.
func (o *Environment) mineFlags(f *cmdflag.Set) {
	f.List(&o.image.include, "image-in", "add `PATH` on this host to -image mine, including any private files in it (repeatable)")
	f.List(&o.image.exclude, "image-exclude", "exclude `PATH` from -image mine (repeatable)")
}

// checkMine rejects flags that require -image mine if it is missing, and flags that conflict with
// it if it is given.
func (o *Job) checkMine() error {
	if !o.SendsPrograms() {
		if given := o.Flags.Given("image-in", "image-exclude"); len(given) > 0 {
			return fmt.Errorf("%s needs -image mine%s", given[0], ifFileHidesMine(o.image.name))
		}
		return nil
	}

	if err := mine.CheckHost(); err != nil {
		return fmt.Errorf("-image mine: %w", err)
	}
	if o.image.entrypoint {
		return errors.New("-entrypoint can't be used with -image mine, which has no ENTRYPOINT; hint: give a command instead")
	}

	for _, path := range o.image.exclude {
		if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("-image-exclude %s: no such file or directory; hint: give a path without wildcards", printable.Text(path))
		}
	}
	return nil
}

func ifFileHidesMine(name string) string {
	if name == mine.Name {
		return `, but here "mine" is the name of a file; hint: rename that file`
	}
	return ""
}

// mineOptions returns the options of the snapshot.
func (o *Job) mineOptions(e *cmdutil.Env) mine.Options {
	commands := o.calledPrograms(e.Getenv("HOME"))
	isName := func(word string) bool { return !strings.Contains(word, "/") }

	options := mine.Options{
		Include:  o.image.include,
		Exclude:  o.image.exclude,
		Programs: slices.DeleteFunc(slices.Clone(commands), isName),
		Commands: slices.Compact(slices.Sorted(slices.Values(commands))),
		Private:  []string{o.Local.SecretFile(e)},
		Getenv:   e.Getenv,
		System:   e.SystemDirs,
		Waiting:  func() { e.Status("waiting for another command to finish its snapshot of this host's programs") },

		Entered:   func(dirs []catalog.DirSize) { o.informOf(e, cmdmsg.Note, enteredNotice(dirs)) },
		Unsettled: func(paths []string) { o.warnOf(e, unsettledNotice(paths)) },
		Unsent:    func(variables []mine.UnsentVariable) { o.warnOf(e, o.unsentNotice(variables)) },
	}
	if o.located != nil {
		options.Project = o.located.Path
	}
	if o.DryRun {
		options.Found = func(parts, largest []catalog.DirSize) {
			o.image.line.clear()
			describeSnapshot(e, parts, largest)
		}
		options.Withheld = func(paths []string) { describeWithheld(e, paths) }
	}
	return options
}

// freezeProgress returns the progress callback for the -image mine snapshot. Before the first file
// is read, the callback warns if no worker could use the snapshot.
func (o *Job) freezeProgress(ctx context.Context, e *cmdutil.Env, c *client.Client) func(mine.Progress) {
	checkWorkers := sync.OnceFunc(func() { o.informOf(e, cmdmsg.Warning, unableWorkersNotice(ctx, c, o.Target)) })
	bar := &freezeBar{env: e}

	return func(p mine.Progress) {
		checkWorkers()
		bar.update(p)
	}
}

// calledPrograms returns the words of the command that may be names or paths of programs.
func (o *Job) calledPrograms(home string) []string {
	words := strings.Fields(o.interpreter)
	if o.Shell == "" && len(o.Operands) > 0 {
		words = append(words, o.Operands[0])
	}
	words = append(words, programs.InLine(o.Shell)...)

	if commands := shell.Commands(o.Shell); len(commands) > 0 {
		first := commands[0][0]
		words = append(words, strings.NewReplacer("~/", home+"/", "$HOME/", home+"/").Replace(first))
	}
	return words
}

// ListPrograms prints the directories that -image mine would include. It is for a dry run that
// doesn't contact an agent.
func (o *Job) ListPrograms(e *cmdutil.Env) error {
	if !o.SendsPrograms() {
		return nil
	}

	options := o.mineOptions(e)
	if _, err := mine.Fetch(context.Background(), options, nil); err != nil {
		return fmt.Errorf("image %s: %w", mine.Name, err)
	}
	return nil
}
