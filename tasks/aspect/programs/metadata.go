package programs

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// Expect records in t the programs that the worker should have, a subset of the result of Needed.
// It does not change other copies of t.
func Expect(t *tasks.Task, names []string) {
	t.Notes = t.Notes.With(taskmeta.Programs, strings.Join(names, " "))
}

// Expected returns the programs that Expect recorded in t. It omits programs that the command no
// longer calls, because a retry may replace the command. locate returns the file for a script's
// relative path, or "".
func Expected(t *tasks.Task, locate func(script string) string) []string {
	recorded := strings.Fields(t.Notes[taskmeta.Programs])
	if len(recorded) == 0 {
		return nil
	}
	return slices.DeleteFunc(NeededBy(t, t.Shell, locate), func(name string) bool { return !slices.Contains(recorded, name) })
}

// NeededBy returns the programs that t needs, as found by Needed, together with the shell in
// t.Interpreter, if any. line is t.Shell, with or without its inputs.
func NeededBy(t *tasks.Task, line string, locate func(script string) string) []string {
	names := Needed(line, t.Argv, locate)
	if line != "" && plainName.MatchString(t.Interpreter) && !slices.Contains(names, t.Interpreter) {
		return append([]string{t.Interpreter}, names...)
	}
	return names
}

// AskForBuilds makes the worker set tasks.Cause.Builds. It does not change other copies of t.
func AskForBuilds(t *tasks.Task) { t.Notes = t.Notes.With(taskmeta.ReportBuilds, "1") }

// HasRequest reports whether the submitter has called Expect or AskForBuilds.
func HasRequest(t *tasks.Task) bool {
	return t.Notes[taskmeta.Programs] != "" || t.Notes[taskmeta.ReportBuilds] != ""
}

// ToIdentify returns the programs whose builds the worker reports.
func ToIdentify(t *tasks.Task) []string {
	switch {
	case t.Notes[taskmeta.ReportBuilds] == "":
		return nil
	case t.Shell != "":
		return InLine(t.Shell)
	case len(t.Argv) > 0 && plainName.MatchString(t.Argv[0]):
		return t.Argv[:1]
	}
	return nil
}

// MarkUnsentInput records that the submitter may have standard input which t doesn't get. Reading
// it then fails, instead of giving an empty input. It does not change other copies of t.
func MarkUnsentInput(t *tasks.Task) { t.Notes = t.Notes.With(taskmeta.UnsentStdin, "1") }

// OfferInput names the stream from which t, which has unsent input, may get that input after all. The
// stream is on the task's master, and lasts only as long as the command that has submitted the task.
func OfferInput(t *tasks.Task, stream string) { t.Notes = t.Notes.With(taskmeta.OfferedStdin, stream) }

// OfferedInput returns the name that was passed to OfferInput, or "".
func OfferedInput(t *tasks.Task) string {
	if name := t.Notes[taskmeta.OfferedStdin]; tasks.IsHash(name) {
		return name
	}
	return ""
}

// HasUnsentInput reports whether MarkUnsentInput was called.
func HasUnsentInput(t *tasks.Task) bool { return t.Notes[taskmeta.UnsentStdin] != "" }
