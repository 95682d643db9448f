package jobflags

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/programs"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// slowFreezeBytes take long enough for a notice where there is no bar.
const slowFreezeBytes = 500 << 20

// mineFlags defines the flags that need -image mine.
func (o *Environment) mineFlags(f *cmdflag.Set) {
	f.List(&o.image.include, "image-in", "add `PATH` of this host to -image mine, with its private files (repeatable)")
	f.List(&o.image.exclude, "image-exclude", "leave `PATH` out of -image mine (repeatable)")
}

// checkMine rejects flags that need or exclude -image mine.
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
		return errors.New("-entrypoint and -image mine exclude each other: this host has no ENTRYPOINT; give a command")
	}

	for _, path := range o.image.exclude {
		if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("-image-exclude %s: there is no such file or directory; want a path without wildcards", printable.Text(path))
		}
	}
	return nil
}

func ifFileHidesMine(name string) string {
	if name == mine.Name {
		return ", and here that is the name of a file; rename it"
	}
	return ""
}

// checkAgentSendsPrograms spares the user a long wait before the refusal of an older agent.
func checkAgentSendsPrograms(ctx context.Context, c *client.Client) error {
	_, err := c.KeepPack(ctx, strings.Repeat("0", 64), "")
	if cmdutil.LacksRoute(err) {
		return cmdutil.OldAgentError{What: "-image mine"}
	}
	return err
}

// mineOptions returns the options of the snapshot. end removes the bar.
func (o *Job) mineOptions(e *cmdutil.Env) (_ mine.Options, end func()) {
	options := mine.Options{
		Include:  o.image.include,
		Exclude:  o.image.exclude,
		Programs: o.namedPrograms(e.Getenv("HOME")),
		Private:  []string{o.Local.SecretFile(e)},
		Getenv:   e.Getenv,
		System:   e.SystemDirs,
		Waiting:  func() { e.Inform("waiting for another command, which freezes the programs of this host") },
	}
	if o.located != nil {
		options.Project = o.located.Path
	}
	if o.DryRun {
		options.Found = func(parts, largest []catalog.DirSize) { describeSnapshot(e, parts, largest) }
	}

	bar := &freezeBar{env: e}
	options.Progress = bar.update
	return options, bar.clear
}

// namedPrograms returns the words of the line that may be paths of programs.
func (o *Job) namedPrograms(home string) []string {
	words := strings.Fields(o.interpreter)
	if o.Shell == "" && len(o.Operands) > 0 {
		words = append(words, o.Operands[0])
	}
	words = append(words, programs.InLine(o.Shell)...)

	if commands := shell.Commands(o.Shell); len(commands) > 0 {
		first := commands[0][0]
		words = append(words, strings.NewReplacer("~/", home+"/", "$HOME/", home+"/").Replace(first))
	}
	return slices.DeleteFunc(words, func(word string) bool { return !strings.Contains(word, "/") })
}

// ListPrograms writes the directories of -image mine for a dry run that asks no agent.
func (o *Job) ListPrograms(e *cmdutil.Env) error {
	if !o.SendsPrograms() {
		return nil
	}

	options, _ := o.mineOptions(e) // a dry run draws no bar
	if _, err := mine.Fetch(context.Background(), options, nil); err != nil {
		return fmt.Errorf("image %s: %w", mine.Name, err)
	}
	return nil
}

// describeSnapshot writes the directories of a dry run. Standard output has the workers or the lines.
func describeSnapshot(e *cmdutil.Env, parts, largest []catalog.DirSize) {
	var total int64
	for _, p := range parts {
		total += p.Bytes
	}

	list := func(dirs []catalog.DirSize) {
		for _, d := range dirs {
			if d.Path == "/" {
				d.Path = "single files and links"
			}
			fmt.Fprintf(e.Stderr, "%10s  %s\n", humanize.Bytes(uint64(d.Bytes)), printable.Text(d.Path))
		}
	}

	e.Note("-image mine has %s, of which a worker with FUSE fetches only what its tasks read:", humanize.Bytes(uint64(total)))
	list(parts)
	e.Note("its largest directories, for -image-exclude:")
	list(largest)
}

// freezeBar shows the progress of a snapshot.
type freezeBar struct {
	env   *cmdutil.Env
	drawn time.Time // of the last update
}

func (b *freezeBar) update(p mine.Progress) {
	const width = 30

	isFirst := b.drawn.IsZero()
	if time.Since(b.drawn) < pullEvery || b.env.Quiet {
		return
	}
	b.drawn = time.Now()

	total := humanize.Bytes(uint64(p.Bytes))
	if b.env.ErrTerminal {
		done := int(width * p.BytesDone / p.Bytes)
		bar := strings.Repeat("#", done) + strings.Repeat(".", width-done)
		fmt.Fprintf(b.env.Stderr, "\r[%s] freezes my programs: %s of %s\x1b[K", bar, humanize.Bytes(uint64(p.BytesDone)), total)
	} else if isFirst && p.Bytes >= slowFreezeBytes {
		b.env.Inform("freezing %s of programs; later jobs store only what has changed", total)
	}
}

func (b *freezeBar) clear() {
	if b.env.ErrTerminal && !b.drawn.IsZero() {
		fmt.Fprint(b.env.Stderr, "\r\x1b[K")
	}
}
