package hints

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// unstartedFile matches what shells and make say about a file whose interpreter is missing. Most blame the file itself.
const unstartedFile = `(\S*/[^\s:]+): (?:not found|cannot execute: required file|\S+: bad interpreter)|make\S*: (\S*/[^\s:]+): No such file`

// nameWithReturn matches the error that env prints for a #! line that ends with CRLF.
const nameWithReturn = `env: .*(\r|\\r)['’]?: (No such file|Permission denied)`

// aboutInterpreter returns advice if a task couldn't start an uploaded script because of its #!
// line, and "" otherwise.
func (h *MissingFiles) aboutInterpreter(stderr string, sent []transfer.InputFile, t *api.TaskStatus) string {
	if regexp.MustCompile(nameWithReturn).MatchString(stderr) {
		return aboutLineEnds("a script")
	}

	match := regexp.MustCompile(unstartedFile).FindStringSubmatch(stderr)
	if match == nil {
		return ""
	}

	file := cmp.Or(match[1], match[2])
	isInProject := h.project != nil && jobflags.StaysInside(file) && !h.isUnsent(file, sent)
	if !isInProject && !jobflags.IsSent(file, sent) {
		return ""
	}

	interpreter := process.InterpreterOf(file)
	switch {
	case strings.HasSuffix(interpreter, "\r"):
		return aboutLineEnds(file)
	case interpreter == "/bin/sh": // any worker that runs shell commands has it
		return ""
	case interpreter == t.Cause.OrZero().MissingProgram: // package notice already reports it
		return ""
	case h.o.ImageName() != "" || !canRun(interpreter):
		return ""
	}
	return printable.Text(fmt.Sprintf("%s needs %s, which may be missing on %s%s", file, interpreter, t.Worker, notice.AdviceFor(h.o.NeedsGPU())))
}

func aboutLineEnds(script string) string {
	return "the #! line of " + printable.Text(script) + " ends with CRLF; hint: save the file with Unix (LF) line endings"
}
