package install

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestLocalServiceKeepsVariables(t *testing.T) {
	op := newOperator(t)
	maps.Copy(op.vars, map[string]string{
		"SCAGENT_POLICY":       "policy.json",
		"SCAGENT_DATA":         "@data.json",
		"SCAGENT_GUEST":        "1",
		"SCAGENT_SLOTS":        "7",
		"SCAGENT_CODE":         "k7mq-2xvd-5rtw",
		"SCAGENT_ADDR":         "unix:///elsewhere",
		"SCAGENT_TASK_ENV":     "TOKEN",
		"TOKEN":                "hunter2",
		"CUDA_VISIBLE_DEVICES": "",
	})
	dir, _ := filepath.Abs(".")

	_, out := op.run("-dry-run", "--", "-slots", "2")
	for _, line := range []string{
		`SCAGENT_POLICY="` + dir + `/policy.json"`,
		`SCAGENT_DATA="@` + dir + `/data.json"`,
		`AGENT_OPTIONS="-slots 2 -guest"`,
		`CUDA_VISIBLE_DEVICES=""`,
		`TOKEN="(hidden)"`,
	} {
		if !strings.Contains(out, "\n"+line+"\n") {
			t.Errorf("install -dry-run lacks %s:\n%s", line, out)
		}
	}
	for _, part := range []string{"k7mq", "SCAGENT_ADDR", "SCAGENT_SLOTS", "hunter2"} {
		if strings.Contains(out, part) {
			t.Errorf("install -dry-run contains %s:\n%s", part, out)
		}
	}
}

func TestInstallRejectsInvalidVariables(t *testing.T) {
	for name, value := range map[string]string{"SCAGENT_SLOTS": "many", "SCAGENT_NAME": "a\nb", "CUDA_VISIBLE_DEVICES": "0\n1"} {
		op := newOperator(t)
		op.vars[name] = value
		if status, out := op.run("-dry-run"); status == 0 || !strings.Contains(out, name) {
			t.Errorf("install with %s=%q = %d, %q; want an error about it", name, value, status, out)
		}
	}
}

func TestUpgradeKeepsVariablesUnlessOptionsAreGiven(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	op.mustInstall(host)
	want := variables{"SCAGENT_TASK_ENV": "TOKEN=\"a\" `b` $c \\ 5%"}
	host.write(machinesDir+"/aa", want.text(), 0o600)

	op.mustInstall(host)
	if got := host.facts().agentVariables(); !maps.Equal(got, want) {
		t.Errorf("after an upgrade, the variables are %q, want %q", got, want)
	}
	if st, err := os.Stat(host.path(machinesDir + "/aa")); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("the variables: %v, %v; want mode 0600", st, err)
	}

	if _, out := op.install(host, "--"); !strings.Contains(out, "variables removed: SCAGENT_TASK_ENV") {
		t.Errorf("install -- doesn't report the removed variable:\n%s", out)
	}
}

func TestIgnoredPoolVariableIsReported(t *testing.T) {
	e := &cmdtest.NewConsole("").Env
	e.Getenv = func(name string) string { return map[string]string{"SCAGENT_CLUSTER": "render"}[name] }
	var r optionRules
	if err := r.inherit(e, &installOptions{}); err != nil {
		t.Fatal(err)
	}

	if note := r.describeIgnored([]string{"-cluster", "other"}); !strings.Contains(note, "SCAGENT_CLUSTER") {
		t.Errorf("for a service in another cluster, the note is %q", note)
	}
	if note := r.describeIgnored(r.forNewHost()); note != "" {
		t.Errorf("for a new service, the note is %q", note)
	}
}

func TestRootsServiceReadsVariablesFromPrivateFile(t *testing.T) {
	for _, manager := range []string{systemd, openrc} {
		p, err := newPlan(emptyHost("root", manager), testProgram, "/opt", secretChange{}, nil, variables{"SCAGENT_TASK_ENV": "A=hunter2"})
		if err != nil {
			t.Fatal(err)
		}

		if strings.Contains(p.serviceText, "hunter2") || !strings.Contains(p.serviceText, rootVariablesFile) {
			t.Errorf("%s: want the file instead of the value in\n%s", manager, p.serviceText)
		}
		if !strings.Contains(p.script(), "write "+rootVariablesFile+" 600 ") {
			t.Errorf("%s: the script doesn't write the variables:\n%s", manager, p.script())
		}
	}
}
