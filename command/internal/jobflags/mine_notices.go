package jobflags

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// describeSnapshot lists the directories of -image mine for a dry run. It prints to standard error,
// because the dry run's workers or commands go to standard output.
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
			printRow(e, humanize.Bytes(uint64(d.Bytes)), d.Path)
		}
	}

	e.Messages().Print(cmdmsg.Note, "-image mine contains %s (a worker with FUSE downloads only what its tasks read):", humanize.Bytes(uint64(total)))
	list(parts)
	e.Messages().Print(cmdmsg.Note, "its largest directories, which you can skip with -image-exclude:")
	list(largest)
}

// printRow prints a row of a dry run's lists. It bypasses the printer, which would remove the alignment.
func printRow(e *cmdutil.Env, size, path string) {
	fmt.Fprintf(e.Stderr, "scagent: %10s  %s\n", size, printable.Text(path))
}

// describeWithheld lists, for a dry run, the private paths that -image mine skips.
func describeWithheld(e *cmdutil.Env, paths []string) {
	const maxLines = 50

	e.Messages().Print(cmdmsg.Note, "these paths are private, so they are skipped unless you add them with -image-in:")
	for _, path := range abridged(paths, maxLines) {
		printRow(e, "", path)
	}
}

func enteredNotice(dirs []catalog.DirSize) string {
	var names []string
	for _, d := range dirs {
		names = append(names, fmt.Sprintf("%s (%s)", d.Path, humanize.Bytes(uint64(d.Bytes))))
	}
	return "-image mine now includes " + strings.Join(names, ", ") + "; hint: to skip a directory, use -image-exclude PATH"
}

func unsettledNotice(paths []string) string {
	const maxNames = 5

	return "tasks may see missing or mixed versions of files that changed during the -image mine snapshot: " +
		strings.Join(abridged(paths, maxNames), ", ") + "; hint: submit again once they stop changing, or skip them with -image-exclude"
}

// unsentNotice returns a warning about environment variables that tasks won't get with -image mine,
// or "" if the flags already pass them all.
func (o *Job) unsentNotice(variables []mine.UnsentVariable) string {
	var flags string
	for _, v := range variables {
		if o.SetsVariable(v.Name) {
			continue
		}

		flags += " -env " + tasks.QuoteWord(v.Name)
		if v.File != "" {
			flags += " -image-in " + tasks.QuoteWord(v.File)
		}
	}

	if flags == "" {
		return ""
	}
	return "results may differ, because -image mine omits some of your environment variables; hint: add" + flags
}

// abridged returns the first limit items, followed by "and N more" if there are others.
func abridged(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(items[:limit:limit], fmt.Sprintf("and %d more", len(items)-limit))
}

// unableWorkersNotice returns a warning if the pool has no workers, or if none of the workers that
// match target can run -image mine. Otherwise it returns "".
func unableWorkersNotice(ctx context.Context, c *client.Client, target tasks.Target) string {
	const begin = "no worker can run -image mine yet: "

	probe := api.SubmitRequest{Target: target, Wait: time.Nanosecond}
	*probe.Task.Task() = tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}
	plain, err := c.DryRun(ctx, probe)
	if err != nil { // submitting the job will report it
		return ""
	}
	if len(plain.Workers) == 0 {
		return begin + "the pool has no workers; note: the snapshot continues anyway; hint: find out why with: scagent doctor"
	}

	variant := tasks.ImageVariant{Platform: tasks.Platform, Layers: []tasks.Content{{Blob: strings.Repeat("0", 64), Size: 1}}, Snapshot: true}
	probe.Task.Image = &tasks.Image{Name: mine.Name, Variants: []tasks.ImageVariant{variant}}
	withImage, err := c.DryRun(ctx, probe)
	if err != nil || slices.ContainsFunc(withImage.Workers, func(w api.DryRunWorker) bool { return w.Takes }) {
		return ""
	}

	for _, w := range withImage.Workers {
		if slices.ContainsFunc(plain.Workers, func(p api.DryRunWorker) bool { return p.ID == w.ID && p.Takes }) {
			return begin + w.Name + " is " + w.Why + "; note: the snapshot continues anyway; " +
				"note: the agent must be able to mount, as root on its host or in a privileged container; " +
				`hint: run "scagent doctor" on ` + w.Name + " for a fix, or use -setup instead of an image"
		}
	}
	return ""
}
