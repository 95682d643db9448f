package cmdline

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzValueStaysQuoted checks that cmd finds no operator in a value.
func FuzzValueStaysQuoted(f *testing.F) {
	for _, value := range []string{`a&b`, `"a" | b\`, `"&"`, `%PATH:a=b%`, `\"^`, "a\nb"} {
		f.Add(value)
	}

	f.Fuzz(func(t *testing.T, value string) {
		bounds.Input(t, value)
		defer bounds.Check(t)()

		// A rejected value leaves an empty command.
		shell, _ := ForShell([]tasks.ShellPart{{Text: "call x "}, {Text: value, IsValue: true}}, []string{"Path=x"})
		batch, _ := ForBatchFile("x.bat", []string{value}, nil)

		for _, c := range []Command{shell, batch} {
			line := strings.TrimSuffix(strings.TrimPrefix(c.Line, "cmd "+options+` "`), `"`)
			if strings.Count(line, "%") != 2*len(c.Env) || strings.ContainsAny(line, "\r\n") {
				t.Fatalf("%q has a percent sign or a line break of the value", line)
			}
			for _, entry := range c.Env {
				name, word, _ := strings.Cut(entry, "=")
				line = strings.Replace(line, "%"+name+"%", word, 1)
			}

			pieces := strings.Split(line, `"`)
			for i := 0; i < len(pieces); i += 2 {
				if len(pieces)%2 == 0 || strings.ContainsAny(pieces[i], "&|<>^()") {
					t.Fatalf("%q has an open quote, or an operator outside of quotes", line)
				}
			}
		}
	})
}
