//go:build unix

package mapcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/execution"
)

func TestLineExpectsItsProgramsThatThisHostHas(t *testing.T) {
	lab := cmdtest.NewResultLab(t, func(_ context.Context, a *execution.Attempt, _ string) tasks.Outcome {
		fmt.Fprint(a.Stdout, programs.Expected(a.Task, filepath.FromSlash))
		return tasks.Outcome{}
	})

	t.Chdir(t.TempDir())
	if err := os.WriteFile("script", []byte("#!/usr/bin/env sed\n"), 0o755); err != nil {
		t.Fatal(err)
	}

	for line, want := range map[string]string{
		"submit -shell cat|absent-tool|sort": "[cat sort]",
		"submit -all -no-prefix -shell cat":  "[]\n[]",
		"map -reuse -shell cat|wc ::: a":     "[cat wc]",
		"map -shell cat|{}|sort ::: wc":      "[cat sort]",
		"map -shell ./script|cat ::: a":      "[sed cat]",
		"map ./script ::: a":                 "[sed]",
		"submit ./script":                    "[sed]",
	} {
		if got, _ := lab.RunLine(line, 0); got != want {
			t.Errorf("%s: the expected programs are %s, want %s", line, got, want)
		}
	}
}

func TestInputsDoNotChooseShellOrSystem(t *testing.T) {
	lab := cmdtest.NewResultLab(t, func(_ context.Context, a *execution.Attempt, _ string) tasks.Outcome {
		fmt.Fprint(a.Stdout, programs.BashSyntax(a.Task), programs.NeedsUnix(a.Task))
		return tasks.Outcome{}
	})

	for line, want := range map[string]string{
		"map -shell {} ::: source":   "[] false",
		"map -shell cat ::: {a,b}$x": "[] false",
		"map -shell a{{}} ::: b,c":   "[] false",
		"map -shell {}&>log ::: fi":  "[&>] true",
		"map -shell a{1..{}} ::: 3":  "[{1..3}] true",
		"submit -shell a;b":          "[] true",

		"submit -shell a$((RANDOM))":                "[$RANDOM] true",
		"map -shell a$((RANDOM)) ::: b":             "[$RANDOM] true",
		"map -env SECONDS=1 -shell a$SECONDS ::: b": "[] true",
	} {
		if got, _ := lab.RunLine(line, 0); got != want {
			t.Errorf("%s: the syntax of bash and the need for Unix are %s, want %s", line, got, want)
		}
	}
}

func TestMessagesForUsersOfBashAndParallel(t *testing.T) {
	lab := cmdtest.NewResultLab(t, func(context.Context, *execution.Attempt, string) tasks.Outcome { return tasks.Outcome{} })

	for line, want := range map[string]string{
		"map cat {1} ::: a":       "{1} is left unchanged",
		"map cat {1} ::: a ::: b": "",
		"map grep a{1} ::: a":     "",
		"map say {0}-{1} ::: a":   "",
	} {
		if _, said := lab.RunLine(line, 0); !strings.Contains(said, want) || want == "" && said != "" {
			t.Errorf("%s says %q, want %q", line, said, want)
		}
	}

	c := cmdtest.NewConsole("")
	cmdtest.Run(&c.Env, append(lab.Args("submit -shell"), `echo "\t$SECONDS"`))
	if said := c.Err.String(); !strings.Contains(said, "$SECONDS needs bash") {
		t.Errorf("a line whose echo differs in bash gets %q", said)
	}
}
