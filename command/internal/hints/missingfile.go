package hints

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MissingFiles prints a hint when a task fails because a file is missing on the worker. It
// recognizes local files that weren't uploaded, and patterns that only a shell would have expanded.
// It prints at most one hint.
type MissingFiles struct {
	Said bool
	// SystemOf returns the GOOS of a worker, or "" if that is unknown. It may be nil.
	SystemOf func(worker string) string

	env     *cmdutil.Env
	o       *jobflags.Job
	project *projectdir.Listing // may be nil
	tails   map[int][]byte      // the end of the standard error of tasks, by index
}

// NewMissingFiles returns a MissingFiles for a job. With -q, it prints nothing.
func NewMissingFiles(e *cmdutil.Env, o *jobflags.Job, project *projectdir.Listing) MissingFiles {
	return MissingFiles{Said: e.Quiet, env: e, o: o, project: project, tails: map[int][]byte{}}
}

// maxTail limits the part of a task's standard error that is examined.
const maxTail = 2 << 10

// missingFile matches the error messages of programs about a missing file.
var missingFile = text.MustCompile(`(?i)no such file|not found|not exist|cannot (find|open|access|stat|read)|can't (find|open|read)|could not (find|open|read)|unable to (find|open|read)|enoent`)

// Event remembers the last maxTail bytes of each task's standard error.
func (h *MissingFiles) Event(e *api.StreamEvent) {
	if h.Said {
		return
	}
	switch {
	case e.Type == api.StreamOutput && e.Stream == follow.Stderr:
		tail := append(h.tails[e.Index], e.DataBase64...)
		h.tails[e.Index] = tail[max(0, len(tail)-maxTail):]
	case e.Type == api.StreamAgain:
		delete(h.tails, e.Index)
	}
}

// forShell matches a word that a shell would replace by the names of files.
var forShell = text.MustCompile(`[*?[]|^~(/|$)|\$\w`)

// Say prints a hint if the task in the result event e failed because a file was missing. It looks
// for the first of words that the task's standard error reports as missing. For a local file, it
// prints how(i), the advice on uploading words[i]. For a pattern, it explains how to have it
// expanded. typed is the command as the user typed it, if it ran without a shell.
func (h *MissingFiles) Say(out *follow.Streams, e *api.StreamEvent, words, typed []string, sent []transfer.InputFile, how func(i int) string) {
	tail := h.tailOf(e)
	delete(h.tails, e.Index)

	commandFailed := outcome.ExitStatus(e.Result) != cmdutil.ExitOK && e.Result.Reason != tasks.SetupFailed
	if h.Said || !commandFailed || outcome.Cancelled(e.Result) {
		return
	}

	if hint := cmp.Or(h.aboutEmptiedDir(string(tail), words), h.aboutMacFile(string(tail), words, e.Result), h.aboutWorkTree(string(tail))); hint != "" {
		h.Said = true
		out.Note("%s", hint)
		return
	}

	for i, w := range words {
		if w == "" || !isMissing(w, i == 0, e.Result, tail) {
			continue
		}

		st, err := os.Stat(w)
		isLocalFile := err == nil && (st.IsDir() || st.Mode().IsRegular())
		isPattern := i < len(typed) && forShell.MatchString(typed[i])
		switch {
		case isOutputBelowBrackets(h.o, w):
			out.Note("%s", howToEscape(w))
		case isLocalFile && !jobflags.IsSent(w, sent) && (h.project == nil || h.isUnsent(w, sent)):
			out.Note("%s", h.unsentText(w, how(i), ""))
		case isPattern && (e.Result.Reason == tasks.NotFound || strings.Contains(string(tail), w)):
			out.Note("%s", howToExpand(typed, i))
		default:
			continue
		}

		h.Said = true
		h.tails = nil
		return
	}

	// A script may read files that its command line does not name.
	hint := cmp.Or(h.aboutUnsentFile(string(tail), sent), h.aboutInterpreter(string(tail), sent, e.Result))
	if hint == "" && h.project != nil {
		hint = cmp.Or(h.aboutFileAbove(string(tail)), h.aboutToolsAbove(string(tail), words, e.Result))
	}
	if hint = cmp.Or(hint, h.aboutInherited(string(tail))); hint != "" && !h.o.Flags.IsSet("dir") {
		h.Said = true
		out.Note("%s", hint)
	}
}

func isMissing(word string, program bool, t *api.TaskStatus, tail []byte) bool {
	if program && t.Reason == tasks.NotFound {
		return strings.Contains(word, "/") && t.Cause.OrZero().Image == ""
	}
	return missingFile.Match(tail) && strings.Contains(string(tail), path.Base(word))
}

// HowToSend returns advice on uploading file with -in, so that the command finds it.
func HowToSend(file string) string {
	name := path.Clean(filepath.ToSlash(file))
	if !jobflags.StaysInside(file) {
		return fmt.Sprintf("upload it with -in %s, and refer to it as %s in the command", tasks.QuoteWord(file), tasks.QuoteWord(path.Base(name)))
	}
	if strings.Contains(name, "/") {
		name += ":" + name
	}
	return fmt.Sprintf("upload it with -in %s", tasks.QuoteWord(name))
}

// expansions matches the parts of a word that a shell is meant to expand: variables, and the characters of patterns.
var expansions = text.MustCompile(`\$\w+|\$\{[\w:=+/.%-]+\}|[]*?[~/{}]+`)

// quoteExceptExpansions quotes word for a shell, but leaves its variables and wildcards unquoted so
// that they are expanded.
func quoteExceptExpansions(word string) string {
	var quoted strings.Builder
	addLiteral := func(literal string) {
		if literal != "" {
			quoted.WriteString(tasks.QuoteWord(literal))
		}
	}

	done := 0
	for _, at := range expansions().FindAllStringIndex(word, -1) {
		addLiteral(word[done:at[0]])
		quoted.WriteString(word[at[0]:at[1]])
		done = at[1]
	}
	addLiteral(word[done:])
	return quoted.String()
}

// isOutputBelowBrackets reports whether word is an output with a "[" in its directory. -relative
// takes such a directory for a pattern, and doesn't create it.
func isOutputBelowBrackets(o *jobflags.Job, word string) bool {
	_, unmade := transfer.SplitPattern(word)
	return o.Relative && slices.Contains(o.Outputs, word) && strings.Contains(path.Dir(unmade), "[")
}

// howToEscape returns a hint on escaping the brackets in an output's name.
func howToEscape(output string) string {
	literal := tasks.QuoteWord(strings.ReplaceAll(output, "[", `\[`))
	return fmt.Sprintf("-out treats %s as a pattern, so its directory wasn't created; hint: to match that exact name, use: -out %s",
		printable.Text(output), printable.Text(literal))
}

// howToExpand returns a message that explains why words[at] wasn't expanded, and how to fix that.
func howToExpand(words []string, at int) string {
	return fmt.Sprintf("%s wasn't expanded, because the command didn't run in a shell; hint: %s", printable.Text(phrase.Shorten(words[at], 200)), asShellLine(words, at))
}

// asShellLine suggests a -shell command in which words[at] is expanded. The other words stay
// quoted, because they may be regular expressions.
func asShellLine(words []string, at int) string {
	line := make([]string, len(words))
	for i, w := range words {
		line[i] = QuoteFlag(w)
		if i == at || strings.HasPrefix(w, "~/") {
			line[i] = quoteExceptExpansions(w)
		}
	}
	return "run it in a shell with: -shell " + printable.Text(tasks.QuoteWord(strings.Join(line, " ")))
}

// plainBraces matches replacement strings that a shell leaves as they are.
var plainBraces = text.MustCompile(`\{[\w/%]*\.?\}`)

// QuoteFlag quotes s for a shell like tasks.QuoteWord, but doesn't add quotes just for the braces
// of replacement strings such as {}.
func QuoteFlag(s string) string {
	if bare := plainBraces.ReplaceAllString(s, "x"); tasks.QuoteWord(bare) == bare {
		return s
	}
	return tasks.QuoteWord(s)
}

// tailOf returns the end of the standard error of a task that has ended.
func (h *MissingFiles) tailOf(e *api.StreamEvent) []byte {
	if tail := h.tails[e.Index]; tail != nil || e.Result.Stderr == nil {
		return tail
	}
	return []byte(*e.Result.Stderr) // with -json it is in the result
}

// badDescriptor matches the error for reading a file that is open only for writing.
var badDescriptor = text.MustCompile(`(?i)bad file descriptor|EBADF`)

// CouldNotRead reports whether a task that has ended complained about a file descriptor, as it does
// when it reads standard input that wasn't sent. Call it before Say.
func (h *MissingFiles) CouldNotRead(e *api.StreamEvent) bool {
	return badDescriptor().Match(h.tailOf(e))
}
