package install

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// lookScript examines a host without changing anything. It prints the host's system and the
// installed files, on lines that begin with "scagent-install". Like a plan's script, it is wrapped
// in braces, so that the shell reads all of it before it runs the first command.
//
//go:embed installlook.sh
var lookScript string

// lookScript returns the script that examines a host, with /usr/local replaced by prefix. On this
// machine it never chooses sudo, because the user's commands couldn't use root's agent.
func (sh *shell) lookScript(prefix string) string {
	script := strings.Replace(lookScript, defaultPrefix, prefix, 1)
	if sh.isLocal() {
		return strings.Replace(script, "may_sudo=true", "may_sudo=false", 1)
	}
	return script
}

// look examines a host.
func (sh *shell) look(ctx context.Context, host, prefix string) (hostFacts, error) {
	out, err := sh.run(ctx, host, "sh", strings.NewReader(sh.lookScript(prefix)))
	if err != nil {
		return hostFacts{}, err
	}

	f := parseFacts(out)
	if f.system == "" || f.as == "" {
		return hostFacts{}, errors.New("the host has no working POSIX shell; hint: manage scagent there manually")
	}
	return f, nil
}

// Service managers.
const (
	systemd = "systemd"
	openrc  = "openrc"
)

// hostFacts are the results of lookScript.
type hostFacts struct {
	system   string // output of uname -sm
	cpuFlags string // the x86 features that Linux lists; empty if unknown
	as       string // how commands run there: root, sudo or user
	manager  string // the service manager; empty if unknown
	packaged bool   // a package of scagent is installed
	version  string // the installed binary's version; empty if there is none

	home   string
	secret hostSecret

	installed      string // the contents of the service file, if there is one
	isRunning      bool   // the service is active
	isSetOpen      bool   // the default configuration file or a variable of the service asks for no secret
	hasRootService bool

	variables variables // the file of the installed service's variables; nil if there is none

	// These describe a user's service, see userunit.go.
	machine          string // the machine ID; empty if there is none
	sharedUnit       string // the unit, if it reads each machine's settings from a file
	hasOtherMachines bool   // other machines with this home directory have the service
	editedVariables  string // the assignments in the unit's drop-ins

	// For a user, environment contains the serviceVariables of the installed service, or else those
	// of the shell. loginPath is always the shell's PATH.
	environment map[string]string
	loginPath   string
}

// shell returns the command that runs a script on the host.
func (f *hostFacts) shell() string {
	if f.as == "sudo" {
		return "sudo -n sh"
	}
	return "sh"
}

// serviceFile returns the path of the service, or "" if there is no service manager.
func (f *hostFacts) serviceFile() string {
	switch {
	case f.manager == systemd && f.as == "user":
		return ".config/systemd/user/scagent.service"
	case f.manager == systemd:
		return "/etc/systemd/system/scagent.service"
	case f.manager == openrc:
		return "/etc/init.d/scagent"
	}
	return ""
}

// hasOwnBinary reports whether the host had the binary before it had the service.
func (f *hostFacts) hasOwnBinary() bool {
	service := cmp.Or(f.sharedUnit, f.installed)
	if service == "" {
		return f.version != ""
	}
	return strings.Contains(service, ownBinaryLine)
}

// absolute resolves a path that may be relative to the home directory.
func (f *hostFacts) absolute(file string) string {
	if path.IsAbs(file) {
		return file
	}
	return path.Join(f.home, file)
}

// reported matches a line that our scripts print for this command, and captures its key and value.
// The marker sets these lines apart from anything that a login shell prints.
var reported = text.MustCompile(`(?m)^scagent-install +(\S+) ?(.*?)[ \t\r]*$`)

// parseFacts reads the output of lookScript.
func parseFacts(out string) hostFacts {
	facts := map[string]string{}
	var f hostFacts
	for _, line := range reported.FindAllStringSubmatch(out, -1) {
		key, value := line[1], line[2]
		facts[key] = value

		switch {
		case key == "service":
			f.installed += value + "\n"
		case key == "shared-unit":
			f.sharedUnit += value + "\n"
		case key == "variable":
			if f.variables == nil {
				f.variables = variables{}
			}
			f.variables.read(value)
		case key == "key":
			kind, sum, _ := strings.Cut(value, " ")
			f.secret.isToken = f.secret.isToken || kind == "scw1" && f.secret.sums == nil
			f.secret.sums = append(f.secret.sums, sum)
		case slices.Contains(serviceVariables, key):
			if f.environment == nil {
				f.environment = map[string]string{}
			}
			f.environment[key] = value
		}
	}

	f.system = facts["system"]
	f.cpuFlags = facts["flags"]
	f.as = facts["as"]
	f.manager = facts["manager"]
	f.home = facts["home"]
	f.machine = facts["machine"]
	f.editedVariables = facts["edited-variables"]
	_, f.hasOtherMachines = facts["other-machine"]
	f.loginPath = facts["login-path"]
	f.version, _, _ = strings.Cut(strings.TrimPrefix(facts["version"], "scagent "), " ") // scagent VERSION (…)
	_, f.packaged = facts["packaged"]
	_, f.isRunning = facts["running"]
	_, f.isSetOpen = facts["open"]
	_, f.hasRootService = facts["root-service"]

	f.secret.file = facts["secret-file"]
	f.secret.isReplaceable = facts["secret"] == "replaceable"
	_, f.secret.hasKeepers = facts["keepers"]
	_, f.secret.exists = facts["secret"]
	return f
}
