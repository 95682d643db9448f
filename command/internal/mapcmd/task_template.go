package mapcmd

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/aspect/slotmark"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

var (
	allValues = replacement.AllValues
	asIs      = replacement.AsIs
)

// taskTemplate makes the task of an input.
type taskTemplate struct {
	common  tasks.Task         // the part that is the same for all inputs
	words   []replacement.Word // the command's words, the -shell line, or the function's arguments
	name    string             // the function, as the joblog shows it; empty for commands
	image   string             // the value of -image
	named   bool               // the command doesn't contain the input, so the joblog adds it as a comment
	grouped bool               // a task has several inputs
	asText  bool               // inputs of functions are strings
	width   int                // how many numbered values an input has

	bashSyntax []string            // the bash syntax that the -shell line uses, ignoring its inputs
	places     map[int]shell.Place // of the replacement strings in the -shell line, by their index in it

	unappended bool // the input isn't appended, only because -env or -dir uses it
}

// newTemplate returns the template for the operands of the command line. common is the part that is
// the same for all inputs.
func newTemplate(o *mapOptions, common *tasks.Task) *taskTemplate {
	t := *common
	operands := o.Operands
	p := &taskTemplate{common: t, image: o.ImageName(), asText: o.asText, width: o.width(), grouped: o.perTask > 1}
	switch {
	case t.Shell != "":
		operands = []string{t.Shell}
	case t.Source != "":
		p.name = "-js"
	case t.Callee != nil:
		p.name = o.CalleeFlag() + " " + tasks.QuoteWord(t.Line())
	case t.Name != "" && t.Kind != tasks.File:
		p.name = "-func " + t.Name
	}

	found := false
	for _, operand := range operands {
		w := o.syntax().Argument(operand, jobflags.Exists)
		if p.name != "" && !w.IsReplacement() {
			w = replacement.Word{{Text: operand}} // JSON has braces of its own
		}
		found = found || w.HasReplacement()
		p.words = append(p.words, w)
	}

	switch {
	case found:
	case !o.appends():
		p.unappended = o.array == nil && !o.takesNoInput() && o.each.isOnlyInEnvOrDir()
	case t.Shell != "":
		p.words[0] = append(p.words[0], replacement.Part{Text: " "}, replacement.Part{Of: allValues})
	default:
		p.words = append(p.words, replacement.Word{{Of: allValues}})
	}

	if t.Shell != "" {
		t.Shell = p.lineWithoutInputs()
		p.places = placesIn(p.words[0])
	}
	p.bashSyntax = programs.BashSyntax(&t)

	sample := p.withDirAndEnv(&o.each, sampleInput(p.width, 1, 1))
	_, p.common.UsesSlot = slotmark.Fill(*sample, 1)

	mayLackInput := o.array != nil || o.grouped || o.packsEach()
	p.named = mayLackInput && !p.shows() || p.hasOnlyNumber()
	return p
}

// unappendedText is the note to print if taskTemplate.unappended is set.
const unappendedText = "the input isn't appended to the command, because -env or -dir uses it; hint: if the command needs it too, add {}"

// task returns the task of an input.
func (p *taskTemplate) task(in *replacement.Input) *tasks.Task {
	t := p.filled(in)
	programs.KeepShell(t, p.bashSyntax)
	return t
}

// filled returns the common task with the command of an input.
func (p *taskTemplate) filled(in *replacement.Input) *tasks.Task {
	t := p.common
	switch {
	case t.Shell != "":
		t.SetShell(p.shellParts(in))
	case p.name != "":
		t.Args = p.args(in)
	case t.Kind == tasks.File:
		t.Args = lists.Map(p.arguments(in), tasks.JSONWord)
	default:
		t.Argv = p.arguments(in)
	}
	return &t
}

// withDirAndEnv is like filled, but has the directory and the variables that depend on the input, and
// no others.
func (p *taskTemplate) withDirAndEnv(each *perInput, in *replacement.Input) *tasks.Task {
	t := p.filled(in)
	t.Dir = each.dir.Fill(in, asIs)
	t.Env = each.variablesOf(in)
	return t
}

// lineWithoutInputs returns the line of -shell with shell.Placeholder in place of each replacement string, or "".
func (p *taskTemplate) lineWithoutInputs() string {
	if p.common.Shell == "" {
		return ""
	}
	return strings.Join(textsAround(p.words[0]), shell.Placeholder)
}

// arguments returns the words of a command, or the arguments of a file.
func (p *taskTemplate) arguments(in *replacement.Input) []string {
	all := make([]string, 0, len(p.words))
	for _, w := range p.words {
		all = append(all, w.Arguments(in)...)
	}
	return all
}

// args returns the arguments of a function.
func (p *taskTemplate) args(in *replacement.Input) []json.RawMessage {
	args := make([]json.RawMessage, 0, len(p.words))
	for _, w := range p.words {
		if !w.IsReplacement() {
			args = append(args, json.RawMessage(w.Fill(in, asIs)))
			continue
		}

		for _, v := range w.Arguments(in) {
			if p.isJSON(v) {
				args = append(args, json.RawMessage(v))
			} else {
				args = append(args, tasks.JSONWord(v))
			}
		}
	}
	return args
}

// isJSON reports whether an input value is passed to the function as JSON, and not as a string.
func (p *taskTemplate) isJSON(value string) bool {
	if p.asText || !json.Valid([]byte(value)) {
		return false
	}

	isJavaScript := p.common.Kind == tasks.JS || p.common.Kind == tasks.Node
	return !isJavaScript || fitsJS(value)
}

// fitsJS reports whether JavaScript can represent a JSON value without loss. Its numbers are 64-bit
// floats, which are too small for some integer IDs. Decimals are accepted, because nobody expects
// them to be exact.
func fitsJS(value string) bool {
	number := strings.TrimSpace(value)
	if !strings.ContainsAny(number[:1], "-0123456789") {
		return true
	}

	f, err := strconv.ParseFloat(number, 64)
	if err != nil || strings.ContainsAny(number, ".eE") {
		return err == nil
	}
	again, err := json.Marshal(f)
	return err == nil && string(again) == number && number != "-0"
}

// shows reports whether the command contains the whole input.
func (p *taskTemplate) shows() bool {
	in := sampleInput(p.width, 1, 1)
	return hasAll(p.command(in), in)
}

// hasOnlyNumber reports whether the commands of two inputs differ only in their numbers.
func (p *taskTemplate) hasOnlyNumber() bool {
	first := p.command(sampleInput(p.width, 1, 1))
	return first == p.command(sampleInput(p.width, 2, 1)) && first != p.command(sampleInput(p.width, 1, 2))
}

// hasAll reports whether the text contains each value of an input.
func hasAll(text string, in *replacement.Input) bool {
	return !slices.ContainsFunc(allValues(in), func(v string) bool { return !strings.Contains(text, v) })
}

// line returns an input's command as a shell line. If the command doesn't contain the input, it is
// appended as a comment.
func (p *taskTemplate) line(in *replacement.Input) string {
	if p.named {
		return p.command(in) + " # " + tasks.QuoteWord(in.Text)
	}
	return p.command(in)
}

func (p *taskTemplate) command(in *replacement.Input) string { return p.quoted(in, tasks.QuoteWord) }

// quoted returns the command of an input's task, with each word quoted by quote.
func (p *taskTemplate) quoted(in *replacement.Input, quote func(string) string) string {
	t := p.filled(in)
	if t.Shell != "" {
		return t.Shell
	}
	if t.Kind == tasks.File {
		return strings.Join(lists.Map(append([]string{"./" + t.Name}, p.arguments(in)...), quote), " ")
	}
	if t.Entrypoint && len(t.Argv) == 0 {
		return "-image " + quote(p.image)
	}

	var words []string
	if p.name != "" {
		words = append(words, p.name)
	}
	words = append(words, lists.Map(t.Args, func(a json.RawMessage) string { return quote(string(a)) })...)
	words = append(words, lists.Map(t.Argv, quote)...)

	if len(t.Argv) > 0 && words[0] == t.Argv[0] && strings.Contains(words[0], "=") { // a shell would set a variable
		words[0] = "'" + words[0] + "'"
	}
	return strings.Join(words, " ")
}
