package install

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

// emptyHost returns a host on which nothing is installed.
func emptyHost(as, manager string) hostFacts {
	f := hostFacts{system: "Linux x86_64", as: as, manager: manager}
	f.secret.file = "/etc/scagent/secret"
	if as == "user" {
		f.secret.file = ".config/scagent/secret"
	}
	return f
}

// testProgram is the program of a release.
var testProgram = &program{path: "/opt/scagent", kind: kind{"linux", "amd64", 1}, version: "v1.2.3"}

func TestParseFactsIgnoresOtherOutput(t *testing.T) {
	got := parseFacts(`Welcome to web1!
scagent-install system Linux aarch64
scagent-install as sudo
scagent-install manager systemd
scagent-install version scagent v1.2.3 (go1.26, linux/arm64)
`)
	if want := (hostFacts{system: "Linux aarch64", as: "sudo", manager: systemd, version: "v1.2.3"}); !reflect.DeepEqual(got, want) {
		t.Errorf("facts are %+v, want %+v", got, want)
	}
	if got := parseFacts("scagent-install system Linux x86_64\nscagent-install version\n"); !reflect.DeepEqual(got, hostFacts{system: "Linux x86_64"}) {
		t.Errorf("facts of a host with nothing are %+v", got)
	}
}

func TestInstallScriptForNewHost(t *testing.T) {
	p, err := newPlan(emptyHost("root", systemd), testProgram, "/usr/local", secretChange{text: "sck1-x\n"}, []string{"-join", "10.0.0.1:44201", "-data", `note="50% $x"`}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := p.upload(), "sh -c 'mkdir -p /usr/local/bin && cat >/usr/local/bin/scagent.new'"; got != want {
		t.Errorf("the program is sent to %q, want %q", got, want)
	}
	want := "{\nas=root manager=systemd bin=/usr/local/bin/scagent\n" + installSteps + `program
stage /etc/scagent/secret <<'END'
sck1-x
END
put /etc/scagent/secret 600 secret
write /etc/systemd/system/scagent.service 644 service <<'END'
`
	script := p.script()
	if !strings.HasPrefix(script, want) {
		t.Errorf("the script is\n%s\nwant it to begin with\n%s", script, want)
	}
	for _, line := range []string{
		`ExecStart=/usr/local/bin/scagent agent -join 10.0.0.1:44201 -data "note=\"50%% $$x\""`,
		"start",
	} {
		if !strings.Contains(script, "\n"+line+"\n") {
			t.Errorf("the script lacks %q:\n%s", line, script)
		}
	}
}

// A user's agent has its state in ~/.local/state, and the manager of a user has other targets.
func TestServicesOfInstall(t *testing.T) {
	root, user := rootUnit("/opt/bin/scagent", nil), userUnit(&hostFacts{}, binPath, nil)
	for _, c := range []struct {
		name, text string
		want, not  []string
	}{
		{"root", root, []string{"Type=notify", "ExecStart=/opt/bin/scagent agent", "StateDirectory=scagent", "WantedBy=multi-user.target"}, []string{"/usr/", "-config"}},
		{"user", user, []string{"Type=notify", "ExecStart=%h/.local/bin/scagent agent $AGENT_OPTIONS", "TasksMax=infinity", "WantedBy=default.target"}, []string{"Directory", "/usr/"}},
		{"OpenRC", openrcScript("/opt/bin/scagent", nil), []string{"command=/opt/bin/scagent", "command_args='agent'", "respawn_max=0"}, []string{"/usr/bin", "-config"}},
	} {
		for _, line := range c.want {
			if !strings.Contains(c.text, "\n"+line+"\n") {
				t.Errorf("%s: the service lacks %s:\n%s", c.name, line, c.text)
			}
		}
		for _, part := range c.not {
			if strings.Contains(c.text, part) {
				t.Errorf("%s: the service contains %s:\n%s", c.name, part, c.text)
			}
		}
	}
}

func TestInstallBelowPrefix(t *testing.T) {
	p, err := newPlan(emptyHost("root", systemd), testProgram, "/opt", secretChange{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"upload": p.upload(), "script": p.script(), "look": (&shell{}).lookScript("/opt")} {
		if !strings.Contains(text, "/opt/bin/scagent") || strings.Contains(text, "/usr/local") {
			t.Errorf("%s: want the program in /opt/bin:\n%s", name, text)
		}
	}
}

// fakeProgram replaces scagent on the host, and fakeManager its service manager, which notes restarts in a file.
const (
	fakeProgram = "#!/bin/sh\n[ $1 = version ] || echo '{\"id\":\"a\",\"pid\":7,\"name\":\"n1\"}'\n"
	fakeManager = "#!/bin/sh\ncase \"$*\" in *is-active*) [ -e up ] ;; *show*) echo MainPID=7 ;; *restart*) echo restart; touch up ;; esac\n"
)

func TestInstallSkipsUnchangedFiles(t *testing.T) {
	sh, err := exec.LookPath("sh")
	if err != nil {
		t.Skip("SKIPPED: this machine lacks sh")
	}
	home := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		path := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write("programs/systemctl", fakeManager)
	write("programs/loginctl", "#!/bin/sh\n")
	write("run/scagent/1.sock", "")
	const secret = "sck1-x\n"
	for _, c := range []struct {
		name, program, secret string
		options               []string
		want                  string
		restart               bool
	}{
		{"nothing is there", fakeProgram, secret, nil, "program secret service", true},
		{"everything is there", fakeProgram, secret, nil, "", false},
		{"no secret here leaves the one there", fakeProgram, "", nil, "", false},
		{"another program", fakeProgram + "\n", secret, nil, "program", true},
		{"another secret", fakeProgram + "\n", "sck1-y\n", nil, "secret", true},
		{"other options", fakeProgram + "\n", "sck1-y\n", []string{"-slots", "2"}, "service", true},
		{"the agent does not run", fakeProgram + "\n", "sck1-y\n", []string{"-slots", "2"}, "", true},
	} {
		p, err := newPlan(emptyHost("user", systemd), testProgram, "", secretChange{text: c.secret}, c.options, nil)
		if err != nil {
			t.Fatal(err)
		}
		write(p.bin+".new", c.program)
		if c.want == "" && c.restart {
			os.Remove(filepath.Join(home, "up"))
		}
		cmd := exec.Command(sh)
		cmd.Dir, cmd.Stdin = home, strings.NewReader(p.script())
		cmd.Env = []string{"PATH=" + home + "/programs:" + os.Getenv("PATH"), "XDG_RUNTIME_DIR=" + home + "/run"}
		out, err := cmd.CombinedOutput()
		r := &installed{}
		r.readOutput(string(out))
		if got := strings.Join(r.Changed, " "); err != nil || got != c.want || !r.Up || strings.Contains(string(out), "restart\n") != c.restart {
			t.Errorf("%s: %v, %q is new, want %q; want a restart: %v; the output is\n%s", c.name, err, got, c.want, c.restart, out)
		}
	}
	if st, err := os.Stat(filepath.Join(home, ".config/scagent/secret")); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("the secret: %v, %v; want mode 0600", st, err)
	}
}

// Different builds for development can have the same version.
func TestDevelBuildsAreAlwaysCopied(t *testing.T) {
	for version, want := range map[string]bool{"v1.2.3": true, "devel": false, "v0.0.0-20261219000000-0123456789ab+dirty": false} {
		if same := (&program{version: version}).isSame(version); same != want {
			t.Errorf("version %s is the same: %v; want %v", version, same, want)
		}
	}
}

func TestInstallScriptsAreValidShell(t *testing.T) {
	sh, err := exec.LookPath("sh")
	if err != nil {
		t.Skip("SKIPPED: this machine lacks sh")
	}
	check := func(name, script string) {
		cmd := exec.Command(sh, "-n")
		cmd.Stdin = strings.NewReader(script)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s\n%s", name, err, out, script)
		}
	}
	check("look", lookScript)
	for _, as := range []string{"root", "sudo", "user"} {
		for _, manager := range []string{systemd, openrc, ""} {
			p, err := newPlan(emptyHost(as, manager), testProgram, "/usr/local", secretChange{text: "sck1-x\n"}, []string{"-name", "it's"}, nil)
			if err != nil {
				t.Fatal(err)
			}
			check(as+" "+manager, p.script())
		}
	}
	check("OpenRC", openrcScript("/usr/local/bin/scagent", []string{"-name", "it's"}))
}

func TestOpenRCQuotesOptions(t *testing.T) {
	got := openrcScript("/usr/local/bin/scagent", []string{"-name", "it's  *", "-slots", "2"})
	if want := "\noption1='it'\\''s  *'\ncommand_args='agent -name \"$option1\" -slots 2'\n"; !strings.Contains(got, want) {
		t.Errorf("the script lacks %s:\n%s", want, got)
	}
}

func TestServiceQuoting(t *testing.T) {
	for word, want := range map[string][2]string{
		"10.0.0.1:44201":  {"10.0.0.1:44201", "10.0.0.1:44201"},
		"":                {`""`, `''`},
		"a b":             {`"a b"`, `'a b'`},
		`it's 5% of "$x"`: {`"it's 5%% of \"$$x\""`, `'it'\''s 5% of "$x"'`},
		`a\b`:             {`"a\\b"`, `'a\b'`},
	} {
		if got := [2]string{systemdQuote(word), tasks.QuoteWord(word)}; got != want {
			t.Errorf("%q is %q, want %q", word, got, want)
		}
	}
}

func TestJoinOptions(t *testing.T) {
	for _, c := range []struct {
		info    api.Info
		secured bool
		want    string
	}{
		{api.Info{Cluster: "default", Posture: "secured", Addr: "10.0.0.1:44201"}, true, "-join 10.0.0.1:44201"},
		{api.Info{Cluster: "render", Posture: "secured", Addr: "[fd00::1]:44201"}, true, "-cluster render -join [fd00::1]:44201"},
		{api.Info{Cluster: "default", Posture: "secured", Addr: "10.0.0.1:44201"}, false, ""}, // -no-secret
		{api.Info{Cluster: "default", Posture: "secured", Addr: "127.0.0.1:44201"}, true, ""},
	} {
		if got := strings.Join(joinOptions(&c.info, c.secured), " "); got != c.want {
			t.Errorf("options for the pool of %+v, with a secret %v, are %q; want %q", c.info, c.secured, got, c.want)
		}
	}
}

func TestInstallUsageErrors(t *testing.T) {
	for args, want := range map[string]string{
		"-ssh x":                         "missing host for -ssh: expected an ssh destination, such as root@web1",
		"web1 -- -code k7mq-2xvd-5rtw":   "-code can't be an option of a service, because a code must never be stored",
		"web1 -secret-file x -- -open":   "-secret-file can't be used with -open or -insecure",
		"web1 -j 0":                      "invalid -j 0: expected at least 1",
		"web1 -prefix opt":               `invalid -prefix "opt": expected an absolute path without special characters, such as /opt`,
		"web1 -prefix /a;b":              `invalid -prefix "/a;b": expected an absolute path without special characters, such as /opt`,
		"web1 -binray x":                 "unknown flag -binray\nscagent: hint: did you mean -binary?",
		"web1 -":                         `invalid host "-": expected an ssh destination, such as root@web1`,
		"web1 -ssh=":                     "-ssh is empty: expected a command",
		"web1 -no-secret -secret-file x": "-no-secret and -secret-file can't be used together",
		"web1 -- -jion x":                "in the agent options after --: unknown flag -jion\nscagent: hint: did you mean -join?",
		"web1 -- x":                      `in the agent options after --: unexpected argument "x"`,
		"web1 -- -role boss":             `in the agent options after --: invalid -role "boss": expected one of worker, master, tracker`,
		"web1 -- -name a\x01":            `in the agent options after --: "a\x01" contains a control character, which isn't allowed in a service file`,
	} {
		c := cmdtest.NewConsole("")
		if status := cmdtest.Run(&c.Env, append([]string{"install"}, strings.Fields(args)...)); status != 2 || !strings.HasPrefix(c.Err.String(), "scagent: error: "+want) || strings.Count(c.Err.String(), "\n") != 2 || c.Out.String() != "" {
			t.Errorf("install %s = %d, %q, %q; want 2 and %q", args, status, c.Out.String(), c.Err.String(), want)
		}
	}
	o := &installOptions{}
	_, err := cmdflag.New(installFlags, o).Parse([]string{"web1", "-j2", "web2", "web1", "--", "-data", "@/etc/on-the-host.json", "-config", "/etc/there"})
	if err != nil || !slices.Equal(o.hosts, []string{"web1", "web2"}) || len(o.agent) != 4 {
		t.Errorf("hosts that are given twice, and files of the hosts: %+v, %v", o, err)
	}
}

func TestProgramForAnotherPlatform(t *testing.T) {
	programs := []*program{testProgram}
	if p, err := chooseProgram(programs, kindOfHost("Linux x86_64", "")); p != testProgram || err != nil {
		t.Errorf("program for the same platform: %v, %v", p, err)
	}
	const want = "the host needs a binary for linux/arm64, but you only have linux/amd64; hint: add -binary DIR, where DIR contains the release archives" +
		"; hint: or build one in scagent's source directory with: " +
		"CGO_ENABLED=0 GOOS=linux GOARCH=arm64 go build -o scagent-linux-arm64 .; hint: then add -binary scagent-linux-arm64"
	if _, err := chooseProgram(programs, kindOfHost("Linux aarch64", "")); err == nil || err.Error() != want {
		t.Errorf("program for another platform: %v\nwant %s", err, want)
	}
	own, err := os.Executable() // the program of this test
	if err != nil {
		t.Fatal(err)
	}
	if _, err := readProgram(own); err == nil || !strings.Contains(err.Error(), "isn't a scagent binary") {
		t.Errorf("-binary with another program: %v", err)
	}
	if _, err := readProgram("install_test.go"); err == nil || !strings.Contains(err.Error(), "isn't a Go binary") {
		t.Errorf("-binary with a text: %v", err)
	}
}

// fakeSSH replaces ssh. The name of a host decides how it answers.
const fakeSSH = `#!/bin/sh
for host; do case $host in web*|key|password|down|broken|windows|package|readonly) break ;; esac; done
echo "$*" >>"$0.log"
case $host in
key) echo "Host key verification failed." >&2; exit 255 ;;
password) echo "ann@password: Permission denied (publickey,password)." >&2; exit 255 ;;
down) echo "ssh: connect to host down port 22: Connection refused" >&2; exit 255 ;;
windows) echo "'sh' is not recognized" >&2; exit 1 ;;
esac
case "$*" in *'cat >'*)
	[ $host != readonly ] || { printf 'mkdir: Read-only file system\nmore\n' >&2; exit 1; }
	cat >/dev/null; exit ;;
esac
stdin=$(cat)
case $stdin in
*'say system'*)
	echo "scagent-install system $SYSTEM"
	echo "scagent-install as root"
	echo "scagent-install secret-file /etc/scagent/secret"
	[ $host != package ] || echo "scagent-install packaged"
	echo "scagent-install manager systemd" ;;
*'write /etc'*)
	echo "$stdin" >"$0.$host"
	[ $host = broken ] && { printf 'agent starts\nno room\n' >&2; exit 3; }
	printf 'scagent-install new %s\n' program secret service
	echo '{"id":"a","name":"'$host'","version":"v1","addr":"10.0.0.7:44201","policy":{"run_as":"root"}}' ;;
esac
`

// TestInstallReportsEachHost uses fakeSSH. test/endtoend/install_test.go uses real hosts.
func TestInstallReportsEachHost(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("SKIPPED: the program that stands for ssh is a shell script")
	}
	t.Setenv("SYSTEM", runtime.GOOS+" "+runtime.GOARCH)
	ssh := filepath.Join(t.TempDir(), "ssh")
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(ssh, []byte(fakeSSH), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := newChain().Save(secretFile); err != nil {
		t.Fatal(err)
	}
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	b.Self = api.Info{Cluster: "render", Posture: "secured", Addr: "10.0.0.1:44201"}
	install := func(args ...string) (*cmdtest.Console, int) {
		c := cmdtest.NewConsole("")
		return c, cmdtest.Run(&c.Env, append([]string{"install", "-addr", addr, "-secret-file", secretFile, "-ssh", ssh + " -x"}, args...))
	}

	c, status := install("web1", "key", "password", "down", "broken", "windows", "package", "readonly")
	lines := strings.Split(strings.TrimSuffix(c.Out.String(), "\n"), "\n")
	slices.Sort(lines)
	want := []string{
		"  agent starts",
		"  hint: check and save the key by connecting once with: " + ssh + " -x key",
		"  hint: install in another directory, for example with -prefix /opt",
		"  hint: run ssh-add if your key has a passphrase, or copy a key there with ssh-copy-id",
		"  hint: then check that this logs in without a prompt: " + ssh + " -x password",
		"  hint: upgrade the package, or remove it and try again",
		"  no room",
		"broken: the agent didn't start, and its log ends with:",
		"down: ssh: connect to host down port 22: Connection refused",
		"key: its ssh host key is unknown",
		"package: scagent is already installed there as a package",
		"password: the host accepted none of your ssh keys",
		"readonly: mkdir: Read-only file system",
		`web1: agent "web1" is up at 10.0.0.7:44201, version v1; new: program, secret, service`,
		"windows: a remote command failed with exit status 1: 'sh' is not recognized",
	}
	const wantErr = "scagent: web1: options: -cluster render -join 10.0.0.1:44201 (tasks run as user root)\n" +
		"scagent: the agent is up on 1 of 8 hosts\n"
	if status != 1 || !slices.Equal(lines, want) || c.Err.String() != wantErr {
		t.Errorf("install = %d, want 1\nstdout:\n%s\nwant:\n%s\nstderr: %s", status, strings.Join(lines, "\n"), strings.Join(want, "\n"), c.Err.String())
	}

	key, err := os.ReadFile(secretFile)
	if err != nil {
		t.Fatal(err)
	}
	sent, err := os.ReadFile(ssh + ".web1")
	if err != nil || !strings.Contains(string(sent), string(key)) || !strings.Contains(string(sent), "agent -cluster render -join 10.0.0.1:44201\n") {
		t.Errorf("standard input of ssh lacks the secret or the pool: %v\n%s", err, sent)
	}
	if log, err := os.ReadFile(ssh + ".log"); err != nil || strings.Contains(string(log), strings.TrimSpace(string(key))) {
		t.Errorf("the secret is on a command line: %v\n%s", err, log)
	}

	c, status = install("-q", "-json", "web2", "--", "-slots", "3")
	var r installed
	if err := json.Unmarshal([]byte(c.Out.String()), &r); err != nil || status != 0 || !r.Up || r.Host != "web2" || r.Addr != "10.0.0.7:44201" || c.Err.String() != "" {
		t.Errorf("install -json = %d, %s, %v; stderr %q", status, c.Out.String(), err, c.Err.String())
	}

	if err := os.Remove(ssh); err != nil { // -dry-run must not call it
		t.Fatal(err)
	}
	c, status = install("-dry-run", "root@web1", "ann@web2")
	if status != 0 || strings.Contains(c.Out.String(), strings.TrimSpace(string(key))) || !strings.Contains(c.Out.String(), "(the secret in "+secretFile+")") ||
		!strings.Contains(c.Out.String(), "for host in root@web1; do") || !strings.Contains(c.Out.String(), `"$host" "sudo -n sh" <<'INSTALL'`) {
		t.Errorf("install -dry-run = %d, stderr %q\n%s", status, c.Err.String(), c.Out.String())
	}
}
