//go:build unix

package mapcmd

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

func shellTemplate(t *testing.T, line string) *taskTemplate {
	t.Helper()

	o, err := cmdtest.Parsed(mapFlags, []string{"-shell", line, ":::", "a"})
	if err != nil {
		t.Fatal(err)
	}
	return newTemplate(o, &tasks.Task{Kind: tasks.Command, Shell: line})
}

func TestInputStaysTextInsideQuotes(t *testing.T) {
	inputs := []string{"plain", "a=b", "", "a  b", "*", "$(echo ran)", "`echo ran`", `'"; echo ran; "'`, `\`, `\'\"\$x`, "})"}

	for line, want := range map[string]string{
		`printf %s {}`:                            "{}",
		`printf %s "<{}>"`:                        "<{}>",
		`printf %s '<{}>'`:                        "<{}>",
		`printf %s "it's {}{}" '"{}'`:             `it's {}{}"{}`,
		`printf %s "\"{}" \"{}`:                   `"{}"{}`,
		`printf %s "dir\{}" 'dir\{}'`:             `dir\{}dir\{}`,
		`printf %s "\${}"`:                        "${}",
		`printf %s $'<{}\t'`:                      "<{}\t",
		`printf %s "$(printf %s {} "{}")"`:        "{}{}",
		`printf %s "${none:-{}}"`:                 "{}",
		`printf %s "${none:-"<{}>"}"`:             "<{}>",
		`printf %s ${none:-"<{}>"}`:               "<{}>",
		`x={}end; printf %s "${x#{}}"`:            "end",
		"x=`printf %s {} '{}'`; printf %s \"$x\"": "{}{}",
		"printf %s \"`printf %s \"{}\"`\"":        "{}",
		"printf %s \"`printf %s \\\"{}\\\"`\"":    "{}",
		"cat <<END | cat\n<{}> '{}'\nEND":         "<{}> '{}'\n",
		"cat <<'END'\n<{}>\nEND":                  "<{}>\n",
		"printf %s \"\xff{}\" # it's {}":          "\xff{}",
	} {
		template := shellTemplate(t, line)

		for _, name := range []string{"sh", "bash"} {
			if _, err := exec.LookPath(name); err != nil || name == "sh" && len(template.bashSyntax) > 0 {
				continue
			}

			for _, input := range inputs {
				script := template.task(&replacement.Input{Text: input}).Shell
				got, _ := exec.Command(name, "-c", script).CombinedOutput()
				if want := strings.ReplaceAll(want, "{}", input); string(got) != want {
					t.Errorf("%s prints %q for %s, want %q", name, got, script, want)
				}
			}
		}
	}
}

func TestInputThatCannotBeQuotedIsRefused(t *testing.T) {
	for _, c := range []struct {
		line, input string
		isRefused   bool
	}{
		{"cat <<END\n{}\nEND", "END", true},
		{"cat <<'END'\n{}\nEND", "a\nEND\nb", true},
		{"true # {}", "a\nb", true},
		{"echo ${}", `a\'b`, true},
		{"echo `echo \\{}`", "a b", true},
		{"echo ${}", "HOME", false},
		{`echo "${}"`, "a b", false},
		{`echo "{}"`, "a\nb", false},
	} {
		err := shellTemplate(t, c.line).checkPlaces(&replacement.Input{Text: c.input})
		if (err != nil) != c.isRefused {
			t.Errorf("the input %q in %q gives the error %v, want one: %t", c.input, c.line, err, c.isRefused)
		}
	}
}
