package install

import (
	_ "embed"
	"errors"
	"fmt"
	"path"
)

// plan describes the files to install on one host. Their paths are absolute, or relative to the
// home directory.
type plan struct {
	hostFacts
	bin         string
	newProgram  bool // the binary has to be uploaded
	change      secretChange
	options     []string  // the agent's options
	settings    variables // the contents of the variables file; empty if the service needs none
	serviceText string    // empty if there is no service manager

	optionsBefore []string // the installed service's options; nil if absent or unreadable
}

// newPlan returns the plan for a host. When installing as root, the binary goes into prefix/bin.
func newPlan(f hostFacts, p *program, prefix string, change secretChange, options []string, ofAgent variables) (*plan, error) {
	pl := &plan{
		hostFacts:  f,
		bin:        prefix + "/bin/scagent",
		newProgram: !p.isSame(f.version),
		change:     change,
		options:    options,
		settings:   ofAgent,
	}
	switch {
	case f.as == "user":
		pl.bin = ".local/bin/scagent"
	case f.packaged:
		return nil, errors.New("scagent is already installed there as a package; hint: upgrade the package, or remove it and try again")
	}

	switch {
	case f.manager == systemd && f.as == "user":
		pl.serviceText = userUnit(&f, pl.bin, options)
		pl.settings = machineVariables(&f, options, ofAgent)
	case f.manager == systemd:
		pl.serviceText = rootUnit(pl.bin, options)
	case f.manager == openrc:
		pl.serviceText = openrcScript(pl.bin, options)
	}

	if f.as != "user" && len(ofAgent) > 0 {
		pl.serviceText = withRootVariables(pl.serviceText, f.manager)
	}
	if pl.serviceText != "" && f.hasOwnBinary() {
		pl.serviceText += ownBinaryLine
	}
	return pl, nil
}

// upload returns the remote command that saves the binary from standard input. It also works in
// login shells other than sh.
func (p *plan) upload() string {
	return fmt.Sprintf("%s -c 'mkdir -p %s && cat >%s.new'", p.shell(), path.Dir(p.bin), p.bin)
}

// installSteps defines the shell functions that a plan's script calls.
//
//go:embed installsteps.sh
var installSteps string

// script returns the script that installs new files, starts the agent and waits until it answers. At
// the end it prints the output of scagent info, or the end of the agent's log to standard error.
func (p *plan) script() string {
	text := fmt.Sprintf("{\nas=%s manager=%s bin=%s\n%s", p.as, p.manager, p.bin, installSteps)
	if p.newProgram {
		text += "program\n"
	}
	text += p.change.steps(p.secret.file)
	if p.serviceText != "" {
		text += p.variableSteps()
		text += fmt.Sprintf("write %s %s service <<'END'\n%sEND\nstart\n", p.serviceFile(), map[string]string{systemd: "644", openrc: "755"}[p.manager], p.serviceText)
	}
	return text + "} </dev/null\n"
}

// variableSteps returns the steps that write or remove the file with the service's variables.
func (p *plan) variableSteps() string {
	steps := ""
	if p.as == "user" {
		steps += "keep_common " + p.serviceFile() + "\n"
	}

	switch {
	case len(p.settings) > 0:
		steps += fmt.Sprintf("write %s 600 service <<'END'\n%sEND\n", p.variablesFile(), p.settings.text())
	case p.variables != nil:
		steps += "rm -f " + p.variablesFile() + "\n"
	}
	return steps
}
