package command

import (
	"embed"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
)

// manFiles contains the templates of the manual, one for man(7) macros and one for Markdown.
//
//go:embed man/*.tmpl
var manFiles embed.FS

// runMan prints the manual of all commands and topics.
func runMan(e *cmdutil.Env, asMarkdown *bool, _ []string) (int, error) {
	name := "roff.tmpl"
	escape := roffText
	if *asMarkdown {
		name = "markdown.tmpl"
		escape = markdownText
	}

	t := template.New(name).Funcs(manFuncs(escape))
	manuals := lists.Map(commands(), func(c subcommand) manual { return c.manual() })

	var b strings.Builder
	err := template.Must(t.ParseFS(manFiles, "man/"+name)).Execute(&b, map[string]any{
		"Version":  agentcmd.Version(),
		"Intro":    introduction,
		"Commands": manuals,
		"Topics":   topics(),
	})
	if err != nil {
		return 0, err
	}
	return cmdutil.ExitOK, e.Write(b.String())
}

// manFuncs returns the functions that the templates can call. escape makes plain text safe for the
// output format.
func manFuncs(escape func(string) string) template.FuncMap {
	return template.FuncMap{
		"text":    escape,
		"blocks":  blocks,
		"option":  optionOf,
		"join":    strings.Join,
		"fields":  strings.Fields,
		"lines":   func(s string) []string { return strings.Split(s, "\n") },
		"capital": func(s string) string { return strings.ToUpper(s[:1]) + s[1:] },
	}
}

// markdownText escapes the characters that Markdown interprets.
var markdownText = strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "`", "\\`", "<", `\<`, ">", `\>`, "[", `\[`, "]", `\]`, "|", `\|`, "#", `\#`, "~", `\~`).Replace

// roffMarks replaces characters that roff interprets or changes.
var roffMarks = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`)

// roffText escapes s for roff. It writes non-ASCII characters as Unicode escapes, so that the page
// does not depend on an encoding.
func roffText(s string) string {
	var b strings.Builder
	if strings.HasPrefix(s, ".") { // roff would read the line as a macro
		b.WriteString(`\&`)
	}

	for _, r := range roffMarks.Replace(s) {
		if r > '~' {
			fmt.Fprintf(&b, `\[u%04X]`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// block is a piece of help text: either a paragraph, or the verbatim lines of a table or an
// example.
type block struct {
	Verbatim bool
	Lines    []string
}

// blocks splits the text of a help page or topic into blocks. Indented lines are verbatim, and so
// is a paragraph that looks like a table, with columns two or more spaces apart.
func blocks(text string) []block {
	var list []block
	for part := range strings.SplitSeq(strings.Trim(text, "\n"), "\n\n") {
		lines := strings.Split(strings.Trim(part, "\n"), "\n")
		table := len(lines) > 1 && slices.ContainsFunc(lines, hasColumns)

		for i, l := range lines {
			verbatim := table || strings.HasPrefix(l, "  ")
			startsBlock := i == 0 || list[len(list)-1].Verbatim != verbatim
			if startsBlock {
				list = append(list, block{Verbatim: verbatim})
			}

			last := &list[len(list)-1]
			last.Lines = append(last.Lines, l)
		}
	}
	return list
}

// hasColumns reports whether a line has two spaces in a row after its indentation.
func hasColumns(line string) bool {
	return strings.Contains(strings.TrimLeft(line, " "), "  ")
}
