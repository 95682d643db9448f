package outcome

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

func shownProgram(name string) string { return printable.Text(phrase.Shorten(name, 80)) }

// Builds detects when the tasks of a job ran different builds of the same program on different
// workers. The zero value is ready for use.
type Builds struct {
	programs []string                       // in the order in which the command uses them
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

// Line returns a message that lists each program that had several builds, with the workers that ran
// each build. It returns "" if there is no such program.
func (b *Builds) Line(needsGPU bool) string {
	var mixed []string
	for _, program := range b.programs {
		if byBuild := b.workers[program]; len(byBuild) > 1 {
			mixed = append(mixed, fmt.Sprintf("%s (%s)", shownProgram(program), describeBuilds(byBuild)))
		}
	}

	if len(mixed) == 0 {
		return ""
	}
	return "tasks ran different builds of " + strings.Join(mixed, " and of ") + notice.AdviceFor(needsGPU)
}

func describeBuilds(byBuild map[string][]string) string {
	var groups []string
	for _, workers := range byBuild {
		groups = append(groups, printable.Text(joinHosts(slices.Sorted(slices.Values(workers)))))
	}

	slices.Sort(groups)
	return "one on " + strings.Join(groups, ", and another on ")
}
