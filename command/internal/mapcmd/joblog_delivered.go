package mapcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// readDelivered returns the joblog rows of the tasks whose changes were applied to the project in
// earlier runs with this joblog, by input number. Without -resume, it deletes the stored rows
// instead. Call it before opening the joblog.
func readDelivered(o *mapOptions, p *tasks.Project) (map[int]string, error) {
	if p == nil {
		return nil, nil
	}
	if !o.DryRun {
		inplace.NoteRun(p)
	}

	if resumes := (o.resume || o.resumeFailed) && isRegular(o.joblog); !resumes {
		inplace.ForgetRows(p)
		return nil, nil
	}

	rows, err := inplace.DeliveredRows(p)
	delivered := map[int]string{}
	for _, row := range rows {
		if seq, _, _, err := parseJob(row); err == nil {
			delivered[seq] = row
		}
	}
	return delivered, err
}

// addDelivered marks as done the tasks that have already changed the project, but are missing from
// the joblog.
func (l *joblog) addDelivered() {
	for _, row := range l.deliveredRows() {
		seq, ok, command, _ := parseJob(strings.TrimSuffix(row, "\n")) // readDelivered has checked it
		l.done.add(seq, ok, command)
	}
}

// writeDelivered adds the missing rows of tasks that have already changed the project to the
// joblog, and tells the user.
func (l *joblog) writeDelivered() {
	n := len(l.delivered)
	if n == 0 {
		return
	}

	l.out.WriteString(strings.Join(l.deliveredRows(), ""))
	l.note(fmt.Sprintf("%d more %s already changed the project, so %s won't run again",
		n, phrase.Plural(n, "task has", "tasks have"), phrase.Plural(n, "it", "they")))
}

func (l *joblog) deliveredRows() []string {
	return lists.Map(slices.Sorted(maps.Keys(l.delivered)), func(seq int) string { return l.delivered[seq] })
}

// forgetDelivered discards the project's separate record of applied tasks. Call it once the joblog
// has all their rows. The user can then delete a row to run its task again.
func (l *joblog) forgetDelivered() {
	if l.project == nil {
		return
	}
	if err := l.file.Sync(); err == nil {
		inplace.ForgetRows(l.project)
	}
}
