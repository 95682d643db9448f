package retry

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// envFlags defines -env and -secret-env. Unlike in map, -env can't contain replacement strings.
func (o *retryOptions) envFlags(f *cmdflag.Set) {
	o.EnvFlags(f)

	flag := f.Std.Lookup("env")
	set := flag.Value.Set
	flag.Value = cmdflag.FuncValue(func(s string) error {
		if replacement.UnknownSyntax().OccursIn(s) {
			return errors.New("placeholders aren't allowed, because a retry gives all tasks the same value; hint: to pass braces, export the variable and give only its name")
		}
		return set(s)
	})
}

// checkVariables rejects variables that a retry cannot send.
func (o *retryOptions) checkVariables() error {
	plain, secret := o.Variables()
	for _, variables := range []map[string]string{plain, secret} {
		for name, value := range variables {
			if !utf8.ValidString(value) {
				return fmt.Errorf("the value of %s isn't valid UTF-8, which retry requires; hint: submit the tasks as a new job", name)
			}
		}
	}
	return o.CheckSecretEnv()
}
