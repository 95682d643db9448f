//go:build integration

package scenarios

import (
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTimedJobGetsHintAtOnce(t *testing.T) {
	a := newJobAgent(t)
	t.Chdir(t.TempDir())
	if err := os.Mkdir("bin", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"backup", "job.py", "report", "bin/tool"} {
		if err := os.WriteFile(name, []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	// Commas separate the arguments. An empty text means no hint.
	for line, want := range map[string]string{
		"submit,-every,1h,./backup":             "./backup is a file here, and is not sent to the worker; -in backup sends it",
		"submit,-at,+1h,python3,job.py":         "if the command reads it, -in job.py sends it",
		"submit,-at,+1h,-shell,./backup -v":     "-in backup sends it",
		"submit,-at,+1h,-file,backup,job.py":    "-in job.py sends it",
		"submit,-every,1h,rm,-f,/tmp/*.old":     "no shell will expand /tmp/*.old; to run a shell line, use: -shell",
		"submit,-every,1h,df | mail":            "this was taken as the name of one program",
		"map,-every,1h,./backup,:::,1":          "-in backup sends it",
		"map,-at,+1h,gzip,{},:::,job.py,report": "-in {} sends each task its own",
		"submit,-every,1h,-in,backup,./backup":  "",
		"submit,-every,1h,-in,bin,bin/tool":     "",
		"submit,-every,1h,-dir,/srv,./backup":   "",
		"submit,-every,1h,backup,.":             "",
		"submit,-every,1h,-out,report,x,report": "",
		"submit,-every,1h,-shell,df > report":   "",
		"submit,-every,1h,sh,-c,rm *.old":       "",
		"submit,-every,1h,-q,./backup":          "",
		"map,-at,+1h,-in,{},gzip,{},:::,job.py": "",
	} {
		c, args := cmdtest.NewConsole(""), strings.Split(line, ",")
		status := command.Run(&c.Env, append([]string{args[0], "-addr", a.addr}, args[1:]...))

		hints := ""
		for l := range strings.Lines(c.Err.String()) {
			if !strings.Contains(l, "stores this job") {
				hints += l
			}
		}
		if status != 0 || !strings.Contains(hints, want) || want == "" && hints != "" {
			t.Errorf("scagent %s = %d, %q; want 0, %q", line, status, hints, want)
		}
	}
}
