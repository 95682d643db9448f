package retry

import (
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/submit"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// envFlags defines -env and -secret-env. Unlike that of map, this -env has one value for all tasks.
func (o *retryOptions) envFlags(f *cmdflag.Set) {
	o.EnvFlags(f)

	flag := f.Std.Lookup("env")
	set := flag.Value.Set
	flag.Value = cmdflag.FuncValue(func(s string) error {
		parser := replacement.Parser{Left: "{", Right: "}", Width: math.MaxInt}
		if parser.Parse(s).HasReplacement() {
			return errors.New("a retry gives all tasks one value, without replacement strings; to pass braces, export the variable and give only its name")
		}
		return set(s)
	})
}

// checkVariables rejects variables that a retry cannot send.
func (o *retryOptions) checkVariables() error {
	for name, value := range submit.WithEnv(o.Variables()) {
		if !utf8.ValidString(value) {
			return fmt.Errorf("the value of %s is not UTF-8, as a retry needs it; submit the tasks again", name)
		}
	}
	return o.CheckSecretEnv()
}
