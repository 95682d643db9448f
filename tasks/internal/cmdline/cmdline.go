// Package cmdline builds command lines for cmd.exe, the shell of Windows.
//
// Windows passes a program its arguments as one string, and a shell command goes through two
// parsers. First cmd expands %NAME%, even inside quotes, and looks for operators such as & outside
// quotes. Then the program that cmd starts splits the rest into arguments. Most programs treat a
// backslash before a quote as an escape.
//
// So values are put in quotes. A quote within a value must be escaped, and no escape suits both
// parsers. All programs understand \", but cmd takes it as the closing quote, so shell commands use
// it only where that is harmless. cmd stays inside the quotes after "", but programs disagree on
// its meaning, so it is used only in the arguments of batch files.
//
// cmd has no escape for a percent sign, but it doesn't expand variables within the value of a
// variable. A value that contains a percent sign is therefore passed in an environment variable.
package cmdline

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/scagent/scagent/tasks"
)

// options turn off the AutoRun commands of the registry and the expansion of !NAME!. With /S, cmd removes exactly
// the first and the last quote of the line.
const options = "/D /V:OFF /S /C"

// maxChars is the longest command line that cmd accepts, after it has expanded variables.
const maxChars = 8191

// variablePrefix is the name prefix of the environment variables in which values are passed.
const variablePrefix = "SCAGENT_VALUE_"

// Command is an invocation of cmd.exe.
type Command struct {
	Line string   // the whole command line, with the name of cmd
	Env  []string // variables that the line needs, as NAME=value
}

// ForShell returns the invocation of cmd that runs a shell command. The text parts reach cmd as
// typed, and each value reaches the program literally, as one word. env is the environment of the
// shell. ForShell returns an error if cmd cannot run the command in this way.
func ForShell(parts []tasks.ShellPart, env []string) (Command, error) {
	parts = joinValues(parts)
	for _, p := range parts {
		if p.IsValue && !keepsCmdQuoted(p.Text) {
			return Command{}, fmt.Errorf("%.80q contains a double quote that cmd would misread; hint: run the program without -shell, or pass the input on stdin or in a file", p.Text)
		}
	}

	b := builder{quoteEscape: `\`}
	return b.build(parts, env)
}

// keepsCmdQuoted reports whether value can be quoted safely for cmd. Its double quotes must come in
// pairs, with none of cmd's special characters inside a pair.
func keepsCmdQuoted(value string) bool {
	pieces := strings.Split(value, `"`)
	for i := 1; i < len(pieces); i += 2 {
		if strings.ContainsAny(pieces[i], "&|<>^()") {
			return false
		}
	}
	return len(pieces)%2 == 1
}

// build returns the invocation of cmd for parts, which must have been through joinValues.
func (b *builder) build(parts []tasks.ShellPart, env []string) (Command, error) {
	if err := check(parts, env); err != nil {
		return Command{}, err
	}

	for i, p := range parts {
		if !p.IsValue {
			b.addText(p.Text)
			continue
		}

		beforeQuote := i+1 < len(parts) && strings.HasPrefix(parts[i+1].Text, `"`)
		b.addValue(p.Text, beforeQuote)
	}

	if b.chars > maxChars {
		return Command{}, fmt.Errorf("the command is %d characters long, and cmd's limit is %d; hint: put it in a .bat file, or pass long inputs in files", b.chars, maxChars)
	}

	line := strings.TrimRight(string(b.line), "\r\n")
	return Command{Line: "cmd " + options + ` "` + line + `"`, Env: b.env}, nil
}

// ForBatchFile returns the invocation of cmd that runs a batch file with args, each of which is
// passed literally. env is the environment of the shell. It returns an error if cmd cannot do that.
func ForBatchFile(file string, args, env []string) (Command, error) {
	parts := []tasks.ShellPart{{Text: file, IsValue: true}}
	for _, arg := range args {
		parts = append(parts, tasks.ShellPart{Text: " "}, tasks.ShellPart{Text: arg, IsValue: true})
	}

	b := builder{quoteEscape: `"`}
	return b.build(joinValues(parts), env)
}

// IsBatchFile reports whether Windows runs a file of this name with cmd.
func IsBatchFile(name string) bool {
	name = strings.ToLower(strings.TrimRight(name, ". ")) // Windows ignores these at the end of a name
	return strings.HasSuffix(name, ".bat") || strings.HasSuffix(name, ".cmd")
}

// joinValues prepares parts for quoting. It moves backslashes that precede a value into the value,
// because they would escape its opening quote. It also merges adjacent values, because the two
// quotes between them would be read as one escaped quote.
func joinValues(parts []tasks.ShellPart) []tasks.ShellPart {
	var joined []tasks.ShellPart
	for _, p := range parts {
		if last := len(joined) - 1; p.IsValue && last >= 0 && !joined[last].IsValue {
			text := joined[last].Text
			kept := strings.TrimRight(text, `\`)
			p.Text = text[len(kept):] + p.Text

			joined[last].Text = kept
			if kept == "" {
				joined = joined[:last]
			}
		}

		last := len(joined) - 1
		switch {
		case last >= 0 && joined[last].IsValue == p.IsValue:
			joined[last].Text += p.Text
		case p.IsValue || p.Text != "":
			joined = append(joined, p)
		}
	}
	return joined
}

// check returns an error if cmd would drop a part of the line, or change a value.
func check(parts []tasks.ShellPart, env []string) error {
	expandsTwice := slices.ContainsFunc(parts, func(p tasks.ShellPart) bool { return !p.IsValue && parsesAgain(p.Text) })

	for i, p := range parts {
		text := p.Text
		if !p.IsValue && i == len(parts)-1 {
			text = strings.TrimRight(text, "\r\n")
		}
		hasLineBreak := strings.ContainsAny(text, "\r\n")

		switch {
		case hasLineBreak && p.IsValue:
			return fmt.Errorf("%.80q contains a line break, which cmd can't pass to a program; hint: pass it on stdin or in a file", text)
		case hasLineBreak:
			return errors.New("the command contains a line break, but cmd runs only one line; hint: join the lines with &, or put them in a .bat file")
		case p.IsValue && expandsTwice && namesVariable(text, env):
			return fmt.Errorf("%.80q contains a variable, which cmd would expand in a command that uses |, call, for or cmd; hint: pass it on stdin or in a file", text)
		}
	}
	return nil
}

// parsesAgain reports whether text may contain a command in which cmd expands variables a second
// time.
func parsesAgain(text string) bool {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
	startsParser := func(word string) bool { return slices.Contains([]string{"call", "cmd", "for", "start"}, word) }
	hasPipe := strings.Contains(strings.ReplaceAll(text, "||", ""), "|")

	return hasPipe || slices.ContainsFunc(words, startsParser)
}

// ownVariables lists the variables that cmd sets or computes itself.
var ownVariables = []string{
	"CD", "CMDCMDLINE", "CMDEXTVERSION", "COMSPEC", "DATE", "ERRORLEVEL", "HIGHESTNUMANODENUMBER", "PATHEXT", "PROMPT",
	"RANDOM", "TIME", "__APPDIR__", "__CD__",
}

// namesVariable reports whether value contains %NAME% or %NAME:…% for a variable that cmd would
// expand.
func namesVariable(value string, env []string) bool {
	for _, piece := range strings.Split(strings.ToUpper(value), "%")[1:] {
		name, _, _ := strings.Cut(piece, ":")
		isSet := func(entry string) bool { return strings.HasPrefix(strings.ToUpper(entry), name+"=") }

		isOwn := slices.Contains(ownVariables, name) || strings.HasPrefix(name, "=") || strings.HasPrefix(name, variablePrefix)
		if isOwn || name != "" && slices.ContainsFunc(env, isSet) {
			return true
		}
	}
	return false
}

// builder builds a line, and follows the state of cmd's parser.
type builder struct {
	quoteEscape string // inserted before each double quote in a value

	line  []byte
	env   []string
	chars int // length of the line with its values expanded, in UTF-16 units

	inQuotes bool
	escaping bool // the line ends with a ^ that applies to the next character
}

// addText appends text that cmd should interpret, and tracks its quotes and escapes.
func (b *builder) addText(text string) {
	for _, c := range []byte(text) {
		switch {
		case b.escaping:
			b.escaping = false
		case c == '"':
			b.inQuotes = !b.inQuotes
		case c == '^' && !b.inQuotes:
			b.escaping = true
		}
	}

	b.line = append(b.line, text...)
	b.count(text)
}

// addValue appends a value so that it is passed literally. beforeQuote says that the text after it
// begins with a quote.
func (b *builder) addValue(value string, beforeQuote bool) {
	if b.escaping { // the ^ would escape the opening quote
		b.line = b.line[:len(b.line)-1]
		b.escaping = false
	}

	word := value
	switch {
	case b.inQuotes:
		word = b.escape(value, beforeQuote)
	case needsQuotes(value):
		word = `"` + b.escape(value, true) + `"`
	}
	b.count(word)

	if strings.Contains(word, "%") {
		name := fmt.Sprintf("%s%d", variablePrefix, len(b.env)+1)
		b.env = append(b.env, name+"="+word)
		word = "%" + name + "%"
	}
	b.line = append(b.line, word...)
}

func (b *builder) count(text string) {
	for _, r := range text {
		b.chars += utf16.RuneLen(r)
	}
}

// needsQuotes reports whether value must be quoted, because cmd would otherwise interpret it or it
// wouldn't be one word.
func needsQuotes(value string) bool {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(`_@+:./\-`, r)
	}
	return value == "" || strings.HasSuffix(value, `\`) || strings.ContainsFunc(value, special)
}

// escape prepares value for use inside double quotes. It escapes each quote, and doubles the
// backslashes before a quote. beforeQuote says that a quote follows the value.
func (b *builder) escape(value string, beforeQuote bool) string {
	var word strings.Builder
	backslashes := 0
	for _, c := range []byte(value) {
		if c == '"' {
			word.WriteString(strings.Repeat(`\`, backslashes) + b.quoteEscape)
		}
		word.WriteByte(c)

		backslashes++
		if c != '\\' {
			backslashes = 0
		}
	}

	if beforeQuote {
		word.WriteString(strings.Repeat(`\`, backslashes))
	}
	return word.String()
}
