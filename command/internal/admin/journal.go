package admin

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// JournalCommand is "scagent journal".
var JournalCommand = cmdutil.WithOptions(journalFlags, runJournal)

var journalVerbs = map[string]func(string) (journal.Report, error){"check": journal.Check, "salvage": journal.Salvage}

func journalFlags(o *cmdutil.Common, f *cmdflag.Set) {
	o.DefineAddr(f)
	f.Finish = checkJournalOperands
}

func checkJournalOperands(operands []string) error {
	switch {
	case len(operands) != 2 || operands[1] == "":
		return errors.New("expected check STATE-DIR, salvage STATE-DIR or backup NEW-DIR")
	case operands[0] == "backup":
	case journalVerbs[operands[0]] == nil:
		return fmt.Errorf("unknown subcommand %q: expected backup, check or salvage", phrase.Shorten(operands[0], 40))
	}
	return nil
}

func runJournal(e *cmdutil.Env, o *cmdutil.Common, operands []string) (int, error) {
	verb, dir := operands[0], operands[1]
	if verb == "backup" {
		return cmdutil.ExitOK, runBackup(e, o, filepath.Clean(dir))
	}
	return checkOrSalvage(e, verb, dir)
}

// checkOrSalvage checks or repairs the journal of a stopped agent. It works directly on the files
// in stateDir.
func checkOrSalvage(e *cmdutil.Env, verb, stateDir string) (int, error) {
	if owner := ownerOfKeeperDir(stateDir); owner != "" && verb == "salvage" {
		h, err := home.Claim(home.Options{StateDir: owner})
		if err != nil {
			return 0, err
		}
		defer h.Release()
	}

	h, err := home.Claim(home.Options{StateDir: stateDir})
	if err != nil {
		return 0, err
	}
	defer h.Release()

	// An agent that is given different certificates becomes a different node, so a state directory
	// can contain several journals.
	dirs, err := filepath.Glob(filepath.Join(h.StateDir, "journal", "*"))
	if err == nil && len(dirs) == 0 {
		err = fmt.Errorf("there is no journal in %s", h.StateDir)
	}

	status := cmdutil.ExitOK
	for _, dir := range dirs {
		report, err := journalVerbs[verb](dir)
		printReport(e, &report)

		hasLostAll := report.Kept != "" && report.Records == 0
		if err == nil && hasLostAll {
			err = errors.New("no records could be recovered, so the journal is now empty; hint: restore a backup, or start the agent without its jobs")
		}
		if err != nil {
			status = e.Fail(err)
		}
	}
	return status, err
}

// ownerOfKeeperDir returns the agent's state directory if dir is the "pool" directory inside it,
// where a keeper stores its copy of the pool's jobs. Otherwise it returns "". A running agent locks
// only the outer directory.
func ownerOfKeeperDir(dir string) string {
	dir, _ = filepath.Abs(dir) // Claim reports a bad path later
	if target, err := filepath.EvalSymlinks(dir); err == nil && filepath.Base(dir) != "pool" {
		dir = target
	}

	_, err := os.Stat(filepath.Join(filepath.Dir(dir), "lock"))
	if err != nil || filepath.Base(dir) != "pool" {
		return ""
	}
	return filepath.Dir(dir)
}

func printReport(e *cmdutil.Env, r *journal.Report) {
	if r.Segments == 0 {
		return
	}
	fmt.Fprintf(e.Stdout, "%d records of node %s in %d files, %d bytes\n", r.Records, r.Node, r.Segments, r.Bytes)
	if r.Torn > 0 {
		fmt.Fprintf(e.Stdout, "the last write is incomplete, so the agent will discard %d bytes when it starts\n", r.Torn)
	}
	for _, d := range r.Damage {
		fmt.Fprintln(e.Stdout, d)
	}
	for _, g := range r.Gaps {
		fmt.Fprintf(e.Stdout, "records %d to %d are missing\n", g.First, g.Last)
	}
	if r.Kept != "" {
		fmt.Fprintf(e.Stdout, "the original files are in %s\n", r.Kept)
	}
}
