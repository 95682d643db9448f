package cmdflag

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// scriptOptions records the double-dash options that follow a script's path, as in "-file run.sh
// --port 80". The user may mean them for scagent or for the script. scagent takes the options that
// it knows, and the first unknown one starts the script's arguments.
type scriptOptions struct {
	path  string
	taken []string // the options that scagent took
	first string   // the first option left to the script
}

func (s *scriptOptions) mayOwn(arg string) bool { return s.path != "" && strings.HasPrefix(arg, "--") }

// ScriptNotice returns a warning that says whether the double-dash options after a script's path
// went to scagent or to the script. It returns "" if there were none.
func (f *Set) ScriptNotice() string {
	path := phrase.OneLine(f.script.path, 80)
	first, _, _ := strings.Cut(phrase.OneLine(f.script.first, 40), "=") // the value may be a password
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

// WithScriptAdvice adds ScriptNotice to an error from Parse, because an option meant for the script
// may have caused it.
func (f *Set) WithScriptAdvice(err error) error {
	notice := f.ScriptNotice()
	if notice == "" || errors.Is(err, ErrHelp) {
		return err
	}
	return fmt.Errorf("%w; note: %s", err, notice)
}
