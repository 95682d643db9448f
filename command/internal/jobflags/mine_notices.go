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
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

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

	e.Warn("-image mine has %s, of which a worker with FUSE fetches only what its tasks read:", humanize.Bytes(uint64(total)))
	list(parts)
	e.Warn("its largest directories, for -image-exclude:")
	list(largest)
}

// describeWithheld continues describeSnapshot.
func describeWithheld(e *cmdutil.Env, paths []string) {
	const maxLines = 50

	e.Warn("these stay here, because other users may not read them; -image-in PATH adds one:")
	for _, path := range abridged(paths, maxLines) {
		fmt.Fprintf(e.Stderr, "%10s  %s\n", "", printable.Text(path))
	}
}

func enteredNotice(dirs []catalog.DirSize) string {
	var names []string
	for _, d := range dirs {
		names = append(names, fmt.Sprintf("%s (%s)", d.Path, humanize.Bytes(uint64(d.Bytes))))
	}
	return "-image mine now includes " + strings.Join(names, ", ") + "; -image-exclude PATH leaves a directory out"
}

func unsettledNotice(paths []string) string {
	const maxNames = 5

	return "files kept changing while -image mine was frozen, so tasks may lack them or see mixed versions: " +
		strings.Join(abridged(paths, maxNames), ", ") + "; submit again after an upgrade, or leave them out with -image-exclude"
}

// unsentNotice returns "" if the line gives all variables.
func (o *Job) unsentNotice(variables []mine.UnsentVariable) string {
	var flags string
	for _, v := range variables {
		if _, isGiven := o.env[v.Name]; isGiven || slices.Contains(o.secretNames, v.Name) {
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
	return "the command can read variables of yours that -image mine lacks, so results may differ; add:" + flags
}

// abridged replaces the items beyond a limit with their number.
func abridged(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(items[:limit:limit], fmt.Sprintf("and %d more", len(items)-limit))
}

// unableWorkersNotice returns "" unless the pool has no workers, or the snapshot rules out all that match a target.
func unableWorkersNotice(ctx context.Context, c *client.Client, target tasks.Target) string {
	const begin = "no worker can run -image mine yet, but the freeze goes on: "

	probe := api.SubmitRequest{Target: target, Wait: time.Nanosecond}
	probe.Task.Task = tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}
	plain, err := c.DryRun(ctx, probe)
	if err != nil { // the submission reports it
		return ""
	}
	if len(plain.Workers) == 0 {
		return begin + "the pool has no workers; see: scagent doctor"
	}

	variant := tasks.ImageVariant{Platform: tasks.Platform, Layers: []tasks.Content{{Blob: strings.Repeat("0", 64), Size: 1}}, Snapshot: true}
	probe.Task.Task.Image = &tasks.Image{Name: mine.Name, Variants: []tasks.ImageVariant{variant}}
	withImage, err := c.DryRun(ctx, probe)
	if err != nil || slices.ContainsFunc(withImage.Workers, func(w api.DryRunWorker) bool { return w.Takes }) {
		return ""
	}

	for _, w := range withImage.Workers {
		if slices.ContainsFunc(plain.Workers, func(p api.DryRunWorker) bool { return p.ID == w.ID && p.Takes }) {
			return begin + w.Name + " is " + w.Why + "; an agent needs the right to mount, as root on its host or in a privileged container; " +
				"scagent doctor on " + w.Name + " gives the remedy there, and -setup needs no image"
		}
	}
	return ""
}
