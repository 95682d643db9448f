package command

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// hinter detects tasks that failed because a file is missing on the worker: one that is here, or one
// whose name only a shell would find. It reports only the first.
type hinter struct {
	said  bool
	tails map[int][]byte // the end of the standard error of tasks, by index
}

// maxTail limits the part of a task's standard error that is examined.
const maxTail = 2 << 10

// missingFile matches the error messages of programs about a missing file.
var missingFile = text.MustCompile(`(?i)no such file|not found|not exist|cannot (find|open|access|stat|read)|can't (find|open|read)|could not (find|open|read)|unable to (find|open|read)|enoent`)

// event records the end of a task's standard error.
func (h *hinter) event(e *api.StreamEvent) {
	if h.said {
		return
	}
	switch {
	case e.Type == api.StreamOutput && e.Stream == stderr:
		tail := append(h.tails[e.Index], e.DataBase64...)
		h.tails[e.Index] = tail[max(0, len(tail)-maxTail):]
	case e.Type == api.StreamAgain:
		delete(h.tails, e.Index)
	}
}

// forShell matches a word that a shell would replace by the names of files.
var forShell = text.MustCompile(`[*?[]|^~(/|$)|\$\w`)

// say looks for the first word that is, according to the standard error of the task, missing on the worker, and that
// is a local file or a pattern. It prints how to send it, for which how returns the flag, or how to use it as a
// pattern. typed has the words of a command that no shell reads, as the user typed them.
func (h *hinter) say(out *streams, e *api.StreamEvent, words, typed []string, sent []inputFile, how func(i int) string) {
	tail := h.tails[e.Index]
	delete(h.tails, e.Index)
	if tail == nil && e.Result.Stderr != nil { // with -json it is in the result
		tail = []byte(*e.Result.Stderr)
	}
	if h.said || exitStatus(e.Result) == exitOK || cancelled(e.Result) {
		return
	}
	for i, w := range words {
		if w == "" || !isMissing(w, i == 0, e.Result, tail) {
			continue
		}
		st, err := os.Stat(w)
		switch {
		case err == nil && (st.IsDir() || st.Mode().IsRegular()) && !isSent(w, sent):
			out.note("%s is a file here, and not on the worker; %s", clean(shorten(w, 200)), how(i))
		case i < len(typed) && forShell.MatchString(typed[i]) && (e.Result.Reason == tasks.NotFound || strings.Contains(string(tail), w)):
			out.note("%s", howToExpand(typed, i))
		default:
			continue
		}
		h.said, h.tails = true, nil
		return
	}
}

func isMissing(word string, program bool, t *api.TaskStatus, tail []byte) bool {
	if program && t.Reason == tasks.NotFound {
		return strings.Contains(word, "/")
	}
	return missingFile.Match(tail) && strings.Contains(string(tail), path.Base(word))
}

// isSent reports whether the task was sent a file with that name.
func isSent(word string, sent []inputFile) bool {
	return slices.ContainsFunc(sent, func(in inputFile) bool { return in.name == path.Clean(word) })
}

// howToSend returns the flag that sends a file under the name that the command uses.
func howToSend(file string) string {
	name := path.Clean(filepath.ToSlash(file))
	if !staysInside(file) {
		return fmt.Sprintf("-in %s sends it, and the command has to name it %s", tasks.QuoteWord(file), tasks.QuoteWord(path.Base(name)))
	}
	if strings.Contains(name, "/") {
		name += ":" + name
	}
	return fmt.Sprintf("-in %s sends it", tasks.QuoteWord(name))
}

// literals matches the parts of a word that are quoted in a line in which a shell expands the others.
var literals = text.MustCompile(`[^]*?[$~/{}]+`)

// howToExpand returns a message about the pattern at a place in a command.
func howToExpand(words []string, at int) string {
	return fmt.Sprintf("no shell has expanded %s; %s", clean(shorten(words[at], 200)), asShellLine(words, at))
}

// asShellLine returns the advice to run a command in a shell that expands the pattern at a place. Other words may be
// regular expressions, and stay quoted.
func asShellLine(words []string, at int) string {
	line := make([]string, len(words))
	for i, w := range words {
		line[i] = quoteFlag(w)
		if i == at || strings.HasPrefix(w, "~/") {
			line[i] = literals.ReplaceAllStringFunc(w, tasks.QuoteWord)
		}
	}
	return "to run a shell line, use: -shell " + clean(tasks.QuoteWord(strings.Join(line, " ")))
}

// sayHint prints how to send a file that is missing on the worker, or to use a pattern there.
func (f *follower) sayHint(e *api.StreamEvent) {
	words, typed := f.o.operands, f.o.operands
	if f.o.shell != "" {
		words = splitWords(f.o.shell)
	}
	if f.o.shell != "" || f.o.file != "" {
		typed = nil
	}
	if f.o.js != "" || f.o.function != "" || f.o.git != "" || shellHint(f.o, e.Result) != "" { // run prints that one
		return
	}
	f.hint.say(f.out, e, words, typed, f.o.inputs, func(i int) string { return howToSend(words[i]) })
}

// sayHint prints how to send a file that is missing on the worker of a map task.
func (m *mapper) sayHint(job *openJob, e *api.StreamEvent) {
	if m.hint.said || m.template.name != "" {
		return
	}
	if hint := shellHint(&m.o.submitOptions, e.Result); hint != "" {
		m.hint.said = true
		m.out.note("%s", hint)
		return
	}
	if len(m.o.each.files) > 0 {
		return // each task was sent its own file, so another reason is likely
	}
	words, typed, how := m.hintWords(job)
	m.hint.say(m.out, e, words, typed, m.o.inputs, how)
}

// hintWords returns the arguments of hinter.say for the task of an input.
func (m *mapper) hintWords(job *openJob) (words, typed []string, how func(i int) string) {
	words, each, typed := m.template.task(&job.mapInput).Argv, m.template.words, m.o.operands
	if m.template.common.Shell != "" {
		words, each, typed = append(splitWords(m.template.line(&job.mapInput)), job.Text), nil, nil
	}
	return words, typed, func(i int) string {
		if words[i] != job.Text && (each == nil || !each[i].HasReplacement()) {
			return howToSend(words[i])
		}
		flag := "{}"
		if each != nil && i < len(m.o.operands) {
			flag = m.o.operands[i]
		}
		if staysInside(words[i]) {
			return "-in " + quoteFlag(flag) + " sends each task its own"
		}
		return fmt.Sprintf("-in %s sends each task its own, and the command has to say %s", quoteFlag(flag+":"+withBaseNames(flag)), withBaseNames(flag))
	}
}

// quoteFlag is tasks.QuoteWord for a text with replacement strings, whose braces need no quotes.
func quoteFlag(s string) string {
	if bare := "x" + strings.NewReplacer("{", "", "}", "").Replace(s); tasks.QuoteWord(bare) == bare {
		return s
	}
	return tasks.QuoteWord(s)
}
