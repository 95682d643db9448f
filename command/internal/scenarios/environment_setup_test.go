//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/apitest"
)

// newSetupLab returns an agent whose workers print the setup and the files of each task, and then run cmdtest.Script.
// A setup whose line begins with "read" fails.
func newSetupLab(t *testing.T) *cmdtest.ResultLab {
	l := &cmdtest.ResultLab{T: t}
	l.Backend = apitest.NewDurable(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		s := a.Task.Setup
		if s == nil {
			return cmdtest.Script(ctx, a)
		}
		if file, fails := strings.CutPrefix(s.Line, "read "); fails {
			a.Preparing("sets up")
			io.WriteString(a.Stderr, "output of the setup\n")
			return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: "setup failed with exit 1: " + file + ": No such file"}
		}

		fmt.Fprint(a.Stdout, s.Line)
		if s.Apart {
			fmt.Fprint(a.Stdout, " sees ", describeFiles(l, s.Inputs, s.Tree))
		}
		if s.WithoutCommit {
			fmt.Fprint(a.Stdout, " and no commit")
		}
		if len(s.TaskEnv) > 0 {
			fmt.Fprint(a.Stdout, " without ", s.TaskEnv)
		}
		fmt.Fprintln(a.Stdout, "; task", describeFiles(l, a.Task.Inputs, a.Task.Tree))
		return cmdtest.Script(ctx, a)
	})

	l.Addr = cmdtest.Serve(t, server.NewHandler(l, server.Options{}))
	cmdtest.EnterDir(t, "lock", "a", "src/m", "src/m.o")
	return l
}

// describeFiles returns the sorted names of regular files. The content follows where it is not the name.
func describeFiles(l *cmdtest.ResultLab, inputs []tasks.Input, packed *tasks.Content) (files []string) {
	read := func(c *tasks.Content) []byte {
		f, _, err := l.OpenBlob(c.Blob)
		if err != nil {
			return c.Inline
		}
		defer f.Close()
		b, _ := io.ReadAll(f)
		return b
	}
	add := func(name string, content []byte) {
		files = append(files, strings.TrimSuffix(name+"="+string(content), "="+name))
	}

	for _, in := range inputs {
		add(in.Name, read(&in.Content))
	}
	if packed != nil {
		r := filetree.NewReader(bytes.NewReader(read(packed)))
		for e, _, err := r.Next(); err == nil; e, _, err = r.Next() {
			if e.Mode.IsRegular() {
				content, _ := io.ReadAll(r.File(&e))
				add(e.Name, content)
			}
		}
	}

	slices.Sort(files)
	return files
}

func TestSetupSeesItsFiles(t *testing.T) {
	l := newSetupLab(t)
	cmdtest.WriteText(t, "task.json", `{"kind":"command","argv":["run"],"setup":"make","inputs":[{"name":"x"}],"setup_inputs":["x"]}`)
	commit := strings.Repeat("1", 40) // map looks up other refs

	for line, want := range map[string]string{
		"submit -setup make -in lock run":                                       "make; task [lock]",
		"submit -setup make -setup-in lock -in a run":                           "make sees [lock]; task [a]",
		"submit -setup make -setup-in lo* run":                                  "make sees [lock]; task []",
		"submit -setup make -setup-in src -exclude *.o run":                     "make sees [src/m]; task []",
		"submit -setup make -setup-in lock:l -git u/r run":                      "make sees [l=lock] and no commit; task []",
		"map -setup make -setup-in lock -git u/r -ref " + commit + " run ::: a": "make sees [lock] and no commit; task []",
		"map -setup make -in {} -git u/r -ref " + commit + " run ::: a":         "make sees []; task [a]",
		"submit -task task.json":                                                "make sees [x=]; task [x=]",
		"submit -task task.json -setup other -setup-in lock":                    "other sees [lock x=]; task [x=]",
		"map -setup {} -in lock run ::: 1":                                      "{}; task [lock]",
		"map -setup make -in lock -in src -in {} run ::: a":                     "make sees [lock src/m src/m.o]; task [a]",
		"map -setup make -in lock -in {} run ::: src":                           "make sees [lock]; task [src/m src/m.o]",
		"map -setup make -in {} run ::: a":                                      "make sees []; task [a]",
		"map -setup make -setup-in lock -in src/m:src/m -in {} run ::: a":       "make sees [lock]; task [a src/m]",
		"map -setup make -env A=1 -env N={} -env S={#} run ::: 1":               "make without [N S]; task []",
	} {
		if got, _ := l.RunLine(line, 0); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

func TestMapWithSetupSendsSharedFilesAsBlobs(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		s := a.Task.Setup
		fmt.Fprint(a.Stdout, s.Inputs[0].Blob != "", s.Tree.Blob != "", a.Task.Inputs[0].Blob != "")
		return tasks.Outcome{}
	})
	cmdtest.EnterDir(t, "lock", "a", "src/m")

	l := &cmdtest.ResultLab{T: t, Addr: addr}
	if got, _ := l.RunLine("map -setup make -in lock -in src -in {} run ::: a", 0); got != "true true false" {
		t.Errorf("the shared file, the shared tree and the own file are blobs: %s; want true true false", got)
	}
}

func TestSetupAsksForFilesOfEarlierJobs(t *testing.T) {
	l := newSetupLab(t)
	id, _ := l.RunLine("submit -detach run", 0)

	h := server.NewHandler(l, server.Options{})
	bodies := make(chan []byte, 1)
	l.Addr = cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			h.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		if isSubmission := bytes.Contains(body, []byte("make")); isSubmission { // map first probes the release
			bodies <- body
		}
		http.Error(w, "recorded", http.StatusBadRequest)
	}))

	for line, want := range map[string]string{
		"submit -setup make -setup-in ID:d run":       `"pattern":"d","for_setup":true}`,
		"submit -setup make -setup-in a -in ID:d run": `"pattern":"d"}`,
		"map -setup make -in ID:d -in {} run ::: a":   `"pattern":"d","for_setup":true}`,
		"map -setup make -in ID:{} run ::: d":         `"pattern":"d"}`,
	} {
		line = strings.ReplaceAll(strings.Replace(line, " -setup", " -detach -after ID -setup", 1), "ID", id)
		_, said := l.RunLine(line, cmdutil.ExitOwn)
		if len(bodies) == 0 {
			t.Fatalf("%s submits nothing: %s", line, said)
		}
		if body := string(<-bodies); !strings.Contains(body, want) || !strings.Contains(body, `"setup_inputs":[`) {
			t.Errorf("%s sends %s, want %s and setup_inputs", line, body, want)
		}
	}
}

func TestSetupFlagErrors(t *testing.T) {
	l := newSetupLab(t)
	for line, want := range map[string]string{
		"submit -setup-in lock run":                 "-setup-in needs -setup",
		"map -setup-in lock run ::: 1":              "-setup-in needs -setup",
		"submit -setup= run":                        "-setup is empty",
		"submit -setup make -dir /tmp run":          "-setup can't be used with -dir",
		"map -setup make -dir /{} run ::: 1":        "-setup can't be used with -dir",
		"submit -setup make -js f":                  "-setup can't be used with -js",
		"map -setup make -func f ::: 1":             "-setup can't be used with -func",
		"map -setup make -setup-in {} run ::: a":    "placeholders aren't allowed",
		"submit -setup make -setup-in nothing* run": "-setup-in: no local file matches nothing*",
	} {
		if _, said := l.RunLine(line, cmdutil.ExitOwn); !strings.Contains(said, want) {
			t.Errorf("%s says %q, want %q", line, said, want)
		}
	}
}

func TestRetryChangesSetup(t *testing.T) {
	for _, c := range []struct{ first, changes, want, said string }{
		{"submit -setup make -setup-in lock -in a fail", "", "make sees [lock]; task [a]", "lock has changed, but"},
		{"submit -setup make -setup-in lock -in a fail", "-setup other -in lock", "other sees [lock=new]; task [a]", ""},
		{"submit -setup make -setup-in lock -in a fail", "-setup-in lock -setup-in src/n:n", "make sees [lock=new n=new]; task [a]", ""},
		{"submit -setup make -in lock -in a fail", "-in lock", "make; task [a lock=new]", ""},
		{"submit -setup make -in lock -in a fail", "-setup-in lock", "make sees [lock=new]; task [a]", ""},
		{"submit -setup make -setup-in lock -in . fail", "-in .", "make sees [lock=new]; task [a src/m src/n=new]", ""},
		{"submit -setup make -git u/r fail", "-setup-in lock", "make sees [lock=new] and no commit; task []", ""},
		{"submit -in a fail", "-setup make", "make; task [a]", ""},
		{"map -setup make -in src -in {} fail ::: a", "-in src", "make sees [src/m src/n=new]; task [a]", ""},
		{"map -setup make -in lock -in {} fail ::: lock", "-in {}", "make sees [lock]; task [lock=new]", ""},
	} {
		t.Run(c.first+" "+c.changes, func(t *testing.T) {
			l := newSetupLab(t)
			id, _ := l.RunLine(strings.Replace(c.first, " ", " -detach ", 1), 0)
			command.Run(&cmdtest.NewConsole("").Env, l.Args("wait "+id))

			cmdtest.WriteText(t, "lock", "new")
			cmdtest.WriteText(t, "src/n", "new")
			os.Remove("src/m.o")

			got, said := l.RunLine("retry -wait "+c.changes+" "+id+" -- run", 0)
			if got != c.want || !strings.Contains(said, c.said) {
				t.Errorf("retry prints %q and says %q; want %q and %q", got, said, c.want, c.said)
			}
		})
	}
}

func TestRetryRejectsSetupFilesWithoutSetup(t *testing.T) {
	l := newSetupLab(t)
	id, _ := l.RunLine("submit -detach fail", 0)
	l.RunLine("wait "+id, 3)

	_, said := l.RunLine("retry -setup-in lock "+id, cmdutil.ExitFailed)
	cmdtest.WantMessage(t, said, "the job has no setup")
}

func TestFailedSetupExitStatus(t *testing.T) {
	l := newSetupLab(t)
	run := func(line string) (status int, out, said string) {
		c := cmdtest.NewConsole("")
		status = command.Run(&c.Env, slices.Insert(l.Args(line), 3, "-setup", "read lock"))
		return status, strings.TrimSpace(c.Out.String()), c.Err.String()
	}

	failure := regexp.MustCompile(`setup failed (on w1, w2 )?with exit 1`) // both workers may have tried it

	for line, want := range map[string]int{"submit run": 125, "submit -all run": 2, "map run ::: 1 2 3 4 5 6 7": 125} {
		status, _, said := run(line)
		if status != want || !failure.MatchString(said) {
			t.Errorf("%s = %d, and says %q; want %d and the failure", line, status, said, want)
		}
		if strings.Count(said, "lock is a local file, and wasn't uploaded for the setup\nscagent: hint: upload it with -in lock\n") != 1 {
			t.Errorf("%s says %q, want one hint about the file", line, said)
		}

		_, id, _ := run(strings.Replace(line, " ", " -detach ", 1))
		l.RunLine("wait "+id, want)
	}
}

func TestFileThatSetupMakesGetsNoEarlyHint(t *testing.T) {
	l := newSetupLab(t)
	if _, said := l.RunLine("submit -at +1h -setup make src/m", 0); strings.Contains(said, "is a local file") {
		t.Errorf("submit says %q, want no hint", said)
	}
}
