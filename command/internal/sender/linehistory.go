package sender

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxLines is how many commands of a directory are remembered.
const maxLines = 32

// lineHistory has the last commands with -reuse in a directory. It only explains why tasks run.
type lineHistory struct {
	file    string
	current pastLine
}

// pastLine has checksums of what the tasks of a command share. It has nothing of secrets.
type pastLine struct {
	Command, Outputs, Setup, Env uint32
	Files                        map[string]uint32 // by path
}

func openLineHistory(file string) *lineHistory {
	return &lineHistory{file: file, current: pastLine{Files: map[string]uint32{}}}
}

func checksum(parts ...any) uint32 { return crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", parts)) }

func (h *lineHistory) addFile(path string, sum digest.Sum) {
	h.current.Files[path] = crc32.ChecksumIEEE(sum[:])
}

// compare says how a command differs from its last use: the last line with that command, or else with its outputs.
func (h *lineHistory) compare(t *tasks.Task, outputs []string, record bool) (why string) {
	now := h.current
	now.Command = checksum(t.Argv, t.Shell, t.Name, t.Source, t.Args, t.Interpreter)
	now.Outputs = checksum(outputs)
	now.Env = checksum(t.Env)
	if t.Setup != nil {
		now.Setup = checksum(t.Setup.Line)
	}

	var lines []pastLine // the newest first
	sums.Load(h.file, &lines)

	i := slices.IndexFunc(lines, func(l pastLine) bool { return l.Command == now.Command })
	if i < 0 {
		i = slices.IndexFunc(lines, func(l pastLine) bool { return l.Outputs == now.Outputs && l.hasFilesOf(now) })
	}
	if i >= 0 {
		why = now.changeSince(lines[i])
	}

	if record {
		lines = slices.DeleteFunc(lines, func(l pastLine) bool { return l.Command == now.Command })
		sums.Store(h.file, append([]pastLine{now}, lines[:min(len(lines), maxLines-1)]...))
	}
	return why
}

func (l pastLine) hasFilesOf(other pastLine) bool {
	return maps.EqualFunc(l.Files, other.Files, func(uint32, uint32) bool { return true })
}

func (l pastLine) changeSince(before pastLine) string {
	var changed []string
	for what, differs := range map[string]bool{
		"the command": l.Command != before.Command,
		"-out":        l.Outputs != before.Outputs,
		"-setup":      l.Setup != before.Setup,
		"-env":        l.Env != before.Env,
	} {
		if differs {
			changed = append(changed, what)
		}
	}

	for _, files := range []map[string]uint32{l.Files, before.Files} {
		for path := range files {
			if l.Files[path] != before.Files[path] {
				changed = append(changed, printable.Text(path))
			}
		}
	}

	slices.Sort(changed)
	changed = slices.Compact(changed)

	const named = 3
	switch n := len(changed); {
	case n == 0:
		return ""
	case n > named:
		changed = append(changed[:named], fmt.Sprintf("%d more", n-named))
	}
	return "changed since the last run: " + strings.Join(changed, ", ")
}
