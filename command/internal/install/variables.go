package install

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// variables are the environment variables of a service, by name. Their values may be secret, as in
// SCAGENT_TASK_ENV, so they are stored in a file that only the service's owner can read.
type variables map[string]string

// rootVariablesFile contains the variables of root's service. It exists only if there are any.
const rootVariablesFile = "/etc/scagent/service.env"

var (
	variableName = text.MustCompile(`^[A-Za-z_]\w*$`)
	variableLine = text.MustCompile(`^([A-Za-z_]\w*)=(?:"(.*)"|'(.*)'|(.*))$`)

	escapeValue   = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")
	unescapeValue = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\$`, "$", "\\`", "`")
)

func (v variables) names() []string { return slices.Sorted(maps.Keys(v)) }

// text returns the contents of the file, which both systemd and a shell can read.
func (v variables) text() string {
	lines := installedMark + "\n"
	for _, name := range v.names() {
		lines += name + `="` + escapeValue.Replace(v[name]) + "\"\n"
	}
	return lines
}

// read adds the variable in a line of the file, if it has one.
func (v variables) read(line string) {
	if m := variableLine.FindStringSubmatch(line); m != nil {
		v[m[1]] = unescapeValue.Replace(m[2]) + m[3] + m[4]
	}
}

// hideSecrets replaces the values that may contain credentials, for a dry run.
func (v variables) hideSecrets() {
	taskEnv := agentcmd.EnvName("task-env")
	for _, name := range []string{taskEnv, v[taskEnv], agentcmd.EnvName("on-event")} {
		if v[name] != "" {
			v[name] = "(hidden)"
		}
	}
}

var (
	// poolFlags select the agent's pool and its jobs. Their variables become options of a new
	// service, so that an upgrade from another shell never moves the agent.
	poolFlags = []string{"cluster", "config", "secret-file", "state-dir"}
	// pathFlags take a path, which the service would resolve in another directory.
	pathFlags = []string{"config", "secret-file", "state-dir", "policy", "tls-ca", "tls-cert", "tls-key", "history"}
)

// inherit collects the variables that would affect an agent started from the user's shell, which a
// service doesn't inherit by itself.
func (r *optionRules) inherit(e *cmdutil.Env, o *installOptions) error {
	r.variables = variables{}
	flags := agentFlags(&agentcmd.Options{})

	for _, flag := range flags.Names() {
		name := agentcmd.EnvName(flag)
		value := e.Getenv(name)
		isOverridden := hasFlag(r.given, flag) || flag == "secret-file" && o.secretFile != ""
		if value == "" || flag == "code" || isOverridden {
			continue
		}

		value, err := withAbsolutePath(flag, value)
		if err := cmp.Or(err, checkStorable(value)); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := flags.SetValue(name, flag, value); err != nil {
			return err
		}
		r.inheritFlag(flag, value)
	}

	return r.inheritOthers(e)
}

// inheritFlag passes on the variable of one flag. Those that install itself must act on become
// options.
func (r *optionRules) inheritFlag(flag, value string) {
	isTrue, _ := strconv.ParseBool(value) // false for other values

	switch {
	case slices.Contains(poolFlags, flag):
		r.inherited = append(r.inherited, []string{"-" + flag, value})
	case flag == "insecure" && isTrue:
		r.inherited = append(r.inherited, []string{"-insecure"})
	case flag == "open" && isTrue: // withOpen decides
	case flag == "guest" && isTrue:
		r.guest = true
	default:
		r.variables[agentcmd.EnvName(flag)] = value
	}
}

// inheritOthers passes on the variables that select GPUs, and the one that SCAGENT_TASK_ENV=NAME
// refers to. An empty value counts, since it hides all GPUs.
func (r *optionRules) inheritOthers(e *cmdutil.Env) error {
	if e.Environ == nil {
		return nil
	}

	forTasks := r.variables[agentcmd.EnvName("task-env")]
	for _, entry := range e.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		isForTasks := name == forTasks && variableName.MatchString(name) && !strings.HasPrefix(name, "SCAGENT_")
		if !isForTasks && !slices.Contains(facts.Selectors, name) {
			continue
		}

		if err := checkStorable(value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		r.variables[name] = value
	}
	return nil
}

// withAbsolutePath resolves the path in the value of a flag, if it has one.
func withAbsolutePath(flag, value string) (string, error) {
	if file, isFile := strings.CutPrefix(value, "@"); flag == "data" && isFile {
		file, err := filepath.Abs(file)
		return "@" + file, err
	}
	if slices.Contains(pathFlags, flag) {
		return filepath.Abs(value)
	}
	return value, nil
}

func checkStorable(value string) error {
	if strings.ContainsFunc(value, unicode.IsControl) || !utf8.ValidString(value) {
		return errors.New("a service can't store a control character or invalid UTF-8; hint: write the value on one line")
	}
	return nil
}

// variablesFor returns the agent's variables for a host. It keeps the installed service's variables
// unless the user replaces the options, and adds the variables from the user's shell.
func (r *optionRules) variablesFor(f *hostFacts) variables {
	v := variables{}
	if r.given == nil {
		maps.Copy(v, f.agentVariables())
	}
	maps.Copy(v, r.variables)
	return v
}

// describeIgnored returns a note on the inherited options that a service doesn't get, because it
// keeps its own.
func (r *optionRules) describeIgnored(options []string) string {
	var names []string
	for _, words := range r.inherited {
		if !strings.Contains(" "+shellLine(options)+" ", " "+shellLine(words)+" ") {
			names = append(names, agentcmd.EnvName(words[0][1:]))
		}
	}

	if len(names) == 0 {
		return ""
	}
	return "ignored " + strings.Join(names, ", ") + ", because an installed service keeps its options unless you add --"
}

// describeVariables lists the names of a service's variables, and of those that it has lost.
func describeVariables(now, before []string) string {
	removed := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return slices.Contains(now, name) })

	summary := ""
	if len(now) > 0 {
		summary += "; variables: " + strings.Join(now, ", ")
	}
	if len(removed) > 0 {
		summary += "; variables removed: " + strings.Join(removed, ", ")
	}
	return summary
}
