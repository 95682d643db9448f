package child

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// noMemory matches what the Go runtime writes when it gets no more memory. The last
// alternative is for programs that are built with -race.
var noMemory = text.MustCompile("out of memory|cannot allocate memory|ThreadSanitizer failed to allocate")

// crashed returns the outcome of a script whose process has ended by itself. Its code is Panic if
// the reason is unknown.
func (cfg Config) crashed(c *children.Crash) tasks.Outcome {
	state := cmp.Or(c.Signal, fmt.Sprint("exit status ", c.Status))
	switch {
	case !c.Ready:
		reason, _, _ := strings.Cut(strings.TrimSpace(c.Output), "\n")
		text := "can't start the JavaScript process: " + cmp.Or(reason, "it did not become ready: "+state)
		return tasks.Outcome{Code: tasks.Internal, Fault: tasks.FaultStart, Text: phrase.OneLine(text, children.MaxTextBytes)}
	case noMemory.MatchString(c.Output) || starved(c, cfg.MemoryBytes):
		return tasks.Outcome{Code: tasks.Failed, Text: fmt.Sprintf("the script used more than %d MiB of memory", cfg.MemoryBytes>>20)}
	case strings.Contains(c.Output, "stack overflow"):
		return tasks.Outcome{Code: tasks.Failed, Text: "the script is nested too deeply: the engine's stack overflowed"}
	case c.Signal != "":
		return tasks.Outcome{Code: tasks.Signalled, Signal: c.Signal, Text: "the script's process was killed by " + c.Signal}
	}

	text := "the script's process ended: " + state
	if _, after, ok := strings.Cut("\n"+c.Output, "\nfatal error: "); ok {
		text, _, _ = strings.Cut(after, "\n")
	}
	return tasks.Outcome{Code: tasks.Panic, Text: "panic: " + phrase.OneLine(text, children.MaxTextBytes)}
}
