package programs

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestInLineFindsOnlyProgramsThatTheLineNeeds(t *testing.T) {
	for name, c := range map[string]struct{ line, want string }{
		"pipe":              {"jq add 'a|b c' | sort >out", "jq sort"},
		"list":              {"mkdir -p d && cd d; jq . x & jq . y\nwait", "mkdir jq"},
		"redirections":      {"<in >out 2>&1 jq . 2>/dev/null | sort", "jq sort"},
		"variables":         {"LC_ALL=C PYTHONPATH=. sort x", "sort"},
		"builtins":          {"echo a | { read x; printf %s $x; }; ! true; exec jq", "jq"},
		"loops":             {"for f in a b; do jq . $f; done | while read l; do wc; done", "jq wc"},
		"substitution":      {"n=$(jq . x) && echo $(wc x) cat $((sum + 1))", "jq wc"},
		"subshell":          {"(jq . x; wc x) | sort", "jq wc sort"},
		"expansions":        {"$tool x | ${input} | j* | 'jq' | ~/jq", ""},
		"paths":             {"./run.sh | bin/x | /usr/bin/jq", "/usr/bin/jq"},
		"comment":           {"jq . a#b # | sort", "jq"},
		"continued line":    {"jq . \\\n x |\n sort", "jq sort"},
		"fallback":          {"jq . x | wc || cat x; sort y", "sort"},
		"fallback of group": {"{ jq; wc; } || cat", ""},
		"guard":             {"command -v jq && jq . x", ""},
		"early exit":        {"sort x; which jq || exit 0; jq . x", "sort"},
		"condition":         {"sort x; if jq -V; then jq . x; fi", "sort"},
		"later test":        {"jq . x >out && test -s out", "jq"},
		"function":          {"jq() { cat; }; jq x", ""},
		"path of a command": {"PATH=bin:$PATH jq . x", ""},
		"exported path":     {"sort x; export PATH=bin; jq . x", "sort"},
		"sourced file":      {". ./env; jq . x", ""},
		"here-document":     {"cat <<END\njq x\nEND", "cat"},
		"unbalanced":        {"jq ') \\", ""},
	} {
		if got := strings.Join(InLine(c.line), " "); got != c.want {
			t.Errorf("%s: InLine(%q) = %q, want %q", name, c.line, got, c.want)
		}
	}
}

func TestReplacedLineExpectsOnlyProgramsThatItCalls(t *testing.T) {
	task := tasks.Task{Shell: "cat x | sort"}
	Expect(&task, []string{"jq", "sort"})

	if got := strings.Join(Expected(&task, func(string) string { return "" }), " "); got != "sort" {
		t.Errorf("Expected = %q, want sort", got)
	}
}
