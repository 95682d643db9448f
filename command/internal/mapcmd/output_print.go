package mapcmd

import (
	"cmp"
	"iter"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// newMapPrinter returns the printer for the options of map.
func newMapPrinter(o *mapOptions, s *follow.Streams, tags follow.Tags, log *follow.Joblog) follow.Printer {
	switch {
	case o.JSONStream:
		log.Printer = follow.NewJSONPrinter(s, true)
		return log
	case o.lines:
		format := follow.Format{Continues: o.HasCheckpoint(), Advice: "to print only the final attempt, drop -lb"}
		format.IsExact = !format.Continues
		log.Printer = follow.NewRepeatFilter(follow.NewListPrinter(s, tags, true), s, format)
		return log
	}

	log.Printer = newTaskPrinter(o, s, tags)
	return follow.NewWholePrinter(log, o.keep)
}

// newTaskPrinter returns the printer for tasks that have ended.
func newTaskPrinter(o *mapOptions, s *follow.Streams, tags follow.Tags) follow.Printer {
	if o.JSON {
		return follow.NewJSONPrinter(s, false)
	}
	return follow.NewListPrinter(s, tags, false)
}

// barEvery is how often the bar is drawn.
const barEvery = 200 * time.Millisecond

func newBar(e *cmdutil.Env, o *mapOptions) *follow.Bar {
	hasTerminal := e.ErrTerminal && e.Getenv("TERM") != "dumb"
	showsByDefault := hasTerminal && !o.Quiet && !o.Flags.IsSet("bar")
	if !o.bar && !showsByDefault {
		return nil
	}
	return follow.StartBar(e.Stderr)
}

// printLines prints the command line of each task, for -dry-run.
func printLines(e *cmdutil.Env, o *mapOptions, template *taskTemplate, inputs iter.Seq2[replacement.Input, error], isReused func() bool) (int, error) {
	log, err := openJoblog(o, template)
	if err != nil {
		return 0, err
	}
	defer log.file.Close()
	defer log.noteSkipped()

	out := follow.NewStreams(e)
	for in, readErr := range inputs {
		err = readErr
		if err != nil {
			break
		}
		if skip, _ := log.skipOrNumber(&in); skip || isReused() {
			continue
		}
		if err = template.checkPlaces(&in); err != nil {
			break
		}
		if _, err := out.Out.WriteString(oneLine(template, &in) + "\n"); err != nil {
			break // flush returns the same error
		}
	}
	return cmdutil.ExitOK, cmp.Or(out.Flush(), err)
}

// oneLine returns the command of an input's task for a POSIX shell, without line breaks.
func oneLine(template *taskTemplate, in *replacement.Input) string {
	line := template.quoted(in, quoteOneLine)
	if template.name != "" && template.common.Name != "" { // the joblog has the name of a function without quotes
		line = "-func " + quoteOneLine(template.common.Name) + strings.TrimPrefix(line, template.name)
	}

	if strings.Contains(line, "\n") { // from -shell, or at the end of a word
		return "sh -c " + printedBy(line)
	}
	return line
}

// quoteOneLine quotes s as one word for a POSIX shell, without line breaks. The exception is a
// string that ends with a newline, which keeps its line breaks because $(…) would drop the last
// one.
func quoteOneLine(s string) string {
	if !strings.Contains(s, "\n") || strings.HasSuffix(s, "\n") {
		return tasks.QuoteWord(s)
	}
	return printedBy(s)
}

// printedBy returns a shell word that produces s, line breaks included, by running printf. The form
// $'…' would be shorter, but dash reads a \' in it as the end of the quotes, and the rest as code.
func printedBy(s string) string {
	escaped := strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(s)
	return `"$(printf %b ` + tasks.QuoteWord(escaped) + `)"`
}
