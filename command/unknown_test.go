package command

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func errorOf(line string) string {
	c := cmdtest.NewConsole("")
	Run(&c.Env, strings.Fields(line))
	return c.Err.String()
}

func TestHintsTranslateOtherTools(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"run hostname":                "scagent submit COMMAND",
		"nodes":                       "scagent members",
		"get pods":                    "scagent tasks",
		"describe x":                  "scagent status ID",
		"rm x":                        "scagent forget ID",
		"ssh n2":                      "-on HOST",
		"cordon n2":                   "scagent available off",
		"stats":                       "scagent top",
		"submit --host n2 true":       "use -on",
		"submit -it sh":               "use -tty",
		"submit -e A=1 true":          "use -env",
		"submit -d true":              "use -detach",
		"submit --gpus all true":      "use -need gpu=1",
		"submit --forks 5 true":       "use -j",
		"submit --port 80 true":       "scagent forward",
		"submit --selector a=b true":  "use -where",
		"submit -file x.sh -v":        "put -- before it",
		"map --nodes n2 echo ::: a":   "use -on",
		"map -S n2 echo ::: a":        "use -on",
		"logs --follow last":          "use -f",
		"exec -it last sh":            "use scagent exec ID",
		"members -o json":             "use -json",
		"ps -a":                       "use -pool",
		"agent --port 1":              "use -bind",
		"agent --label a=b":           "use -data",
		"submit --projcet make":       "did you mean -project?",
		"submit --unheard-of-it true": "unknown flag --unheard-of-it\nscagent: hint: for usage, see: ",
		"frobnicate":                  "for a list of commands",
	} {
		if got := errorOf(line); !strings.Contains(got, want) {
			t.Errorf("scagent %s prints %q, want %q", line, got, want)
		}
	}
}

func TestEachForeignCommandHasOneHint(t *testing.T) {
	t.Parallel()
	for _, row := range foreignCommands {
		for word := range strings.FieldsSeq(row.words) {
			if _, exists := findCommand(word); exists || hintForWord(word) != row.hint {
				t.Errorf("the hint for %q can never appear", word)
			}
		}
	}
}
