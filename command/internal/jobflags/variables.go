package jobflags

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
)

// EnvFlags defines -env and -secret-env.
func (o *Environment) EnvFlags(f *cmdflag.Set) {
	f.Add(cmdflag.FuncValue(o.addEnv), "env", "`K=V|K`: set the environment variable K to V; K alone passes on its value from your environment, which keeps the value out of process lists (repeatable)")
	f.List(&o.secretNames, "secret-env", "pass your environment variable `K`, such as a token, to the setup and the task. Changing its value does not rerun the setup, and errors show *** in place of the value (repeatable)")
}

func (o *Environment) addEnv(s string) error {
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

// CheckSecretEnv checks the names of -secret-env. Its errors quote no unknown name, which may be the secret itself.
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

// Variables returns the variables of -env and those of -secret-env. Each map is nil without its flag.
func (o *Environment) Variables() (plain, secret map[string]string) {
	if len(o.env) > 0 {
		plain = maps.Clone(o.env)
	}

	if len(o.secretNames) > 0 {
		secret = map[string]string{}
	}
	for _, name := range o.secretNames {
		secret[name] = os.Getenv(name)
	}
	return plain, secret
}
