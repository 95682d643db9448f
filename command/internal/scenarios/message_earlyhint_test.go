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
		"submit,-every,1h,./backup":             "./backup is a local file, and won't be uploaded to the worker\nscagent: hint: upload it with -in backup",
		"submit,-at,+1h,python3,job.py":         "if the command reads it, upload it with -in job.py",
		"submit,-at,+1h,-shell,./backup -v":     "upload it with -in backup",
		"submit,-at,+1h,-file,backup,job.py":    "upload it with -in job.py",
		"submit,-every,1h,rm,-f,/tmp/*.old":     "/tmp/*.old won't be expanded, because the command doesn't run in a shell\nscagent: hint: run it in a shell with: -shell",
		"submit,-every,1h,df | mail":            "the whole command was treated as a program name",
		"map,-every,1h,./backup,:::,1":          "upload it with -in backup",
		"map,-at,+1h,gzip,{},:::,job.py,report": "upload each task's file with -in {}",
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
			if !strings.Contains(l, " stores this ") && !strings.Contains(l, "to stop the schedule") && !strings.Contains(l, "to store jobs on other hosts") {
				hints += l
			}
		}
		if status != 0 || !strings.Contains(hints, want) || want == "" && hints != "" {
			t.Errorf("scagent %s = %d, %q; want 0, %q", line, status, hints, want)
		}
	}
}
