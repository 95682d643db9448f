package git

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// outcomeError is an error that carries the complete outcome of the attempt that it ends.
type outcomeError tasks.Outcome

func (e *outcomeError) Error() string { return e.Text }

func (e *outcomeError) Outcome() tasks.Outcome { return tasks.Outcome(*e) }

// notFound is the error for a program that this worker does not have.
func notFound(format string, a ...any) error {
	return &process.Error{Code: tasks.NotFound, Text: fmt.Sprintf(format, a...)}
}

// gitError is the error of a git process that failed.
type gitError struct {
	verb   string
	text   string // standard error
	hint   string // what the user can do, if not empty
	exit   int
	signal string
}

func (e *gitError) Error() string { return e.Outcome().Text }

// Outcome returns the outcome of the attempt, for an error that explain does not know.
func (e *gitError) Outcome() tasks.Outcome {
	if e.isFull() {
		text := fmt.Sprintf("git %s: the disk with the worker's mirrors or work directories is full", e.verb)
		return tasks.Outcome{Code: tasks.Internal, Text: text, Cause: &tasks.Cause{Code: tasks.CauseDiskFull}}
	}
	return tasks.Outcome{Code: tasks.Internal, Text: fmt.Sprintf("git %s: %s%s", e.verb, e.line(), e.hint)}
}

// Is matches dircache.ErrFull if git ran out of disk space, so that the cache frees some.
func (e *gitError) Is(target error) bool { return target == dircache.ErrFull && e.isFull() }

func (e *gitError) isFull() bool {
	return e.says("no space left on device", "disk quota exceeded", "out of diskspace")
}

// says reports whether standard error contains one of the texts, given in lower case.
func (e *gitError) says(texts ...string) bool {
	said := strings.ToLower(e.text)
	return slices.ContainsFunc(texts, func(t string) bool { return strings.Contains(said, t) })
}

// line returns the first fatal error of git, or else its last line, in printable characters.
func (e *gitError) line() string {
	last := ""
	for l := range strings.Lines(e.text) {
		l = strings.TrimSpace(l)
		if fatal, ok := strings.CutPrefix(l, "fatal: "); ok {
			last = fatal
			break
		}
		last = cmp.Or(l, last)
	}

	switch {
	case last == "" && e.signal != "":
		return "killed by " + e.signal
	case last == "":
		return fmt.Sprintf("exit status %d", e.exit)
	}
	return phrase.OneLine(last, 300)
}

// The messages of git, curl and ssh, in lower case, by their cause.
var (
	networkMessages = []string{
		"could not resolve", "unable to look up", "temporary failure in name resolution", "name or service not known",
		"failed to connect", "couldn't connect", "could not connect", "unable to connect", "connection refused",
		"connection timed out", "operation timed out", "timed out",
		"network is unreachable", "no route to host", "connection reset", "operation too slow",
		"unexpected disconnect", "early eof", "the remote end hung up",
		"returned error: 5", "recv failure", "empty reply", "connection closed by",
	}
	authenticationMessages = []string{
		"could not read username", "could not read password", "terminal prompts disabled", "authentication failed",
		"permission denied (", "host key verification failed",
		"returned error: 401", "returned error: 403", "access denied",
	}
	noRepositoryMessages = []string{
		"repository not found", "does not appear to be a git repository", "' not found", "does not exist",
		"no such file or directory", "returned error: 404", "not valid: is this a git repository",
		"repository not exported", "access denied or repository not exported",
	}
)

// unreachable reports whether the cause is the network, and not the repository.
func (e *gitError) unreachable() bool { return e.says(networkMessages...) }

// explain returns an error that says what is wrong with the repository, or e itself if its cause
// is not known. e is the error of a fetch.
func (e *gitError) explain(url string) error {
	switch {
	case e.says("cannot run ssh", "ssh: not found", "ssh: command not found"):
		return notFound("can't fetch %.200s: ssh isn't installed on this worker; hint: install it, or use an https URL", url)
	case !e.says("repository not exported") && e.says(authenticationMessages...):
		return &process.Error{
			Code:  tasks.BadInput,
			Fault: tasks.FaultStart, // another worker may have a key
			Text:  fmt.Sprintf("repository %.200s doesn't exist or needs authentication: %s; hint: give the worker an ssh key, and use an ssh URL", url, e.line()),
		}
	case e.says("returned error: 3"):
		return process.BadInput("repository %.200s redirects to another URL: %s; hint: use that URL, because redirects aren't followed", url, e.line())
	case e.says(noRepositoryMessages...):
		return &process.Error{
			Code:  tasks.BadInput,
			Fault: tasks.FaultStart, // another worker may have this path, or a key that gives access
			Text:  fmt.Sprintf("repository %.200s doesn't exist: %s", url, e.line()),
		}
	case e.unreachable():
		return &process.Error{Code: tasks.Internal, Text: fmt.Sprintf("this worker can't reach repository %.200s: %s", url, e.line())}
	case e.says("transport '", "not allowed"):
		return process.BadInput("repository %.200s: %s", url, e.line())
	}
	return e
}
