package outcome

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxMissingHosts is how many hosts are listed in the message about a missing program.
const maxMissingHosts = 10

// missingProgram collects the hosts on which tasks exited with 126 or 127 because a program was
// missing.
type missingProgram struct {
	hosts []string // sorted
	name  string   // the first missing program that a task reported
	image string   // the image that the tasks ran in, if any

	withoutEntrypoint bool // a program wasn't found in an image, whose entrypoint may help
}

// add records host if t failed there because a program was missing.
func (m *missingProgram) add(host string, t *api.TaskStatus) {
	status := ExitStatus(t)
	isMissing := status == cmdutil.ExitNotFound || status == cmdutil.ExitNotExecutable
	if !isMissing || host == "" {
		return
	}

	if t.Cause.OrZero().WithoutEntrypoint {
		m.withoutEntrypoint = true
	}

	name := notice.UnstartedProgram(t)
	if name == "" && t.Reason != tasks.Exit {
		return // the worker has given another reason
	}
	if strings.Contains(name, "/") && !strings.HasPrefix(name, "/") {
		return // a file in the work directory would be missing on every host
	}
	if strings.HasSuffix(name, `\r`) || strings.Contains(t.LastLine, " ': ") {
		return // the #! line ends with CRLF, and the CR shows as \r or a space
	}

	m.name = cmp.Or(m.name, name)
	m.image = cmp.Or(m.image, t.Image)
	if at, found := slices.BinarySearch(m.hosts, host); !found {
		m.hosts = slices.Insert(m.hosts, at, host)
	}
}

// entrypointLine is the message for a program that wasn't found in an image, when the image's
// entrypoint may help.
const entrypointLine = "a program wasn't found; hint: " + phrase.EntrypointAdvice

// line returns a message that says where the program is missing and what to do, or "" if no program
// was missing.
func (m *missingProgram) line() string {
	if len(m.hosts) == 0 {
		return ""
	}

	name := printable.Text(phrase.Shorten(m.name, 80))
	if m.image != "" {
		remedy := "use an image that includes it"
		if m.image == "mine" {
			remedy = "put it on your PATH, or add it with -image-in"
		}
		return fmt.Sprintf("the image %s doesn't include %s; hint: %s", printable.Text(m.image), cmp.Or(name, "a program"), remedy)
	}

	check := tasks.QuoteWord("command -v " + cmp.Or(name, "NAME"))
	return fmt.Sprintf("%s is missing on %s; hint: to use only hosts that have it, add -setup %s", cmp.Or(name, "a program"), joinHosts(m.hosts), check)
}

// joinHosts lists the first few hosts, and counts the others.
func joinHosts(hosts []string) string {
	list := strings.Join(hosts[:min(len(hosts), maxMissingHosts)], ", ")
	if more := len(hosts) - maxMissingHosts; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}
