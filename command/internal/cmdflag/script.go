package cmdflag

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// scriptOptions has the options with two dashes that follow the path of a script. The user may mean them for either program.
// A known one is scagent's. The first unknown one begins the arguments of the script.
type scriptOptions struct {
	path  string
	taken []string // by scagent
	first string   // of the script
}

func (s *scriptOptions) mayOwn(arg string) bool { return s.path != "" && strings.HasPrefix(arg, "--") }

// ScriptNotice says which program receives these options. It is empty for a line without them.
func (f *Set) ScriptNotice() string {
	path := tasks.OneLine(f.script.path, 80)
	first, _, _ := strings.Cut(tasks.OneLine(f.script.first, 40), "=") // the value may be a password
	taken := strings.Join(f.script.taken, " and ")

	switch {
	case taken != "" && first != "":
		return fmt.Sprintf("%s went to scagent, but %s gets %s and everything after it; hint: put -- before the script's arguments", taken, path, first)
	case taken != "":
		return fmt.Sprintf("%s went to scagent, not to %s; hint: put -- before the script's arguments", taken, path)
	case first != "":
		return fmt.Sprintf("%s gets %s and everything after it; hint: put -- before the script's arguments", path, first)
	}
	return ""
}

// WithScriptAdvice adds the notice to an error of Parse that such an option may have caused.
func (f *Set) WithScriptAdvice(err error) error {
	notice := f.ScriptNotice()
	if notice == "" || errors.Is(err, ErrHelp) {
		return err
	}
	return fmt.Errorf("%w; note: %s", err, notice)
}
