package environment_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

func TestInstallationOutsideDirectoryCausesWarning(t *testing.T) {
	linesByRecipe := map[string][]string{
		"python3 -m venv .venv": {
			"pip install -r requirements.txt",
			"cd a && A='b c' sudo -H /usr/bin/python3.12 -m pip -q \\\n install x >log 2>&1",
			"python3 -m venv .venv && pip install x",
			". /opt/venv/bin/activate; pip install x",
			"python3 -m venv /tmp/venv",
		},
		"$PWD/deps":      {"pip install --target=/opt/x y", "micromamba create -p /opt/env", "cp tool /usr/local/bin"},
		"uv venv":        {"uv pip install --system x"},
		"leave out -g":   {"npm i typescript -g"},
		"-p ./env":       {"mkdir -p a; conda env create -f environment.yml"},
		"--user-install": {"gem install rake"},
		"-image":         {"sudo apt-get -y install jq"},
		"": {
			"python3 -m venv .venv && .venv/bin/pip install -r /srv/requirements.txt",
			". .venv/bin/activate && pip install x",
			`export PATH="$PWD/v/bin:$PATH"; pip install x`,
			"$(pwd)/v/bin/pip install x",
			"pip install --user x",
			"pip install -t deps x",
			"uv venv --python /usr/bin/python3 && uv pip install -p /usr/bin/python3 --target deps x",
			"npm ci # not; pip install x",
			"echo 'a; pip install x' >> /var/log/setups",
			"npm install -g --prefix . x",
			"conda create -y -p ./env && conda run -p ./env pip install x",
			"cp /srv/data . 2> /dev/null",
		},
	}

	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for recipe, lines := range linesByRecipe {
			for _, line := range lines {
				out := <-r.start(t.Context(), r.attempt(line), 0)
				got := out.Cause.OrZero().SetupWarning
				if !strings.Contains(got, recipe) || recipe == "" && got != "" {
					t.Errorf("%q has the warning %q, want the recipe %q", line, got, recipe)
				}
			}
		}
	})
}

func TestRefusalOfPipNamesRecipe(t *testing.T) {
	r := newRig(t, func(cfg *environment.Config) {
		cfg.RunProgram = func(_ context.Context, _ *execution.Attempt, s *process.Spec) tasks.Outcome {
			fmt.Fprintln(s.Stderr, "error: externally-managed-environment")
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
	})

	if out := <-r.start(t.Context(), r.attempt("pip install x"), 0); !strings.Contains(out.Text, "-m venv") {
		t.Errorf("Run = %v %q, want the recipe for pip", out.Code, out.Text)
	}
}
