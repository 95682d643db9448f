package jobs

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/slotmark"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// setCommand turns t, whatever its kind, into a task that runs argv.
func setCommand(t *tasks.Task, argv []string) {
	t.Kind = tasks.Command
	if t.URL != "" {
		t.Kind = tasks.Git
	}
	t.Argv = argv

	t.SetShell(nil)
	t.Callee = nil
	t.Interpreter = ""
	t.Name = ""
	t.Source = ""
	t.Args = nil
	t.Content = nil
}

// replaceCommand replaces the command of a map's task with argv, filling in replacement strings
// such as {} from the task's input. If argv is nil, the task keeps its command.
func replaceCommand(t *tasks.Task, index uint32, argv []string, syntax replacement.Syntax) {
	if argv == nil {
		return
	}

	texts := rawtext.UnescapeAll(argv)
	in, names := inputOf(t, index)
	syntax.Names = names
	syntax = syntax.ForRetry(in, texts...)

	var words []replacement.Word
	takesInput := t.Origin != nil && t.Origin.Separate
	for _, text := range texts {
		word := syntax.Argument(text, func(name string) bool { return namesFile(t, name) })
		words = append(words, word)

		takesInput = takesInput || word.HasReplacement()
		t.UsesSlot = t.UsesSlot || strings.Contains(word.Fill(&replacement.Input{}, replacement.AsIs), tasks.SlotMark)
	}
	if !takesInput {
		words = append(words, replacement.Word{{Of: replacement.AllValues}})
	}

	command := func(in *replacement.Input) *tasks.Task {
		var filled tasks.Task
		for _, word := range words {
			filled.Argv = append(filled.Argv, word.Arguments(in)...)
		}
		return &filled
	}

	filled := command(in)
	if t.UsesSlot {
		slotmark.KeepLiteral(t, filled, command(in.WithMaskedSlotMarks()))
	}
	setCommand(t, filled.Argv)
}

// namesFile reports whether name is one of t's input files. It doesn't look inside t's tree: if
// there is one, it assumes that name is in it if name is an argument of t's command.
func namesFile(t *tasks.Task, name string) bool {
	isNamed := func(in tasks.Input) bool { return in.Name == path.Clean(name) }
	return slices.ContainsFunc(t.Inputs, isNamed) || t.Tree != nil && slices.Contains(t.Argv, name)
}

// inputOf returns the input of a task of a batch, and the names of its values.
func inputOf(t *tasks.Task, index uint32) (in *replacement.Input, names []string) {
	origin := cmp.Or(t.Origin, &tasks.Origin{})

	values := origin.Values
	if values == nil {
		values = []string{t.InputText}
	}
	return replacement.InputOf(values, cmp.Or(origin.Seq, int(index)+1)), origin.Names
}
