package install

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// factsWith returns the facts of a host that has a service.
func factsWith(service string) hostFacts {
	out := "scagent-install service\n"
	for line := range strings.Lines(service) {
		out += "scagent-install service " + line
	}
	return parseFacts(out)
}

// FuzzInstalledOptions checks that each kind of service returns the options that it was made with.
func FuzzInstalledOptions(f *testing.F) {
	for _, word := range []string{"", "a  b ", `it's 5% of "$x"`, `a\`, `\"`, `\$`, "%h", "%%$$", "''", `"$option1"`, "*", ";", "é\u00a0"} {
		f.Add(word)
	}

	f.Fuzz(func(t *testing.T, word string) {
		if strings.ContainsFunc(word, unicode.IsControl) || !utf8.ValidString(word) {
			return // no service has such an option
		}

		want := []string{"-name", word, "-slots", "3", "-data", word}
		for _, service := range []string{
			rootUnit("/opt/bin/scagent", want),
			commonUnit(want),
			openrcScript("/opt/bin/scagent", want),
		} {
			got, err := installedOptions(factsWith(service).installed)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("the options are %q, %v; want %q, from\n%s", got, err, want, service)
			}
		}
	})
}

func TestEditedServiceIsReadOrRefused(t *testing.T) {
	for service, want := range map[string]string{
		"ExecStart=/bin/scagent agent -name 'a b' \\\n  -slots 2\n":        "-name 'a b' -slots 2",
		"#ExecStart=/bin/scagent agent -x\nExecStart=/bin/scagent agent\n": "",
		"command_args=\"agent -slots 2\"\n":                                "-slots 2",

		"ExecStart=/bin/scagent agent $OPTIONS\n":           "can expand $OPTIONS; hint: list the options after --",
		"ExecStart=/bin/scagent agent -name %H\n":           "can expand %H; hint: list the options after --",
		"ExecStart=/bin/nice /bin/scagent agent -slots 2\n": "doesn't have exactly one line",
		"command_args='agent $more'\n":                      "can expand $more; hint: list the options after --",
		"":                                                  "doesn't have exactly one line",
	} {
		options, _, err := (&optionRules{}).forHost(factsWith(service))
		if err != nil && (want == "" || !strings.Contains(err.Error(), want)) || err == nil && shellLine(options) != want {
			t.Errorf("the options of %q are %q, %v; want %q", service, options, err, want)
		}

		if _, _, err := (&optionRules{given: []string{}}).forHost(factsWith(service)); err != nil {
			t.Errorf("-- does not replace %q: %v", service, err)
		}
	}
}

func TestUpgradeAddsJoinOnlyWithFirstSecret(t *testing.T) {
	for _, c := range []struct {
		name, installed, pool string
		hasSecret             bool
		want                  string
	}{
		{"the first secret", "-slots 2", "-join 10.0.0.1:1", false, "-slots 2 -join 10.0.0.1:1"},
		{"the same cluster", "-cluster a", "-cluster a -join 10.0.0.1:1", false, "-cluster a -join 10.0.0.1:1"},
		{"it has a secret", "-slots 2", "-join 10.0.0.1:1", true, "-slots 2"},
		{"it has a -join", "-join tracker", "-join 10.0.0.1:1", false, "-join tracker"},
		{"it has a configuration", "-config /etc/a", "-join 10.0.0.1:1", false, "-config /etc/a"},
		{"another cluster", "", "-cluster a -join 10.0.0.1:1", false, ""},
	} {
		host := factsWith(rootUnit("/bin/scagent", strings.Fields(c.installed)))
		host.secret.exists = c.hasSecret

		got, _, err := (&optionRules{pool: strings.Fields(c.pool)}).forHost(host)
		if err != nil || shellLine(got) != c.want {
			t.Errorf("%s: the options are %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}

// homeSSH replaces ssh. It runs the scripts in its own directory, as a user without sudo, and installs fakeProgram.
const homeSSH = `#!/bin/sh
cd "${0%/*}"
export PATH="$PWD:$PATH" XDG_RUNTIME_DIR="$PWD"
for line; do :; done
case $line in *'cat >'*) exec sh -c "$line" <program ;; esac
exec sh -c "$line"
`

func TestUpgradeKeepsOptionsUnlessTheyAreGiven(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("SKIPPED: the program that stands for ssh is a shell script")
	}

	home := t.TempDir()
	if err := os.Mkdir(home+"/scagent", 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"ssh":            homeSSH,
		"program":        strings.Replace(fakeProgram, `"pid"`, `"policy":{"run_as":"ann"},"pid"`, 1),
		"systemctl":      fakeManager,
		"loginctl":       "#!/bin/sh\n",
		"id":             "#!/bin/sh\necho 1000\n",
		"sudo":           "#!/bin/sh\nexit 1\n",
		"scagent/1.sock": "",
	} {
		if err := os.WriteFile(filepath.Join(home, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)

	for _, step := range []struct {
		args             []string
		said, line, news string
	}{
		{[]string{"--", "-name", "5% off"}, "options: -name '5% off'", `-name \"5% off\""`, "new: program, service"},
		{nil, "options kept: -name '5% off'", `-name \"5% off\""`, "nothing is new"},
		{[]string{"-guest"}, "options changed from -name '5% off' to -name '5% off' -guest", `-guest"`, "new: service"},
		{nil, "options kept: -name '5% off' -guest", "CPUWeight=5", "nothing is new"},
		{[]string{"--"}, "options changed from -name '5% off' -guest to none", `AGENT_OPTIONS=""`, "new: service"},
	} {
		c := cmdtest.NewConsole("")
		status := cmdtest.Run(&c.Env, append([]string{"install", "-addr", addr, "-no-secret", "-ssh", home + "/ssh", "web1"}, step.args...))

		said := "scagent: web1: " + step.said + " (tasks run as user ann)\n"
		if status != 0 || !strings.HasPrefix(c.Err.String(), said) || !strings.Contains(c.Out.String(), step.news) {
			t.Fatalf("install %q = %d, %q, %q; want %q and %q", step.args, status, c.Out.String(), c.Err.String(), step.news, said)
		}

		host := &machine{t, home}
		service := host.read(unitPath) + host.read(host.facts().variablesFile())
		if !strings.Contains(service, step.line+"\n") {
			t.Fatalf("after install %q, no line ends with %s:\n%s", step.args, step.line, service)
		}
	}
}
