package install

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// installer installs the same files on each host. Its fields are constant.
type installer struct {
	*shell
	prefix   string // the value of -prefix, used when installing as root
	programs []*program
	secret   *poolSecret // nil to install none
	options  optionRules
	home     *home.Env // where the agents of this machine are; nil when installing on other hosts
}

// installed is the result of the installation on one host. With -json, it is printed as one line.
type installed struct {
	Host    string   `json:"host"`
	Up      bool     `json:"up"`
	Name    string   `json:"name"`
	Version string   `json:"version"`
	Addr    string   `json:"addr"`
	Changed []string `json:"changed"` // any of program, secret and service
	Error   string   `json:"error"`   // empty if the agent is up
	Log     []string `json:"log"`     // the end of the agent's log, or of the failed command's errors
	Note    string   `json:"note"`

	Options       []string `json:"options"`        // the agent's options
	OptionsBefore []string `json:"options_before"` // the old service's options; nil if absent or unreadable
	RunAs         string   `json:"run_as"`         // the user that runs tasks; empty unless a worker is up

	variables, variablesBefore []string // the names of the agent's variables, and of the old service's
}

// String returns a one-line summary, followed by any log lines and hints.
func (r *installed) String() string {
	if !r.Up {
		return describeFailure(r.Host, r.Error, r.Log)
	}

	news := cmp.Or(render.Prefixed("new: ", strings.Join(r.Changed, ", ")), "nothing is new")
	return printable.Text(fmt.Sprintf("%s: agent %q is up at %s, version %s; %s", r.Host, r.Name, r.Addr, r.Version, render.JoinNonEmpty("; ", news, r.Note))) + "\n"
}

// describeFailure returns the error of a host as one line, followed by any log lines and hints.
func describeFailure(host, failure string, log []string) string {
	lines := cmdmsg.Split(cmdmsg.Status, failure)

	text := printable.Text(host+": "+lines[0].Text) + render.If(len(log) > 0, ":") + "\n"
	for _, l := range log {
		text += "  " + printable.Text(l) + "\n"
	}
	for _, l := range lines[1:] {
		text += "  " + string(l.Level) + ": " + printable.Text(l.Text) + "\n"
	}
	return text
}

func (r *installed) addNote(note string) { r.Note = render.JoinNonEmpty("; ", r.Note, note) }

// install installs on one host.
func (in *installer) install(ctx context.Context, host string) *installed {
	r := &installed{Host: host, Changed: []string{}, Log: []string{}, Options: []string{}}
	if err := in.installOn(ctx, r); err != nil {
		r.Error = err.Error()
		r.Log = logOf(err)
	}
	return r
}

// planFor examines the host of r, and decides what to install there. It changes nothing on the host.
func (in *installer) planFor(ctx context.Context, r *installed) (*plan, *program, error) {
	f, err := in.look(ctx, r.Host, in.prefix)
	if err != nil {
		return nil, nil, err
	}

	if in.isLocal() && f.as == "user" && f.environment != nil {
		f.environment["PATH"] = f.loginPath // unlike the PATH of ssh, it is as good as the service's
	}

	p, err := chooseProgram(in.programs, kindOfHost(f.system, f.cpuFlags))
	if err != nil {
		return nil, nil, err
	}

	options, before, err := in.options.forHost(f)
	if err != nil {
		return nil, nil, err
	}
	options, note := in.options.withOpen(f, options)

	change, secretErr := in.secretFor(f, options)
	ofAgent := in.options.variablesFor(&f)
	pl, err := newPlan(f, p, in.prefix, change, options, ofAgent)
	if err := cmp.Or(err, secretErr); err != nil { // a package matters more than its secret
		return nil, nil, err
	}

	if in.isLocal() {
		if err := in.checkLocalHost(&f); err != nil {
			return nil, nil, err
		}
	}

	pl.optionsBefore = before
	r.variables = ofAgent.names()
	r.variablesBefore = f.agentVariables().names()
	r.addNote(in.describeUser(&f))
	r.addNote(note)
	r.addNote(in.options.describeIgnored(options))
	r.addNote(change.note)
	return pl, p, nil
}

// secretFor decides what happens to the secret of a host whose agent gets these options.
func (in *installer) secretFor(f hostFacts, options []string) (secretChange, error) {
	staysOpen := isOpen(options) || f.isSetOpen && !f.secret.isShared()

	switch {
	case isOpen(options) && f.secret.isShared():
		return secretChange{}, fmt.Errorf("it has a secret that other hosts may share, so its agent can't be open"+
			"; hint: remove the option, or leave that pool for good by moving %s away", f.absolute(f.secret.file))
	case in.secret == nil:
		return secretChange{}, nil
	case namesOtherSecret(&f, options) && !in.secret.isForced:
		return secretChange{note: "it keeps the secret that its own -secret-file names"}, nil
	case staysOpen && in.secret.isForced:
		return secretChange{}, errors.New("its agent is set to be open, so it can't get the secret of -secret-file" +
			"; hint: list its options after -- without -open and -insecure, and remove them from its configuration")
	case staysOpen:
		return secretChange{note: "its agent is set to be open, so it gets no secret"}, nil
	case in.isLocal() && f.secret.isReplaceable && f.secret.isNow(in.secret.chain.Current()):
		return secretChange{}, nil
	}
	return in.secret.changeFor(f.secret)
}

// describeUser returns a note if the service may not be the one that the user expects.
func (in *installer) describeUser(f *hostFacts) string {
	switch {
	case f.as != "user" || f.manager == "":
		return ""
	case in.isLocal() && f.hasRootService:
		return "root has another service, which \"sudo scagent install\" upgrades"
	case in.isLocal() || f.installed != "":
		return ""
	}
	return "installed for this user only, who isn't root and can't use sudo without a password"
}

func (in *installer) installOn(ctx context.Context, r *installed) error {
	pl, p, err := in.planFor(ctx, r)
	if err != nil {
		return err
	}

	if pl.newProgram {
		file, err := p.open()
		if err != nil {
			return err
		}
		defer file.Close()
		if _, err := in.run(ctx, r.Host, pl.upload(), file); err != nil {
			return err
		}
	}

	if pl.change.text != "" && !in.isLocal() {
		if err := in.secret.share(); err != nil {
			return err
		}
	}

	r.Options = append(r.Options, pl.options...)
	r.OptionsBefore = pl.optionsBefore
	out, err := in.run(ctx, r.Host, pl.shell(), strings.NewReader(pl.script()))
	if err != nil {
		return err
	}

	r.readOutput(out)
	switch {
	case r.Up:
		return nil
	case pl.manager == "":
		background := "nohup " + shellLine(append([]string{pl.bin, "agent"}, pl.options...)) + " >scagent.log 2>&1 </dev/null &"
		return fmt.Errorf("installed the binary, but found no service manager to run it; hint: start the agent with: %s",
			shellLine(slices.Concat(in.ssh, []string{r.Host, background})))
	}
	return errors.New("can't confirm that the agent is up; hint: check it on that host with: scagent info")
}

// readOutput fills in r from the output of a plan's script, which includes the JSON from "scagent
// info".
func (r *installed) readOutput(out string) {
	for _, line := range reported.FindAllStringSubmatch(out, -1) {
		switch key, value := line[1], line[2]; key {
		case "new":
			r.Changed = slices.Compact(append(r.Changed, value)) // a service may have two files
		case "note":
			r.addNote(value)
		}
	}

	var info api.Info
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, "{") && json.Unmarshal([]byte(line), &info) == nil && info.ID != "" {
			r.Up = true
			r.Name = info.Name
			r.Version = info.Version
			r.Addr = info.Addr
			r.RunAs = info.Policy.RunAs
		}
	}
}
