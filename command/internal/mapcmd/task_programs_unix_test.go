//go:build unix

package mapcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/programs"
	"github.com/scagent/scagent/tasks/store/release"
)

func TestLineExpectsItsProgramsThatThisHostHas(t *testing.T) {
	lab := cmdtest.NewResultLab(t, func(_ context.Context, a *tasks.Attempt, _ string) tasks.Outcome {
		fmt.Fprint(a.Stdout, programs.Expected(a.Task, filepath.FromSlash))
		return tasks.Outcome{}
	})
	lab.Self.Release = release.Current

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
	lab := cmdtest.NewResultLab(t, func(_ context.Context, a *tasks.Attempt, _ string) tasks.Outcome {
		fmt.Fprint(a.Stdout, programs.BashSyntax(a.Task), programs.NeedsUnix(a.Task))
		return tasks.Outcome{}
	})
	lab.Self.Release = release.Current

	for line, want := range map[string]string{
		"map -shell {} ::: source":   "[] false",
		"map -shell cat ::: {a,b}$x": "[] false",
		"map -shell a{{}} ::: b,c":   "[] false",
		"map -shell {}&>log ::: fi":  "[&>] true",
		"map -shell a{1..{}} ::: 3":  "[{1..3}] true",
		"submit -shell a;b":          "[] true",
	} {
		if got, _ := lab.RunLine(line, 0); got != want {
			t.Errorf("%s: the syntax of bash and the need for Unix are %s, want %s", line, got, want)
		}
	}
}
