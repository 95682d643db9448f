package hints

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

var (
	// buildVariable matches the variables that choose a tool or its options.
	buildVariable = text.MustCompile(`^(CC|CXX|FC|LD|AR)$|(FLAGS|_OPTIONS|_WRAPPER|_LAUNCHER|_TOOLCHAIN_FILE)$`)
	// rejection matches a line about a program, a file or an option that doesn't exist.
	rejection = text.MustCompile(`(?i)not found|no such file|cannot find|could not (execute|find)|(unrecognized|unknown|unsupported) [\w -]*(option|argument)`)
)

// aboutInherited returns advice if stderr rejects a word from one of the user's build variables.
// Otherwise it returns "".
func (h *MissingFiles) aboutInherited(stderr string) string {
	values := h.o.Inherited.Values

	for line := range strings.Lines(stderr) {
		if !rejection.MatchString(line) {
			continue
		}

		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \n:'\"`‘’", r) })
		for _, name := range slices.Sorted(maps.Keys(values)) {
			isNamed := slices.ContainsFunc(strings.Fields(values[name]), func(word string) bool { return slices.Contains(words, word) })
			if isNamed && buildVariable.MatchString(name) {
				return fmt.Sprintf("the task inherited your %s, which may not suit the worker; hint: unset it, or replace it with -env %[1]s=VALUE", name)
			}
		}
	}
	return ""
}
