//go:build integration

package jobtable

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/tasks"
)

// commandUser types command lines.
type commandUser struct{ api http.Handler }

func (u commandUser) run(args ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	env := &command.Env{
		Stdin:     strings.NewReader(""),
		Stdout:    &stdout,
		Stderr:    &stderr,
		Getenv:    func(string) string { return "" },
		Signals:   func(bool) (<-chan os.Signal, func()) { return nil, func() {} },
		FindAgent: func(string) (*client.Client, error) { return client.ForHandler(u.api), nil },
	}

	if status := command.Run(env, args); status != 0 {
		return "", fmt.Errorf("scagent %s = %d, %s", strings.Join(args, " "), status, &stderr)
	}
	return stdout.String(), nil
}

func flagsOf(r request) []string {
	flags := strings.Fields(r.option.flags)
	if r.dir != "" {
		flags = append(flags, "-in", r.dir+":.")
	}
	if r.python != "" {
		flags = append(flags, "-interpreter", "fake", "-py", r.dir+"/f.py:"+r.python)
	}
	for flag, text := range map[string]string{"-setup": r.setup, "-out": r.out, "-image": r.image} {
		if text != "" {
			flags = append(flags, flag, text)
		}
	}
	return flags
}

func (u commandUser) submit(r request) tasks.ID {
	args := slices.Concat([]string{"submit", "-detach"}, flagsOf(r), strings.Fields(r.command))
	if r.inputs != nil {
		args[0] = "map"
		args = slices.Concat(args, []string{":::"}, r.inputs)
	}
	return value(tasks.ParseID(strings.TrimSpace(value(u.run(args...)))))
}

func (u commandUser) get(id tasks.ID) []api.TaskStatus {
	text := value(u.run("status", "-json", id.String()))
	if run := decode[api.RunStatus](text); run.Tasks != nil {
		return run.Tasks
	}
	return []api.TaskStatus{decode[api.TaskStatus](text)}
}

func (u commandUser) list() (runs []tasks.ID) {
	for _, t := range decode[[]api.TaskStatus](value(u.run("tasks", "-json"))) {
		runs = append(runs, t.Run)
	}
	return runs
}

func (u commandUser) wait(id tasks.ID) bool {
	_, err := u.run("wait", id.String())
	return err == nil
}

func (u commandUser) output(id tasks.ID) string { return value(u.run("logs", "-f", id.String())) }

func (u commandUser) cancel(id tasks.ID) { value(u.run("cancel", id.String())) }

func (u commandUser) retry(id tasks.ID, r request) error {
	_, err := u.run(slices.Concat([]string{"retry"}, flagsOf(r), []string{id.String()})...)
	return err
}

func (u commandUser) hold(id tasks.ID, held bool) {
	flag := "-release"
	if held {
		flag = "-hold"
	}
	value(u.run("change", flag, id.String()))
}

func (u commandUser) fetch(id tasks.ID, dir string) {
	value(u.run("fetch", "-out-dir", dir, id.String()))
}

func (u commandUser) changeLimit(id tasks.ID, limit tasks.Limit) {
	value(u.run("change", "-limit", limit.String(), id.String()))
}

func (u commandUser) changeOwnLimits(limit tasks.Limit) {
	value(u.run("change", "-limit", limit.String()))
}
