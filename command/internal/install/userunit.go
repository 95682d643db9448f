package install

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/shellwords"
)

// Machines that share a home directory also share a user's unit. The unit therefore contains no
// settings. It reads them from a file for each machine, and doesn't start where that file is
// missing. The file is named after the machine ID, because a host name can change with the network.

const (
	// machinesDir contains the file of each machine. The scripts also use this path.
	machinesDir = ".config/systemd/user/scagent.machines"
	// unknownMachine stands for the ID of a machine that has none.
	unknownMachine = "unknown"
	// optionsVariable contains the agent's options in a machine's file.
	optionsVariable = "AGENT_OPTIONS"
)

// serviceVariables are the variables that a user's service gets from the user's shell. With them,
// tasks find the user's programs, and the agent finds the user's secret, jobs and caches.
var serviceVariables = []string{"PATH", "XDG_CONFIG_HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME"}

// userUnit returns the unit of a user's service, which runs bin in the home directory.
func userUnit(f *hostFacts, bin string, options []string) string {
	// A unit can't have a weight for each machine, so it keeps the one that the others have.
	hasGuestLines := isGuest(options)
	if f.hasOtherMachines {
		hasGuestLines = strings.Contains(f.sharedUnit, guestLines)
	}

	file := "%h/" + machinesDir + "/%m"
	if f.machine == "" {
		file = "%h/" + machinesDir + "/" + unknownMachine
	}

	unit := systemdUnit("%h/"+bin+" agent $"+optionsVariable, hasGuestLines)
	return strings.NewReplacer(
		"\n\n[Service]\n", "\n# Other machines may share this home directory.\nConditionPathExists="+file+"\n\n[Service]\n",
		"\nExecStart=", "\n# This machine's options and variables, which override Environment=.\nEnvironmentFile="+file+"\nExecStart=",
		"multi-user.target", "default.target",
	).Replace(rootLines.ReplaceAllString(unit, ""))
}

// machineVariables returns the contents of a machine's file, given the variables of its agent.
func machineVariables(f *hostFacts, options []string, ofAgent variables) variables {
	v := variables{}
	maps.Copy(v, ofAgent)

	for _, name := range serviceVariables {
		// The file would override what the user has set with "systemctl edit".
		isEdited := slices.ContainsFunc(shellwords.Split(f.editedVariables), func(s string) bool { return strings.HasPrefix(s, name+"=") })
		if f.environment[name] != "" && !isEdited {
			v[name] = f.environment[name]
		}
	}

	v[optionsVariable] = strings.Join(lists.Map(options, quoteOption), " ")
	return v
}

// quoteOption quotes a word in optionsVariable, which systemd splits but doesn't expand.
func quoteOption(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(word) + `"`
}

// variablesFile returns the path of the file with the service's variables.
func (f *hostFacts) variablesFile() string {
	if f.as == "user" {
		return machinesDir + "/" + cmp.Or(f.machine, unknownMachine)
	}
	return rootVariablesFile
}

// agentVariables returns the variables of the installed service that configure its agent.
func (f *hostFacts) agentVariables() variables {
	v := maps.Clone(f.variables)
	if f.as == "user" {
		maps.DeleteFunc(v, func(name, _ string) bool { return name == optionsVariable || slices.Contains(serviceVariables, name) })
	}
	return v
}

// installedOptions returns the options of the installed service on this machine.
func (f *hostFacts) installedOptions() ([]string, error) {
	words := lists.Map(shellwords.Split(f.variables[optionsVariable]), systemdQuote)
	return installedOptions(strings.Replace(f.installed, "$"+optionsVariable, strings.Join(words, " "), 1))
}
