package notice

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/mine/missed"
	"github.com/scagent/scagent/tasks"
)

const (
	maxMissedPaths   = 12  // paths of each kind that one notice lists
	maxGatheredPaths = 200 // paths collected for one job
)

// readMissedPaths adds a notice about files that a task looked for but didn't find in -image mine,
// although they exist on this host.
func (r *reading) readMissedPaths() {
	if r.cause.MissedPaths == "" || !canSendPrograms {
		return
	}

	if found := missed.Find(r.cause.MissedPaths); found.Len() > 0 {
		r.notices = append(r.notices, missedNotice(found, r.IsCall))
	}
}

// gatherMissed adds the paths in n to the job's collection, and returns a notice that covers all
// tasks so far. isDue says whether to show it now. That is true only for the first one, except in
// Python or Node.js calls, whose job may never end.
func (p *Printer) gatherMissed(n Notice, c Context) (_ Notice, isDue bool) {
	isFirst := p.missed.Len() == 0
	if p.missed.Len() < maxGatheredPaths {
		p.missed = p.missed.With(*n.found)
	}
	return missedNotice(p.missed, c.IsCall), isFirst || c.IsCall
}

// Finish must be called after the last task. It shows the notice about missed paths again if later
// tasks have added paths. p may be nil.
func (p *Printer) Finish() {
	if p != nil && p.missed.Len() > 0 {
		p.show(missedNotice(p.missed, false))
	}
}

func missedNotice(found missed.Findings, isCall bool) Notice {
	text := "results may differ, because tasks looked for files on this host that -image mine doesn't include"
	if len(found.Listed) > 0 {
		text += "; note: they listed " + listPaths(found.Listed, ", ", tasks.QuoteWord) + ", where they see only the files added with -image-in"
	}
	if len(found.Private) > 0 {
		text += "; note: these paths are private, and are uploaded only if you add them: " + listPaths(found.Private, ", ", tasks.QuoteWord)
	}

	if len(found.Public) > maxMissedPaths {
		text += "; hint: too many files are missing to list them all, so add their directory"
	}
	if slices.ContainsFunc(found.Public, isDir) {
		text += "; hint: check a directory before you add it, because its private files are uploaded too"
	}

	switch {
	case len(found.Public) > 0 && isCall:
		text += "; hint: add to the flags: " + listPaths(found.Public, ", ", func(path string) string { return fmt.Sprintf(`"-image-in", %q`, path) })
	case len(found.Public) > 0:
		text += "; hint: add " + listPaths(found.Public, " ", func(path string) string { return "-image-in " + tasks.QuoteWord(path) })
	}
	return Notice{Code: MissedPaths, Text: text, topic: text, found: &found}
}

func isDir(path string) bool {
	info, err := os.Lstat(path + "/.")
	return err == nil && info.IsDir()
}

func listPaths(paths []string, separator string, format func(string) string) string {
	var words []string
	for _, path := range paths[:min(len(paths), maxMissedPaths)] {
		words = append(words, format(path))
	}
	return strings.Join(words, separator)
}
