package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/execution"
)

func lineFromUnix(line string, change ...func(*tasks.Options)) tasks.Submission {
	s := cmd("", tasks.Any(), change...)
	s.Task = tasks.Task{Kind: tasks.Command, Shell: line}
	programs.MarkUnixLines(&s.Task, line)
	return s
}

func TestLineForUnixGoesToWindowsOnlyIfNoOtherWorkerMatches(t *testing.T) {
	for name, c := range map[string]struct {
		line, where string
		usesWindows bool
	}{
		"for Unix":        {line: "a; b"},
		"portable":        {line: "a && b", usesWindows: true},
		"no other worker": {line: "a; b", where: `name == "w9"`, usesWindows: true},
	} {
		inBubble(t, 1, succeedAfter(time.Second), func(t *testing.T, b *cluster) {
			info := b.add("w9", succeedAfter(time.Second)).info()
			info.Facts = []byte(`{"os":"windows"}`)
			b.m.Update(info)

			s := lineFromUnix(c.line)
			s.Target.Where = c.where
			s.Target.N = 1

			usesWindows := false
			for _, r := range b.followCopies(20, &s).results {
				usesWindows = usesWindows || r.Worker == "w9"
			}
			if usesWindows != c.usesWindows {
				t.Errorf("%s: Windows gets tasks: %t, want %t", name, usesWindows, c.usesWindows)
			}
		})
	}
}

func TestLineOfBashIsReusedOnlyAfterRunInBash(t *testing.T) {
	for name, c := range map[string]struct {
		line, misread string
		isReused      bool
	}{
		"bash":       {line: "a &>b", isReused: true},
		"no bash":    {line: "a &>b", misread: "&>"},
		"line of sh": {line: "a >b", isReused: true},
	} {
		run := func(context.Context, *execution.Attempt) tasks.Outcome {
			return tasks.Outcome{Cause: &tasks.Cause{BashSyntax: c.misread}}
		}

		withJournals(t, 1, run, func(t *testing.T, b *cluster) {
			b.wait(b.submit(lineFromUnix(c.line, reusing)))
			if r := b.wait(b.submit(lineFromUnix(c.line, reusing)))[0]; r.Reused != c.isReused || r.Reused != (r.Cause.OrZero().BashSyntax == "") {
				t.Errorf("%s: reused is %t with the cause %+v", name, r.Reused, r.Cause)
			}
		})
	}
}
