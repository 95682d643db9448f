package install

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// machine is the home directory of a user without sudo, whose service manager is fakeManager.
type machine struct {
	t   *testing.T
	dir string
}

func newMachine(t *testing.T) *machine {
	if runtime.GOOS != "linux" {
		t.Skip("SKIPPED: the machine is made of shell scripts for Linux")
	}

	m := &machine{t, t.TempDir()}
	for name, text := range map[string]string{
		"ssh":            homeSSH,
		"program":        fakeProgram + "[ $1 != version ] || echo scagent v1\n",
		"systemctl":      fakeManager,
		"systemd-id128":  "#!/bin/sh\necho aa\n",
		"loginctl":       "#!/bin/sh\n",
		"id":             "#!/bin/sh\necho 1000\n",
		"sudo":           "#!/bin/sh\nexit 1\n",
		"scagent/1.sock": "",
	} {
		m.write(name, text, 0o755)
	}
	return m
}

const (
	secretPath = ".config/scagent/secret"
	unitPath   = ".config/systemd/user/scagent.service"
	binPath    = ".local/bin/scagent"
)

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(name, text string, mode fs.FileMode) {
	m.t.Helper()
	if err := os.MkdirAll(filepath.Dir(m.path(name)), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(m.path(name), []byte(text), mode); err != nil {
		m.t.Fatal(err)
	}
}

// read returns the contents of a file, or "" if it is missing.
func (m *machine) read(name string) string {
	b, _ := os.ReadFile(m.path(name))
	return string(b)
}

// options returns the options of the installed service.
func (m *machine) options() string {
	options, _ := m.facts().installedOptions()
	return shellLine(options)
}

// operator is a machine on which somebody runs install.
type operator struct {
	*machine
	vars  map[string]string
	agent string // the address of its agent; empty if none is running
}

func newOperator(t *testing.T) *operator {
	for _, name := range []string{"XDG_CONFIG_HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME"} {
		t.Setenv(name, "") // homeSSH passes them on
	}

	m := newMachine(t)
	return &operator{machine: m, vars: map[string]string{"HOME": m.dir, "PATH": m.dir + ":/usr/bin:/bin", "XDG_RUNTIME_DIR": m.dir}}
}

func (op *operator) startAgent(info api.Info) {
	b, addr := cmdtest.NewAgent(op.t, cmdtest.Script)
	b.Self = info
	op.agent = addr
}

// run runs install as an ordinary user, whoever runs the test. It returns the status and all output.
func (op *operator) run(args ...string) (int, string) {
	op.t.Helper()
	c := cmdtest.NewConsole("")
	c.Vars = op.vars
	c.Environ = func() (all []string) {
		for name, value := range op.vars {
			all = append(all, name+"="+value)
		}
		return all
	}
	c.FindAgent = func(string) (*client.Client, error) {
		if op.agent == "" {
			return nil, home.ErrNoAgent
		}
		return client.Find(op.agent)
	}

	o := &installOptions{}
	if _, err := cmdflag.New(installFlags, o).Parse(args); err != nil {
		op.t.Fatal(err)
	}
	source := secret.SourceOf(o.secretFile, c.Getenv)
	source.Env.UID = 1000
	source.Env.Root = op.dir

	status, err := installWith(&c.Env, o, source)
	if err != nil {
		return cmdutil.ExitFailed, err.Error()
	}
	return status, c.Out.String() + c.Err.String()
}

func (op *operator) install(host *machine, args ...string) (int, string) {
	op.t.Helper()
	return op.run(append([]string{"-ssh", host.path("ssh"), "web1"}, args...)...)
}

func (op *operator) mustInstall(host *machine, args ...string) string {
	op.t.Helper()
	status, out := op.install(host, args...)
	if status != 0 {
		op.t.Fatalf("install %q = %d\n%s", args, status, out)
	}
	return out
}

func newChain() secret.Chain { return secret.Chain{{Secret: secret.New()}} }

func rotated(t *testing.T, c secret.Chain) secret.Chain {
	next, err := c.Rotate(time.Now(), secret.Grace)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func textOf(c secret.Chain) string { return string(c.Text()) }

func replaceable(c secret.Chain) string { return secret.ReplaceableComment + "\n" + textOf(c) }

func TestInstallCreatesAndSharesSecret(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	op.mustInstall(host)

	ours := op.read(secretPath)
	if ours == "" || secret.IsReplaceable(op.path(secretPath)) || host.read(secretPath) != ours {
		t.Errorf("the secrets are %q here and %q there, want the same shared one", ours, host.read(secretPath))
	}
	if got := host.read(secretPath + secret.UnaskedSuffix); got != secret.UnaskedText {
		t.Errorf("the host's mark is %q, want %q", got, secret.UnaskedText)
	}
}

func TestWhichSecretAHostEndsUpWith(t *testing.T) {
	older, foreign := newChain(), newChain()
	ours := rotated(t, older)
	newer := rotated(t, ours)
	diverged := rotated(t, older)

	for _, c := range []struct {
		name        string
		has, flag   string
		want        string
		wantOld     string
		wantUnasked bool
		wantFailure bool
	}{
		{name: "none", want: textOf(ours), wantUnasked: true},
		{name: "replaceable", has: replaceable(foreign), want: textOf(ours), wantOld: textOf(foreign), wantUnasked: true},
		{name: "a replaceable copy of ours", has: replaceable(ours), want: textOf(ours), wantUnasked: true},
		{name: "ours", has: textOf(ours), want: textOf(ours)},
		{name: "ours, edited", has: "# pool\n " + strings.ToUpper(textOf(ours[:1])), want: "# pool\n " + strings.ToUpper(textOf(ours[:1]))},
		{name: "older", has: textOf(older), want: textOf(ours)},
		{name: "newer", has: textOf(newer), want: textOf(newer)},
		{name: "rotated at the same time", has: textOf(diverged), want: textOf(diverged)},
		{name: "our token", has: textOf(ours.Tokens()), want: textOf(ours.Tokens())},
		{name: "an older token", has: textOf(older.Tokens()), want: textOf(ours.Tokens())},
		{name: "foreign", has: textOf(foreign), want: textOf(foreign), wantFailure: true},
		{name: "a foreign token", has: textOf(foreign.Tokens()), want: textOf(foreign.Tokens()), wantFailure: true},
		{name: "damaged", has: "sck", want: "sck", wantFailure: true},
		{name: "foreign, forced", has: textOf(foreign), flag: "-secret-file", want: textOf(ours), wantOld: textOf(foreign), wantUnasked: true},
		{name: "ours, forced", has: textOf(ours), flag: "-secret-file", want: textOf(ours)},
		{name: "newer, forced", has: textOf(newer), flag: "-secret-file", want: textOf(newer)},
		{name: "our token, forced", has: textOf(ours.Tokens()), flag: "-secret-file", want: textOf(ours)},
		{name: "foreign, -no-secret", has: textOf(foreign), flag: "-no-secret", want: textOf(foreign)},
		{name: "replaceable, -no-secret", has: replaceable(foreign), flag: "-no-secret", want: replaceable(foreign)},
	} {
		t.Run(c.name, func(t *testing.T) {
			op, host := newOperator(t), newMachine(t)
			op.write(secretPath, textOf(ours), 0o600)
			op.write(secretPath+secret.UnaskedSuffix, "", 0o600)
			if c.has != "" {
				host.write(secretPath, c.has, 0o600)
			}

			args := strings.Fields(c.flag)
			if c.flag == "-secret-file" {
				args = append(args, op.path(secretPath))
			}
			status, out := op.install(host, args...)

			hasFailed := status != 0 && strings.Contains(out, "-secret-file") && host.read(binPath) == ""
			if hasFailed != c.wantFailure || !hasFailed && status != 0 {
				t.Errorf("install = %d, want a failure that changes nothing: %t\n%s", status, c.wantFailure, out)
			}
			if got := host.read(secretPath); got != c.want {
				t.Errorf("the secret is %q, want %q", got, c.want)
			}
			if got := host.read(secretPath + secret.OldSuffix); got != c.wantOld {
				t.Errorf("the old secret is %q, want %q", got, c.wantOld)
			}
			if got := host.read(secretPath+secret.UnaskedSuffix) != ""; got != c.wantUnasked {
				t.Errorf("the secret is marked as unasked: %t, want %t", got, c.wantUnasked)
			}
		})
	}
}

func TestChosenSecretUnmarksOnlyNewHosts(t *testing.T) {
	older := newChain()
	for name, c := range map[string]struct {
		has  string
		want bool
	}{
		"a host of the pool": {textOf(older), true},
		"a new host":         {replaceable(newChain()), false},
	} {
		op, host := newOperator(t), newMachine(t)
		op.write(secretPath, textOf(rotated(t, older)), 0o600)
		host.write(secretPath, c.has, 0o600)
		host.write(secretPath+secret.UnaskedSuffix, "", 0o600)

		op.mustInstall(host)
		if got := secret.IsUnasked(host.path(secretPath)); got != c.want {
			t.Errorf("%s: the secret is unasked: %t, want %t", name, got, c.want)
		}
	}
}

func TestTokenDoesNotReplaceFullSecret(t *testing.T) {
	op, host, ours := newOperator(t), newMachine(t), newChain()
	op.write(secretPath, textOf(ours.Tokens()), 0o600)
	host.write(secretPath, textOf(ours), 0o600)

	if out := op.mustInstall(host); host.read(secretPath) != textOf(ours) {
		t.Errorf("the host has lost its secret:\n%s", out)
	}
}

func TestRefusedHostLeavesOurSecretReplaceable(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	host.write(secretPath, textOf(newChain()), 0o600)

	if status, out := op.install(host); status == 0 || !secret.IsReplaceable(op.path(secretPath)) {
		t.Errorf("install = %d, and our secret is %q; want a failure and a replaceable secret\n%s", status, op.read(secretPath), out)
	}
}

func TestLoneKeeperStaysInItsPool(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	own := secret.ReplaceableComment + "\n" + textOf(newChain())
	host.write(secretPath, own, 0o600)
	host.write(".local/state/scagent/1/keepers.json", "{}", 0o600)

	if status, out := op.install(host); status == 0 || !strings.Contains(out, "keep -none") || host.read(secretPath) != own {
		t.Errorf("install = %d; want a refusal that leaves the keeper's secret alone\n%s", status, out)
	}
}

func TestHostThatJoinsAPoolMeanwhileKeepsItsSecret(t *testing.T) {
	op, host, foreign := newOperator(t), newMachine(t), textOf(newChain())
	host.write("foreign", foreign, 0o600)
	host.write("program", "#!/bin/sh\nmkdir -p .config/scagent; cp foreign "+secretPath+"\n", 0o755) // runs after the upload

	if status, out := op.install(host); status == 0 || host.read(secretPath) != foreign {
		t.Errorf("install = %d, and the secret is %q; want a failure and %q\n%s", status, host.read(secretPath), foreign, out)
	}
}

func TestLookDoesNotPrintSecret(t *testing.T) {
	host, chain := newMachine(t), newChain()
	host.write(secretPath, textOf(chain), 0o600)
	t.Setenv("XDG_CONFIG_HOME", "")

	sh := &shell{ssh: []string{host.path("ssh")}}
	out, err := sh.run(t.Context(), "web1", "sh", strings.NewReader(lookScript))
	if err != nil || strings.Contains(out, chain.Current().Text()[5:20]) || !strings.Contains(out, sumOf(chain.Current())) {
		t.Errorf("want only the sum of the secret: %v\n%s", err, out)
	}
}

func TestDryRunLeavesSecretAlone(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	out := op.mustInstall(host, "-dry-run")
	if _, err := os.Stat(op.path(".config")); err == nil || !strings.Contains(out, "secret.unasked") {
		t.Errorf("a dry run has created files, or doesn't show the secret:\n%s", out)
	}

	own := replaceable(newChain())
	op.write(secretPath, own, 0o600)
	op.mustInstall(host, "-dry-run")
	if got := op.read(secretPath); got != own {
		t.Errorf("after a dry run, the secret is %q, want %q", got, own)
	}
}

func TestOpenPoolsStayOpen(t *testing.T) {
	variable := func(op *operator, _ *machine) { op.vars[secret.OpenVariable] = "true" }
	service := func(options ...string) func(*operator, *machine) {
		return func(_ *operator, host *machine) {
			host.write(unitPath, commonUnit(options), 0o644)
		}
	}
	agent := func(posture string, release uint8) func(*operator, *machine) {
		return func(op *operator, _ *machine) {
			op.startAgent(api.Info{Posture: posture, Release: release, Addr: "10.0.0.1:44201"})
		}
	}
	file := func(name, text string) func(*operator, *machine) {
		return func(_ *operator, host *machine) { host.write(name, text, 0o600) }
	}
	ownSecret := func(text string) func(*operator, *machine) {
		return func(op *operator, _ *machine) { op.write(secretPath, text, 0o600) }
	}
	dropIn := file("systemctl", fakeManager+"case $* in *Environment*) echo Environment=SCAGENT_OPEN=true ;; esac\n")

	type steps []func(*operator, *machine)
	for _, c := range []struct {
		name       string
		prepare    steps
		args       string
		want       string
		getsSecret bool
	}{
		{name: "the variable", prepare: steps{variable}, want: "-open"},
		{name: "the variable and options", prepare: steps{variable}, args: "-- -slots 2", want: "-slots 2 -open"},
		{name: "the variable and a replaceable secret", prepare: steps{variable, ownSecret(replaceable(newChain()))}, want: "-open"},
		{name: "the variable and a shared secret", prepare: steps{variable, ownSecret(textOf(newChain()))}, getsSecret: true},
		{name: "the variable and an old service", prepare: steps{variable, service("-slots", "2")}, want: "-slots 2 -open"},
		{name: "the variable and a secured host", prepare: steps{variable, file(secretPath, textOf(newChain()))}},
		{name: "the variable and a private service", prepare: steps{variable, service(), file(secretPath, replaceable(newChain()))}},
		{name: "an open agent", prepare: steps{agent("open", 12)}, want: "-open"},
		{name: "an insecure agent of release 11", prepare: steps{agent("insecure", 11)}, want: "-open"},
		{name: "-open", args: "-- -open", want: "-open"},
		{name: "-insecure", args: "-- -insecure", want: "-insecure"},
		{name: "an open service", prepare: steps{service("-open"), agent("open", 11)}, want: "-open"},
		{name: "an open configuration", prepare: steps{service(), file(".config/scagent/config.json", `{"open": true}`)}},
		{name: "a service with the variable", prepare: steps{service(), dropIn}},
		{name: "release 11 closes", prepare: steps{service("-slots", "2"), agent("open", 11)}, want: "-slots 2 -join 10.0.0.1:44201", getsSecret: true},
		{name: "release 11 closes without an agent here", prepare: steps{service("-slots", "2")}, want: "-slots 2", getsSecret: true},
		{name: "a service with its own secret file", prepare: steps{service("-secret-file", "/a"), agent("open", 11)}, want: "-secret-file /a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			op, host := newOperator(t), newMachine(t)
			for _, prepare := range c.prepare {
				prepare(op, host)
			}

			before := host.read(secretPath)
			out := op.mustInstall(host, strings.Fields(c.args)...)
			getsSecret := host.read(secretPath) != before
			if host.options() != c.want || getsSecret != c.getsSecret {
				t.Errorf("the options are %q, want %q; the host got a secret: %t, want %t\n%s", host.options(), c.want, getsSecret, c.getsSecret, out)
			}
			if !c.getsSecret && op.read(secretPath) != "" && !secret.IsReplaceable(op.path(secretPath)) {
				t.Errorf("our secret is marked as shared, although no host got it")
			}
		})
	}
}

func TestUpgradeOfOpenPoolSaysToRestartOurAgent(t *testing.T) {
	op := newOperator(t)
	op.startAgent(api.Info{Posture: "open", Release: 11, Addr: "10.0.0.1:44201"})
	if out := op.mustInstall(newMachine(t)); !strings.Contains(out, "restart it with this binary") {
		t.Errorf("install doesn't say what to do with this host's agent:\n%s", out)
	}
}

func TestContradictionsChangeNothing(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	wantFailure := func(want string, args ...string) {
		t.Helper()
		if status, out := op.install(host, args...); status == 0 || !strings.Contains(out, want) || host.read(binPath) != "" {
			t.Errorf("install %q = %d, want a failure with %q that changes nothing\n%s", args, status, want, out)
		}
	}

	op.startAgent(api.Info{Posture: "secured", Release: 12, Addr: "10.0.0.1:44201"})
	wantFailure("doesn't use your default secret")

	op.write("pool", textOf(newChain()), 0o600)
	host.write(unitPath, commonUnit([]string{"-open"}), 0o644)
	wantFailure("is set to be open", "-secret-file", op.path("pool"))

	host.write(secretPath, textOf(newChain()), 0o600)
	wantFailure("can't be open", "--", "-open")
}
