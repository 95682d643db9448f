package master

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// wantLine checks the Line of the only run, in the list and in its overview.
func wantLine(t *testing.T, m *Master, when, want string) {
	t.Helper()
	runs := m.Runs(10)
	if len(runs) != 1 || runs[0].Line != want {
		t.Fatalf("%s: the runs are %+v, want one with the line %q", when, runs, want)
	}
	if s, _, err := m.Overview(runs[0].Run); err != nil || s.Line != want {
		t.Errorf("%s: the overview has the line %q, %v; want %q", when, s.Line, err, want)
	}
}

// commitWithCommand starts a detached batch of three tasks for numberRunner.
func commitWithCommand(t *testing.T, m *Master, command string) tasks.ID {
	t.Helper()
	o := durableOptions(true)
	o.Command = command
	batch := openNumbers(t, m, o, 3)
	if err := batch.Commit(); err != nil {
		t.Fatal(err)
	}
	return batch.ID()
}

func TestBatchKeepsItsCommandThroughRestarts(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{"echo {.}": "echo {.}", "": "echo 0"} {
		withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
			commitWithCommand(t, b.m, command)
			wantLine(t, b.m, "at first", want)

			b.killMaster()
			b.restartMaster()
			wantLine(t, b.m, "after a restart", want)

			time.Sleep(time.Minute)
			b.killMaster()
			b.restartMaster()
			wantLine(t, b.m, "after its end and a restart", want)
		})
	}
}

func TestGuessedCommandInTotalsIsNotShown(t *testing.T) {
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		id := commitWithCommand(t, b.m, "")
		time.Sleep(time.Minute)
		b.m.syncJournal()

		totals, err := record.Read[record.Totals](b.m.cfg.Journal, record.KindTotals, id)
		if err != nil {
			t.Fatal(err)
		}
		totals.Line = "echo {}"
		totals.Verbatim = false
		b.m.write(journal.Record{Kind: record.KindTotals, ID: id, Value: record.Encode(totals)})
		b.m.syncJournal()

		b.killMaster()
		b.restartMaster()
		wantLine(t, b.m, "with totals of an older version", "echo 0")
	})
}
