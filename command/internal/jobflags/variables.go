package jobflags

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
)

// EnvFlags defines -env and -secret-env.
func (o *Environment) EnvFlags(f *cmdflag.Set) {
	f.Add(cmdflag.FuncValue(o.addEnv), "env", "`K=V|K`: set the environment variable K to V; K alone passes on its value from your environment, which keeps the value out of process lists. A quoted pattern such as 'RUST_*' passes on all the variables that match, if any; it can't start with a wildcard (repeatable)")
	f.List(&o.secretNames, "secret-env", "pass your environment variable `K`, such as a token, to the setup and the task. Changing its value does not rerun the setup, and errors show *** in place of the value (repeatable)")
}

func (o *Environment) addEnv(s string) error {
	if isVariablePattern(s) {
		o.envPatterns = append(o.envPatterns, s)
		return checkVariablePattern(s)
	}

	k, v, ok := strings.Cut(s, "=")
	if k == "" {
		return errors.New("expected NAME=VALUE, or the name of one of your environment variables")
	}

	if !ok {
		if v, ok = os.LookupEnv(k); !ok {
			return errors.New("that variable isn't set; hint: export it, or use NAME=VALUE")
		}
	}
	o.env[k] = v
	return nil
}

// CheckSecretEnv validates the names given to -secret-env. Its errors never quote an unknown name,
// because the user may have passed the secret itself.
func (o *Environment) CheckSecretEnv() error {
	for i, name := range o.secretNames {
		flag := "-secret-env"
		if len(o.secretNames) > 1 {
			flag = fmt.Sprintf("-secret-env number %d", i+1)
		}

		if _, isSet := os.LookupEnv(name); !isSet {
			return fmt.Errorf("the variable given to %s isn't set; hint: export it, and pass only its name, without $ or a value", flag)
		}
		if _, isPlain := o.env[name]; isPlain {
			return fmt.Errorf("-env and -secret-env both set %s; hint: remove one of them", name)
		}
	}
	return nil
}

// Variables returns the variables of -env and those of -secret-env. A map without variables is nil.
func (o *Environment) Variables() (plain, secret map[string]string) {
	plain = map[string]string{}
	for _, pattern := range o.envPatterns {
		maps.Copy(plain, o.passedBy(pattern))
	}
	maps.Copy(plain, o.env)
	if len(plain) == 0 {
		plain = nil
	}

	if len(o.secretNames) > 0 {
		secret = map[string]string{}
	}
	for _, name := range o.secretNames {
		secret[name] = os.Getenv(name)
	}
	return plain, secret
}

// passedBy returns the variables that a pattern of -env adds to the job. A flag that names a variable
// takes precedence over the pattern, so a secret stays secret.
func (o *Environment) passedBy(pattern string) map[string]string {
	found := variablesMatching(pattern)
	for _, named := range slices.Concat(slices.Collect(maps.Keys(o.env)), o.secretNames) {
		maps.DeleteFunc(found, func(name, _ string) bool { return variableKey(name) == variableKey(named) })
	}
	return found
}

// SetsVariable reports whether -env or -secret-env gives tasks a variable, by name or by a pattern.
func (o *Environment) SetsVariable(name string) bool {
	plain, _ := o.Variables()
	given := slices.Concat(slices.Collect(maps.Keys(plain)), o.secretNames)
	return slices.ContainsFunc(given, func(other string) bool { return variableKey(other) == variableKey(name) })
}
