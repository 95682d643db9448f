package command

import (
	"embed"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// manual is the help of a command. The man page, the command reference and the completion
// read it too, so that all of them agree with -h.
type manual struct {
	Name, Synopsis string
	Usage          string // the forms of the command line, one per line
	MostUsed       string // a table of the options that most users need; may be empty
	About          string // the command's purpose and behaviour
	Flags          *cmdflag.Set
	Exits          string // exit statuses
	Example        string // one or more command lines
}

//go:embed help/*.txt
var helpFiles embed.FS

// manual parses the command's help file, help/NAME.txt. The file contains the text of -h, except
// that the full list of options is missing and the examples come last.
func (c *subcommand) manual() manual {
	text, _ := helpFiles.ReadFile("help/" + c.name + ".txt") // a test checks that every file exists
	usage, rest, _ := strings.Cut(strings.TrimPrefix(string(text), "Usage: "), "\n\n")
	mostUsed, rest := cutMostUsed(rest)
	about, rest, _ := strings.Cut(rest, "\n\nExit status: ")
	exits, example, _ := strings.Cut(strings.TrimSpace(rest), "\n\nExample:\n  ")

	return manual{
		Name:     c.name,
		Synopsis: c.synopsis,
		Usage:    strings.ReplaceAll(usage, "\n       ", "\n"),
		MostUsed: mostUsed,
		About:    about,
		Flags:    c.action.Flags(),
		Exits:    exits,
		Example:  strings.ReplaceAll(example, "\n  ", "\n"),
	}
}

// mostUsedHeading is the heading above manual.MostUsed. The rows of that table are indented by four
// spaces, because scripts take lines indented by two to be the full list of options.
const mostUsedHeading = "Most used options:\n"

// cutMostUsed splits off the table of the most used options, if text begins with it.
func cutMostUsed(text string) (table, rest string) {
	text, found := strings.CutPrefix(text, mostUsedHeading)
	if !found {
		return "", text
	}

	table, rest, _ = strings.Cut(text, "\n\n")
	return table, rest
}

// fewOptions is the number of options up to which the full help omits the table of most used
// options.
const fewOptions = 10

// String returns the complete help.
func (m manual) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage: %s\n", strings.ReplaceAll(m.Usage, "\n", "\n       "))
	fmt.Fprintf(&b, "\nExample:\n  %s\n", strings.ReplaceAll(m.Example, "\n", "\n  "))
	if m.MostUsed != "" && len(m.Flags.Names()) > fewOptions {
		fmt.Fprintf(&b, "\n%s%s\n", mostUsedHeading, m.MostUsed)
	}

	fmt.Fprintf(&b, "\n%s\n", m.About)

	for _, g := range m.Flags.Groups {
		fmt.Fprintf(&b, "\n%s:\n", g.Title)
		for _, fl := range g.Flags {
			b.WriteString(optionOf(fl).help())
		}
	}

	fmt.Fprintf(&b, "\nExit status: %s\n", m.Exits)
	return b.String()
}

// option is a flag as help shows it.
type option struct {
	Name, Value, Text string   // value is empty for a switch
	allowed           []string // the permitted values, or nil if any is allowed
}

func optionOf(fl *flag.Flag) option {
	value, usage := flag.UnquoteUsage(fl)
	o := option{Name: fl.Name, Value: value, Text: strings.TrimPrefix(usage, value+": ")} // drop the value's name if the usage starts with it

	defaultIsZero := slices.Contains([]string{"", "false", "0", "0s"}, fl.DefValue)
	if !defaultIsZero && !strings.Contains(o.Text, "(default") {
		o.Text += " (default: " + fl.DefValue + ")"
	}

	switch v := fl.Value.(type) {
	case *cmdflag.ListValue:
		o.allowed = v.Allowed
	case *cmdflag.TextValue:
		o.allowed = v.Allowed
	}
	return o
}

// firstWords matches a usage line whose first operand is a fixed word or a choice of words, as in
// "scagent available on|off".
var firstWords = text.MustCompile(`(?m)^scagent \S+ ([a-z][a-z|-]*)( |$)`)

// words returns the fixed words that the command accepts as its first operand, such as on and off.
func (m *manual) words() []string {
	var words []string
	for _, call := range firstWords.FindAllStringSubmatch(m.Usage, -1) {
		words = append(words, strings.Split(call[1], "|")...)
	}
	return words
}

// helpWidth is the width of help text in columns. helpIndent is the column at which the description
// of an option starts.
const (
	helpWidth  = 96
	helpIndent = 24
)

// help formats the option's entry in the help: its name, then its wrapped description.
func (o option) help() string {
	head := strings.TrimRight("  -"+o.Name+" "+o.Value, " ")
	lines := wrap(o.Text, helpWidth-helpIndent)
	if len(head) > helpIndent-2 {
		lines = append([]string{""}, lines...)
	}

	var b strings.Builder
	for _, l := range lines {
		b.WriteString(strings.TrimRight(fmt.Sprintf("%-*s%s", helpIndent, head, l), " ") + "\n")
		head = ""
	}
	return b.String()
}

// wrap breaks text into lines of at most width bytes, where words allow.
func wrap(text string, width int) []string {
	var lines []string
	line := ""
	for w := range strings.FieldsSeq(text) {
		if line != "" && len(line)+1+len(w) > width {
			lines = append(lines, line)
			line = ""
		}
		line = strings.TrimLeft(line+" "+w, " ")
	}
	return append(lines, line)
}

// parseHelp parses the arguments of "scagent help" and runs it. A single argument that starts with
// a dash, other than -h, is taken as the name of an option to explain.
func parseHelp(e *cmdutil.Env, args []string) (int, error) {
	words, err := cmdflag.New(cmdutil.NoFlags, &cmdutil.NoOptions{}).Parse(args)
	switch {
	case err == nil:
	case len(args) == 1 && !errors.Is(err, cmdflag.ErrHelp):
		words = args
	default:
		return 0, cmdutil.UsageError{Err: err}
	}
	return runHelp(e, words)
}

// runHelp prints help on a command or a topic.
func runHelp(e *cmdutil.Env, words []string) (int, error) {
	switch {
	case len(words) == 0:
		return cmdutil.ExitOK, e.Write(overview())
	case len(words) > 1:
		return 0, cmdutil.UsageError{Err: errors.New("too many arguments: expected one command or topic")}
	}

	about, isTopic := topic(words[0])
	c, isCommand := findCommand(words[0])

	switch {
	case isTopic && isCommand && e.Terminal: // the short -h sends readers here for the command's options
		return cmdutil.ExitOK, e.Write(c.Help() + "\n" + about)
	case isTopic:
		return cmdutil.ExitOK, e.Write(about)
	case isCommand:
		return cmdutil.ExitOK, e.Write(c.Help())
	}

	if text := helpOnWord(words[0]); text != "" {
		return cmdutil.ExitOK, e.Write(text)
	}

	hint := "choose one of these topics: " + strings.Join(topicNames(), ", ")
	if near := text.Nearest(words[0], append(commandNames(), topicNames()...)); near != "" {
		hint = "did you mean " + near + "?"
	}
	if known := hintForWord(words[0]); known != "" {
		hint = known
	}
	return 0, cmdutil.UsageError{Err: fmt.Errorf("no command or help topic matches %q; hint: %s", phrase.Shorten(words[0], 40), hint)}
}

//go:embed topics/*.txt
var topicFiles embed.FS

// topic returns the text of `scagent help TOPIC`. Its first line is the title.
func topic(name string) (text string, ok bool) {
	b, err := topicFiles.ReadFile("topics/" + name + ".txt")
	return string(b), err == nil
}

func topicNames() []string {
	files, _ := topicFiles.ReadDir("topics") // sorted; embedded files are always readable
	return lists.Map(files, func(f fs.DirEntry) string { return strings.TrimSuffix(f.Name(), ".txt") })
}

// topics returns the name, the title and the text of each topic.
func topics() []manual {
	return lists.Map(topicNames(), func(name string) manual {
		text, _ := topic(name)
		title, text, _ := strings.Cut(text, "\n")
		return manual{Name: name, Synopsis: title, About: text}
	})
}
