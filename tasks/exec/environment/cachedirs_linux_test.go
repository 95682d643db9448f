package environment_test

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

// build runs a line with the cache directory "build", and returns what it prints.
func (w *projectWorker) build(line string, changes ...func(*tasks.Task)) string {
	w.t.Helper()

	a := w.attempt(line)
	a.Task.Project.CacheDirs = []string{"build"}
	for _, change := range changes {
		change(a.Task)
	}

	printed, _ := w.run(a, func() {})
	return printed
}

func TestCacheDirKeepsItsPathWhenSetupChanges(t *testing.T) {
	for name, kind := range map[string]workerKind{"mounts": {mounts: true}, "plain": {}, "other user": {otherUser: true}} {
		t.Run(name, func(t *testing.T) {
			w := newProjectWorker(t, kind)
			want := w.build("pwd -P | tee build/path")

			// Like a virtualenv, the setup's files work only through the path at which they were made.
			for _, version := range []string{"1", "2", "2", "1"} {
				w.kind.setup = `echo ` + version + ` >version; echo "cat $PWD/version" >tool`
				if got := w.build("pwd -P; cat build/path; sh tool"); got != want+" "+want+" "+version {
					t.Errorf("with setup %s, the task prints %q; want %s twice, and the version", version, got, want)
				}
			}

			w.want("sh tool", "1")
		})
	}
}
