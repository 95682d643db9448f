package install

import (
	_ "embed"
	"fmt"
	"strings"

	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// serviceUnit is the systemd unit that scagent's packages ship. systemdUnit uses it as a template.
//
//go:embed install.service
var serviceUnit string

//go:embed install.openrc
var openrcService string

var (
	// packageLines matches the lines of the unit that refer to files that only the packages
	// install.
	packageLines = text.MustCompile(`(?m)^Documentation=.*\n`)
	// rootLines matches the lines that only suit root. In a user's unit, they would move the
	// agent's state to ~/.config.
	rootLines = text.MustCompile(`(?ms)^StateDirectory=.*?\n\n`)
)

const (
	// installedMark begins a comment in each service that install has written.
	installedMark = "# scagent install overwrites this file."
	// ownBinaryLine is added to a service whose binary the user has put in its place.
	ownBinaryLine = "# The binary was here before this service, so scagent uninstall keeps it.\n"
)

// guestLines are added to the unit of a -guest agent, so that it yields to other programs. They
// move it to the root slice, because a weight only counts among the cgroups in one slice, and
// users' programs are in other slices.
const guestLines = `# A guest gets a twentieth of the processor and the disk while other programs want them. Its tasks yield to the agent.
Slice=-.slice
CPUWeight=5
IOWeight=5
`

// rootUnit returns the unit of root's service, which runs the agent with the given options.
func rootUnit(bin string, options []string) string {
	start := bin + " agent"
	for _, o := range options {
		start += " " + systemdQuote(o)
	}
	return systemdUnit(start, isGuest(options))
}

// systemdUnit returns a system unit whose ExecStart is start.
func systemdUnit(start string, hasGuestLines bool) string {
	unit := packageLines.ReplaceAllString(serviceUnit, "")
	if hasGuestLines {
		unit = strings.Replace(unit, "TasksMax=infinity\n", "TasksMax=infinity\n"+guestLines, 1)
	}
	return installedMark + " For settings of this host: systemctl edit scagent\n" +
		strings.Replace(unit, "/usr/bin/scagent agent -config /etc/scagent/config.json", start, 1)
}

// withRootVariables makes root's service read rootVariablesFile, and fail if that file is missing.
func withRootVariables(service, manager string) string {
	if manager == openrc {
		return strings.Replace(service, "\nstart_pre() {\n", "\nstart_pre() {\n\tset -a; . "+rootVariablesFile+" || return 1; set +a\n", 1)
	}
	return strings.Replace(service, "\nExecStart=", "\nEnvironmentFile="+rootVariablesFile+"\nExecStart=", 1)
}

// plainWord matches words that need no quotes in a unit or in a shell.
var plainWord = text.MustCompile(`^[A-Za-z0-9_./:,=@+-]+$`)

// systemdQuote quotes a word for ExecStart, see systemd.service(5).
func systemdQuote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%", "$", "$$").Replace(word) + `"`
}

// shellLine quotes words for a shell.
func shellLine(words []string) string {
	return strings.Join(lists.Map(words, tasks.QuoteWord), " ")
}

// openrcScript returns the OpenRC service script that runs the agent with the given options.
// Options with special characters are stored in variables, because OpenRC splits command_args into
// words, expands patterns in them and then evaluates them.
func openrcScript(bin string, options []string) string {
	args := "agent"
	variables := ""
	for i, o := range options {
		if !plainWord.MatchString(o) {
			variables += fmt.Sprintf("option%d=%s\n", i, tasks.QuoteWord(o))
			o = fmt.Sprintf(`"$option%d"`, i)
		}
		args += " " + o
	}

	return strings.NewReplacer("openrc-run\n", "openrc-run\n"+installedMark+"\n",
		"command=/usr/bin/scagent\n", "command="+bin+"\n"+variables,
		"agent -config /etc/scagent/config.json", args).Replace(openrcService)
}
