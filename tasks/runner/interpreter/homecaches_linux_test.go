package interpreter_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

func TestCallsInProjectKeepCachesAndNameResultsInHome(t *testing.T) {
	for kind := range files {
		for _, setup := range []string{"", "mkdir -p ~/.cache/of-setup"} {
			var homes string
			r := newRig(t, kind, func(cfg *environment.Config) {
				homes = filepath.Join(filepath.Dir(cfg.Root), "homes")
				cfg.Work.HomeCaches = workdir.NewHomeCaches(homes, homes+"-dirs", nil, nil)
			})

			wantStray := func(run byte, line, want string) {
				t.Helper()
				a := r.attempt("shell", argument(line))
				a.Run[0] = run
				a.Task.Project = &tasks.Project{Path: "/missing/p"}
				if setup != "" {
					a.Task.Setup = &tasks.Setup{Line: setup}
				}

				out := r.Run(t.Context(), a)
				if out.Code != tasks.OK || string(out.Value) != "0" || out.Cause.OrZero().StrayFile != want {
					t.Errorf("%s, setup %q: %q ends with %+v and %+v, want the stray file %q", kind, setup, line, out, out.Cause, want)
				}
			}

			wantStray(1, "mkdir ~/.cache/tool && touch ~/.cache/tool/x ~/out.csv", "~/out.csv")
			wantStray(1, "test -e ~/.cache/tool/x && ! test -e ~/out.csv", "")
			wantStray(2, "test -e ~/.cache/tool/x", "")

			if entries, _ := os.ReadDir(homes); len(entries) != 2 {
				t.Errorf("the worker has the caches %v, want the project's and the shared ones for both runs", entries)
			}
		}
	}
}
