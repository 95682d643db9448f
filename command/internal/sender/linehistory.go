package sender

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxLines is how many commands are remembered for each directory.
const maxLines = 32

// lineHistory remembers the latest -reuse commands in a directory. It is used only to explain why
// tasks have to run.
type lineHistory struct {
	file    string
	lines   []pastLine // the newest first
	current pastLine
	reason  reuse.Reason // a reason that applies to all tasks of the current command

	inputs       map[uint64]inputPrint // the command's inputs, by hash
	hasNewInputs bool
}

// pastLine holds checksums of what the tasks of one command have in common. Secret variables aren't
// included.
type pastLine struct {
	Command, Outputs, Setup, Env uint32
	Image, Commit, Need, Target  uint32 // zero in entries that were saved without them

	Files map[string]uint32 // by path
}

// inputPrint has checksums of the files of one task.
type inputPrint struct{ Contents, Modes, Tree uint32 }

func openLineHistory(file string) *lineHistory {
	return &lineHistory{file: file, current: pastLine{Files: map[string]uint32{}}}
}

func checksum(parts ...any) uint32 { return crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", parts)) }

func (h *lineHistory) addFile(path string, sum digest.Sum) {
	h.current.Files[path] = crc32.ChecksumIEEE(sum[:])
}

// compare returns a message that says what has changed since the command was last used, or "". It
// compares with the latest entry that has the same command or, failing that, the same outputs and
// file names.
func (h *lineHistory) compare(s *tasks.Submission, outputs []string) (notice string) {
	now := &h.current
	now.describe(s, outputs)

	h.inputs = map[uint64]inputPrint{}
	sums.Load(h.file, &h.lines)

	i := slices.IndexFunc(h.lines, now.hasCommandOf)
	if i < 0 {
		i = slices.IndexFunc(h.lines, func(l pastLine) bool { return l.Outputs == now.Outputs && l.hasFilesOf(now) })
		h.hasNewInputs = true
	}
	if i < 0 {
		return ""
	}

	sums.Load(h.inputsFile(h.lines[i]), &h.inputs)

	var changed []string
	changed, h.reason = now.changesSince(&h.lines[i])
	if len(changed) == 0 {
		return ""
	}
	return "changed since the last job: " + firstNames(changed)
}

func (h *lineHistory) inputsFile(l pastLine) string {
	if h.file == "" {
		return ""
	}
	return fmt.Sprintf("%s-%08x", h.file, l.Command)
}

// compareInput returns the reason why an input's task would have to run, and records the input's
// current checksums.
func (h *lineHistory) compareInput(input string, now inputPrint) reuse.Reason {
	key := fnv.New64a()
	key.Write([]byte(input))

	before, isKnown := h.inputs[key.Sum64()]
	h.inputs[key.Sum64()] = now
	h.hasNewInputs = h.hasNewInputs || !isKnown || before != now

	switch {
	case !isKnown:
		return reuse.New
	case h.reason != "":
		return h.reason
	case before.Contents != now.Contents:
		return reuse.Input
	case before.Modes != now.Modes:
		return reuse.Mode
	case before.Tree != now.Tree:
		return reuse.ModeOrLink
	}
	return reuse.Missing
}

// printOf returns the checksums for a task with placeholders, and for the files that only it has.
func printOf(t *tasks.Task, own map[string]digest.Sum) (p inputPrint) {
	ofFile := func(name string, sum digest.Sum) uint32 { return crc32.ChecksumIEEE(append(sum[:], name...)) }

	for path, sum := range own {
		p.Contents += ofFile(path, sum)
	}
	for i := range t.Inputs {
		in := &t.Inputs[i]
		p.Contents += ofFile(in.Name, digest.OfContent(&in.Content))
		p.Modes += crc32.Update(in.Mode, crc32.IEEETable, []byte(in.Name))
	}
	if t.Stdin != nil {
		p.Contents += ofFile("", digest.OfContent(t.Stdin))
	}
	if t.Tree != nil {
		p.Tree = ofFile("", digest.OfContent(t.Tree))
	}
	return p
}

// save writes the current command to the history file. It does nothing unless compare has been
// called.
func (h *lineHistory) save() {
	if h.inputs == nil {
		return
	}
	if h.hasNewInputs {
		sums.Store(h.inputsFile(h.current), h.inputs)
	}

	lines := append([]pastLine{h.current}, slices.DeleteFunc(h.lines, h.current.hasCommandOf)...)
	if len(lines) > maxLines {
		os.Remove(h.inputsFile(lines[maxLines]))
		lines = lines[:maxLines]
	}
	sums.Store(h.file, lines)
}

func (l *pastLine) describe(s *tasks.Submission, outputs []string) {
	t := &s.Task
	l.Command = checksum(t.Argv, t.Shell, t.Name, t.Source, t.Args, t.Interpreter)
	l.Outputs = checksum(outputs)
	l.Env = checksum(t.Env)
	if t.Setup != nil {
		l.Setup = checksum(t.Setup.Line)
	}

	l.Image = checksum(cmp.Or(t.Image, &tasks.Image{}).Digest)
	l.Commit = checksum(t.URL, t.Ref)
	l.Need = checksum(s.Options.Need, s.Options.Slots)
	l.Target = checksum(s.Target.On, s.Target.Where, s.Target.Except, s.Target.Trusted)
}

func (l *pastLine) hasCommandOf(other pastLine) bool { return l.Command == other.Command }

func (l *pastLine) hasFilesOf(other *pastLine) bool {
	return maps.EqualFunc(l.Files, other.Files, func(uint32, uint32) bool { return true })
}

// changesSince returns the options and files that differ from before, and the reuse.Reason for the
// first difference.
func (l *pastLine) changesSince(before *pastLine) (changed []string, reason reuse.Reason) {
	add := func(differs bool, name string, r reuse.Reason) {
		if differs {
			changed = append(changed, printable.Text(name))
			reason = cmp.Or(reason, r)
		}
	}

	add(l.Command != before.Command, "the command", reuse.Command)
	add(l.Outputs != before.Outputs, "-out", reuse.Outputs)
	add(l.Setup != before.Setup, "-setup", reuse.Setup)
	add(l.Env != before.Env, "-env", reuse.Variables)

	if before.Target != 0 {
		add(l.Image != before.Image, "the image", reuse.Image)
		add(l.Commit != before.Commit, "the commit", reuse.Commit)
		add(l.Need != before.Need, "-need or -slots", reuse.Need)
		add(l.Target != before.Target, "the choice of workers", reuse.Target)
	}

	for _, files := range []map[string]uint32{l.Files, before.Files} {
		for path := range files {
			add(l.Files[path] != before.Files[path], path, reuse.Input)
		}
	}
	return changed, reason
}

// firstNames sorts names, and lists a few of them.
func firstNames(names []string) string {
	const named = 3

	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > named {
		names = append(names[:named], fmt.Sprintf("%d more", len(names)-named))
	}
	return strings.Join(names, ", ")
}
