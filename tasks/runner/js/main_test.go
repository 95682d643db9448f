package js_test

import (
	"bytes"
	"encoding/json"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/js"
)

// Runners that evaluate scripts in this process and in a child. Scripts must behave the same in both.
var inProcess, inChild *js.Runner

func TestMain(m *testing.M) {
	helpers := map[string]func() int{js.Helper: js.Child}
	helper.Serve(helpers)
	helper.Offer(helpers)
	inProcess, inChild = js.NewInProcess(), js.NewInChild(js.Config{})
	status := m.Run()
	inChild.Close()
	os.Exit(status)
}

// withEachRunner runs a test with each runner.
func withEachRunner(t *testing.T, test func(*testing.T, *js.Runner)) {
	t.Run("in=process", func(t *testing.T) { test(t, inProcess) })
	t.Run("in=child", func(t *testing.T) { test(t, inChild) })
}

// run runs a source with both runners, and returns its outcome and output.
func run(t *testing.T, source string, args ...json.RawMessage) (out tasks.Outcome, stdout, stderr string) {
	t.Helper()
	out, stdout, stderr = runOn(t, inProcess, source, args...)
	out2, stdout2, stderr2 := runOn(t, inChild, source, args...)
	if out2.Code != out.Code || out2.Text != out.Text || !bytes.Equal(out2.Value, out.Value) || out2.Encoding != out.Encoding ||
		stdout2 != stdout || stderr2 != stderr {
		t.Errorf("%.200q\n in a child: %v %q, value %.200q, stdout %.200q, stderr %.200q\nin process: %v %q, value %.200q, stdout %.200q, stderr %.200q", source,
			out2.Code, out2.Text, out2.Value, stdout2, stderr2, out.Code, out.Text, out.Value, stdout, stderr)
	}
	return out, stdout, stderr
}

func runOn(t *testing.T, r *js.Runner, source string, args ...json.RawMessage) (out tasks.Outcome, stdout, stderr string) {
	t.Helper()
	var o, e bytes.Buffer
	out = r.Run(t.Context(), &execution.Attempt{Task: &tasks.Task{Kind: tasks.JS, Source: source, Args: args}, Stdout: &o, Stderr: &e})
	if strings.ContainsAny(out.Text, "\n\x1b") {
		t.Errorf("text of several lines: %q", out.Text)
	}
	return out, o.String(), e.String()
}

func needLimits(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("SKIPPED: limits of memory need linux")
	}
}
