package install

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// sshOptions make ssh fail instead of waiting for a password or for a dead host. Any options in
// -ssh come first, and so take precedence.
var sshOptions = []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=15"}

const (
	sshFailed = 255 // exit status of ssh if ssh itself failed
	agentDown = 3   // exit status of a plan's script if the agent does not come up
)

// logLines is how many of the last lines of a log or of error output are shown.
const logLines = 10

// installer installs the same files on each host. Its fields are constant.
type installer struct {
	ssh        []string // the ssh command and its arguments
	prefix     string   // the value of -prefix, used when installing as root
	programs   []*program
	secret     string // the contents of the secret file; empty to install none
	secretFile string
	options    optionRules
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
}

// String returns a one-line summary, followed by any log lines and hints.
func (r *installed) String() string {
	lines := message.Split(message.Status, r.Error)
	text := r.Host + ": " + lines[0].Text
	if r.Up {
		news := cmp.Or(render.Prefixed("new: ", strings.Join(r.Changed, ", ")), "nothing is new")
		text = fmt.Sprintf("%s: agent %q is up at %s, version %s; %s", r.Host, r.Name, r.Addr, r.Version, render.JoinNonEmpty("; ", news, r.Note))
	}

	text = printable.Text(text) + render.If(len(r.Log) > 0, ":") + "\n"
	for _, l := range r.Log {
		text += "  " + printable.Text(l) + "\n"
	}
	for _, l := range lines[1:] {
		text += "  " + string(l.Level) + ": " + printable.Text(l.Text) + "\n"
	}
	return text
}

// lookScript returns the script that examines a host, with /usr/local replaced by -prefix.
func (in *installer) lookScript() string {
	return strings.Replace(lookScript, "/usr/local", in.prefix, 1)
}

// install installs on one host.
func (in *installer) install(ctx context.Context, host string) *installed {
	r := &installed{Host: host, Changed: []string{}, Log: []string{}, Options: []string{}}
	if err := in.installOn(ctx, r); err != nil {
		r.Error = err.Error()
	}
	return r
}

func (in *installer) installOn(ctx context.Context, r *installed) error {
	out, err := in.run(ctx, r, "sh", strings.NewReader(in.lookScript()))
	if err != nil {
		return err
	}
	f := parseFacts(out)
	if f.system == "" || f.as == "" {
		return errors.New("the host has no working POSIX shell; hint: install scagent there manually")
	}

	p, err := chooseProgram(in.programs, kindOfHost(f.system, f.cpuFlags))
	if err != nil {
		return err
	}
	options, before, err := in.options.forHost(f)
	if err != nil {
		return err
	}
	pl, err := newPlan(f, p, in.prefix, in.secret, options)
	if err != nil {
		return err
	}

	if pl.newProgram {
		file, err := p.open()
		if err != nil {
			return err
		}
		defer file.Close()
		if _, err := in.run(ctx, r, pl.upload(), file); err != nil {
			return err
		}
	}

	r.Options = append(r.Options, options...)
	r.OptionsBefore = before
	if out, err = in.run(ctx, r, pl.shell(), strings.NewReader(pl.script())); err != nil {
		return err
	}

	if pl.as == "user" && pl.manager != "" {
		r.Note = "installed for this user only, who isn't root and can't use sudo without a password"
	}
	r.readOutput(out)
	switch {
	case r.Up:
		return nil
	case pl.manager == "":
		background := "nohup " + shellLine(append([]string{pl.bin, "agent"}, options...)) + " >scagent.log 2>&1 </dev/null &"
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
			r.Changed = append(r.Changed, value)
		case "note":
			r.Note += "; " + value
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

// run runs a command line on the host of r, and returns its standard output.
func (in *installer) run(ctx context.Context, r *installed, line string, stdin io.Reader) (string, error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}

	args := slices.Concat(in.ssh, sshOptions, []string{r.Host, line})
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.WaitDelay = time.Second // a ProxyCommand can outlive ssh

	var stdout, stderr bytes.Buffer
	cmd.Stdin = stdin
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err := cmd.Run()

	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case errors.As(err, &exit):
		return "", in.explain(r, exit.ExitCode(), stderr.String())
	case cmd.ProcessState != nil && cmd.ProcessState.Success():
		return stdout.String(), nil // err only means that the command did not read all of stdin
	}
	return "", err
}

// explain returns the error for a command that failed on the host of r, with the remedy. It copies
// the end of stderr to the log of r, unless the error contains it.
func (in *installer) explain(r *installed, status int, stderr string) error {
	lines := slices.DeleteFunc(lists.Map(strings.Split(stderr, "\n"), strings.TrimSpace), func(line string) bool { return line == "" })
	lines = lines[max(0, len(lines)-logLines):]

	switch {
	case status == sshFailed:
		return in.explainSSH(r.Host, stderr, lines)
	case status == agentDown && len(lines) == 0:
		return errors.New("the agent didn't start, and wrote no log; hint: to see why, run this on that host: scagent agent")
	case strings.Contains(stderr, "Read-only file system"):
		return fmt.Errorf("%s; hint: install in another directory, for example with -prefix /opt", lines[0])
	case status != agentDown && len(lines) < 2:
		return fmt.Errorf("a remote command failed with exit status %d: %s", status, append(lines, "no error message")[0])
	}

	r.Log = lines
	if status == agentDown {
		return errors.New("the agent didn't start, and its log ends with")
	}
	return fmt.Errorf("a remote command failed with exit status %d", status)
}

// explainSSH returns the error for a failure of ssh itself. lines are the last ones of stderr.
func (in *installer) explainSSH(host, stderr string, lines []string) error {
	byHand := shellLine(append(slices.Clone(in.ssh), host))
	for _, known := range []struct{ message, remedy string }{
		{"IDENTIFICATION HAS CHANGED", "its ssh host key has changed; hint: if the host was reinstalled, remove the old key with ssh-keygen -R, then connect once with: "},
		{"Host key verification failed", "its ssh host key is unknown; hint: check and save the key by connecting once with: "},
		{"Permission denied", "the host accepted none of your ssh keys; hint: run ssh-add if your key has a passphrase, or copy a key there with ssh-copy-id; hint: then check that this logs in without a prompt: "},
	} {
		if strings.Contains(stderr, known.message) {
			return errors.New(known.remedy + byHand)
		}
	}

	if len(lines) == 0 {
		return errors.New("ssh failed without a message; hint: try connecting with: " + byHand)
	}
	return errors.New(lines[len(lines)-1])
}

// dryRun returns a shell script with the commands that install would run on hosts. It assumes that
// scagent isn't installed there yet.
func (in *installer) dryRun(hosts []string) string {
	var b strings.Builder
	b.WriteString(`# These commands are for a host with systemd and no scagent yet. On other hosts, install skips the steps
# that are already done. For the files that it writes, see: scagent help install
`)
	if in.options.given == nil {
		b.WriteString("# A host that already has the service keeps its options instead of the ones below.\n")
	}

	p := in.programs[0]
	b.WriteString(describeChoice(in.programs))

	secret := render.If(in.secret != "", "(the secret in "+printable.Text(in.secretFile)+")\n")
	ssh := func(line string) string { // line has no characters that are special in double quotes
		return shellLine(slices.Concat(in.ssh, sshOptions)) + ` "$host" "` + line + `"`
	}

	fmt.Fprintf(&b, `
# Print each host's system and what is already installed.
for host in %s; do
%s <<'LOOK'
%sLOOK
done
`, shellLine(hosts), ssh("sh"), in.lookScript())

	for _, as := range []string{"root", "sudo"} {
		those := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return likelyUser(h) != as })
		if len(those) == 0 {
			continue
		}
		pl, err := newPlan(hostFacts{as: as, manager: systemd}, p, in.prefix, secret, in.options.forNewHost())
		if err != nil { // only happens if a package is installed
			return err.Error()
		}

		fmt.Fprintf(&b, `
# Upload the binary, then install it and start the agent.
for host in %s; do
%s
%s <<'INSTALL'
%sINSTALL
done
`, shellLine(those), p.asInputOf(ssh(pl.upload())), ssh(pl.shell()), pl.script())
	}
	return b.String()
}

// likelyUser guesses from the name of a host how commands will run there: as root or with sudo.
func likelyUser(host string) string {
	user, _, named := strings.Cut(strings.TrimPrefix(host, "ssh://"), "@")
	isRoot := user == "root"
	if !named {
		isRoot = os.Geteuid() == 0
	}

	if isRoot {
		return "root"
	}
	return "sudo"
}

// isLoopback reports whether addr, in the form ip:port, is useless to other hosts, because it is a
// loopback address, unspecified or invalid.
func isLoopback(addr string) bool {
	a, err := netip.ParseAddrPort(addr)
	return err != nil || a.Addr().IsLoopback() || a.Addr().IsUnspecified()
}

// lookScript examines a host without changing anything. It prints the host's system and the
// installed files, on lines that begin with "scagent-install". Like a plan's script, it is wrapped
// in braces, so that the shell reads all of it before it runs the first command.
//
//go:embed installlook.sh
var lookScript string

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

	hasSecret bool
	installed string // the contents of the service file, if there is one
}

// reported matches a line that our scripts print for this command, and captures its key and value.
// The marker sets these lines apart from anything that a login shell prints.
var reported = text.MustCompile(`(?m)^scagent-install +(\S+) ?(.*?)[ \t\r]*$`)

// parseFacts reads the output of lookScript.
func parseFacts(out string) hostFacts {
	facts := map[string]string{}
	var service strings.Builder
	for _, line := range reported.FindAllStringSubmatch(out, -1) {
		facts[line[1]] = line[2]
		if line[1] == "service" {
			service.WriteString(line[2] + "\n")
		}
	}

	version, _, _ := strings.Cut(strings.TrimPrefix(facts["version"], "scagent "), " ") // scagent VERSION (…)
	_, packaged := facts["packaged"]
	_, hasSecret := facts["secret"]
	return hostFacts{
		system:   facts["system"],
		cpuFlags: facts["flags"],
		as:       facts["as"],
		manager:  facts["manager"],
		packaged: packaged,
		version:  version,

		hasSecret: hasSecret,
		installed: service.String(),
	}
}

// plan describes the files to install on one host. Their paths are absolute, or relative to the
// home directory.
type plan struct {
	hostFacts
	bin, secret, service    string
	secretText, serviceText string // the file contents; empty if the file isn't written
	newProgram              bool   // the binary has to be uploaded
}

// newPlan returns the plan for a host. When installing as root, the binary goes into prefix/bin.
func newPlan(f hostFacts, p *program, prefix, secretText string, options []string) (*plan, error) {
	pl := &plan{
		hostFacts:  f,
		bin:        prefix + "/bin/scagent",
		secret:     "/etc/scagent/secret",
		secretText: secretText,
		newProgram: !p.isSame(f.version),
	}
	switch {
	case f.as == "user":
		pl.bin = ".local/bin/scagent"
		pl.secret = ".config/scagent/secret"
	case f.packaged:
		return nil, errors.New("scagent is already installed there as a package; hint: upgrade the package, or remove it and try again")
	}

	switch {
	case f.manager == systemd && f.as == "user":
		pl.service = ".config/systemd/user/scagent.service"
		pl.serviceText = systemdUnit("%h/"+pl.bin, options, true)
	case f.manager == systemd:
		pl.service = "/etc/systemd/system/scagent.service"
		pl.serviceText = systemdUnit(pl.bin, options, false)
	case f.manager == openrc:
		pl.service = "/etc/init.d/scagent"
		pl.serviceText = openrcScript(pl.bin, options)
	}
	return pl, nil
}

// shell returns the command that runs a script on the host.
func (p *plan) shell() string {
	if p.as == "sudo" {
		return "sudo -n sh"
	}
	return "sh"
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
	if p.secretText != "" {
		text += fmt.Sprintf("write %s 600 secret <<'END'\n%sEND\n", p.secret, p.secretText)
	}
	if p.serviceText != "" {
		text += fmt.Sprintf("write %s %s service <<'END'\n%sEND\nstart\n", p.service, map[string]string{systemd: "644", openrc: "755"}[p.manager], p.serviceText)
	}
	return text + "} </dev/null\n"
}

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

// guestLines are added to the unit of a -guest agent, so that it yields to other programs. They
// move it to the root slice, because a weight only counts among the cgroups in one slice, and
// users' programs are in other slices.
const guestLines = `# A guest gets a twentieth of the processor and the disk while other programs want them. Its tasks yield to the agent.
Slice=-.slice
CPUWeight=5
IOWeight=5
`

// systemdUnit returns the systemd unit that runs the agent with the given options. If user is set,
// it returns a user unit rather than a system unit.
func systemdUnit(bin string, options []string, user bool) string {
	start := bin + " agent"
	for _, o := range options {
		start += " " + systemdQuote(o)
	}

	unit := packageLines.ReplaceAllString(serviceUnit, "")
	if isGuest(options) {
		unit = strings.Replace(unit, "TasksMax=infinity\n", "TasksMax=infinity\n"+guestLines, 1)
	}
	if user {
		unit = strings.Replace(rootLines.ReplaceAllString(unit, ""), "multi-user.target", "default.target", 1)
	}
	return "# scagent install overwrites this file. For settings of this host: systemctl edit scagent\n" +
		strings.Replace(unit, "/usr/bin/scagent agent -config /etc/scagent/config.json", start, 1)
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

	return strings.NewReplacer("openrc-run\n", "openrc-run\n# scagent install overwrites this file.\n",
		"command=/usr/bin/scagent\n", "command="+bin+"\n"+variables,
		"agent -config /etc/scagent/config.json", args).Replace(openrcService)
}
