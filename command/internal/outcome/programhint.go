package outcome

import (
	"fmt"
	"os/exec"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// canSendPrograms says whether this host has -image mine.
const canSendPrograms = runtime.GOOS == "linux"

// AdviceOnPrograms returns the end of a message about the programs of workers.
func AdviceOnPrograms() string {
	if !canSendPrograms {
		return ""
	}
	return "; to run with the programs of this host, add -image mine"
}

// missingLibrary matches the message of the loader of glibc, and captures the name of the library.
const missingLibrary = `error while loading shared libraries: ([^\s:]+): cannot open`

// ProgramHint says that the worker of a task lacks a library, or a program which this host has. Otherwise it is "".
func ProgramHint(t *api.TaskStatus) string {
	worker := printable.Text(t.Worker)
	if name := t.Cause.OrZero().MissingProgram; name != "" {
		return fmt.Sprintf("%s is missing on %s, where the line has run without it%s", shownProgram(name), worker, AdviceOnPrograms())
	}

	isNotFound := ExitStatus(t) == cmdutil.ExitNotFound || t.Cause.Is(tasks.CauseNoInterpreter)
	if !canSendPrograms || !isNotFound || !usesProgramsOfWorker(t) {
		return ""
	}

	name := programOf(t)
	if library := regexp.MustCompile(missingLibrary).FindStringSubmatch(t.LastLine); library != nil {
		name = library[1]
	} else if !isProgramHere(name) {
		return ""
	}
	return fmt.Sprintf("%s is missing on %s%s", shownProgram(name), worker, AdviceOnPrograms())
}

func usesProgramsOfWorker(t *api.TaskStatus) bool {
	cause := t.Cause.OrZero()
	hasImage := t.Image != "" || cause.Image != "" || cause.WithoutEntrypoint
	return !hasImage && t.Kind != tasks.Python && t.Kind != tasks.Node
}

// isProgramHere is false for a relative path, which names a file that the task should bring.
func isProgramHere(name string) bool {
	if strings.Contains(name, "/") && !path.IsAbs(name) {
		return false
	}

	_, err := exec.LookPath(name)
	return err == nil
}

func shownProgram(name string) string { return printable.Text(tasks.Shorten(name, 80)) }

// Builds compares the builds of the programs that the tasks of a job have run. The zero value is ready for use.
type Builds struct {
	programs []string                       // in the order of the command
	workers  map[string]map[string][]string // by program and build
}

// Add adds the builds of a task, if its worker has reported any.
func (b *Builds) Add(t *api.TaskStatus) {
	for entry := range strings.FieldsSeq(t.Cause.OrZero().Builds) {
		program, build, _ := strings.Cut(entry, "=")
		byBuild := b.of(program)
		if !slices.Contains(byBuild[build], t.Worker) {
			byBuild[build] = append(byBuild[build], t.Worker)
		}
	}
}

func (b *Builds) of(program string) map[string][]string {
	if b.workers == nil {
		b.workers = map[string]map[string][]string{}
	}
	if b.workers[program] == nil {
		b.workers[program] = map[string][]string{}
		b.programs = append(b.programs, program)
	}
	return b.workers[program]
}

// Line names the programs with several builds, and the workers of each build. It is "" if there are none.
func (b *Builds) Line() string {
	var mixed []string
	for _, program := range b.programs {
		if byBuild := b.workers[program]; len(byBuild) > 1 {
			mixed = append(mixed, fmt.Sprintf("%s (%s)", shownProgram(program), describeBuilds(byBuild)))
		}
	}

	if len(mixed) == 0 {
		return ""
	}
	return "the tasks have run different builds of " + strings.Join(mixed, " and of ") + AdviceOnPrograms()
}

func describeBuilds(byBuild map[string][]string) string {
	var groups []string
	for _, workers := range byBuild {
		groups = append(groups, printable.Text(joinHosts(slices.Sorted(slices.Values(workers)))))
	}

	slices.Sort(groups)
	return "one on " + strings.Join(groups, "; another on ")
}
