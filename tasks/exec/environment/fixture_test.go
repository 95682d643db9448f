package environment_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// rig is a cache whose setups are no processes. Each takes ten seconds and makes the file "made". The line
// "fail" fails then, and "hang" never ends.
type rig struct {
	*environment.Cache
	t      *testing.T
	cfg    environment.Config
	setups atomic.Int32
	tasks  atomic.Uint32
}

func newRig(t *testing.T, edit ...func(*environment.Config)) *rig {
	r := &rig{t: t}
	r.cfg = environment.Config{
		Root:       filepath.Join(t.TempDir(), "env"),
		Work:       workdir.Config{Root: t.TempDir()},
		Temporary:  true,
		RunProgram: r.setUp,
	}
	for _, e := range edit {
		e(&r.cfg)
	}

	r.Cache = environment.New(r.cfg)
	t.Cleanup(func() { r.Close() })
	return r
}

func (r *rig) restart() {
	r.Close()
	r.Cache = environment.New(r.cfg)
	r.Clear()
}

func (r *rig) setUp(ctx context.Context, _ *execution.Attempt, s *process.Spec) tasks.Outcome {
	r.setups.Add(1)
	os.WriteFile(filepath.Join(s.Dir, "made"), []byte(s.Dir), 0o644)
	fmt.Fprint(s.Stdout, "first\nlast\n")

	line := s.Argv[len(s.Argv)-1]
	took := 10 * time.Second
	if line == "hang" {
		took = 1000 * time.Hour
	}

	select {
	case <-ctx.Done():
		return process.Failure(ctx, ctx.Err())
	case <-time.After(took):
	}

	if line == "fail" {
		return tasks.Outcome{Code: tasks.Exit, Exit: 3}
	}
	return tasks.Outcome{}
}

func (r *rig) attempt(line string) *execution.Attempt {
	return &execution.Attempt{
		Task:   &tasks.Task{Kind: tasks.Command, Setup: &tasks.Setup{Line: line}},
		N:      r.tasks.Add(1),
		Stderr: new(bytes.Buffer),
		Keep: func(path string) (tasks.Content, error) {
			b, err := os.ReadFile(path)
			return tasks.Content{Inline: b}, err
		},
	}
}

// start runs a task that takes some time. It fails the test unless the task is at the path of its setup.
func (r *rig) start(ctx context.Context, a *execution.Attempt, takes time.Duration) <-chan tasks.Outcome {
	done := make(chan tasks.Outcome, 1)
	go func() {
		done <- r.Run(ctx, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
			time.Sleep(takes)
			if made, _ := os.ReadFile(filepath.Join(s.Dir, "made")); string(made) != s.Dir {
				r.t.Errorf("the task runs in %s, and its setup ran in %q", s.Dir, made)
			}
			os.Remove(filepath.Join(s.Dir, "made"))
			return tasks.Outcome{}
		})
	}()
	return done
}

func (r *rig) mustRun(a *execution.Attempt, wantSetups int32) {
	r.t.Helper()
	if out := <-r.start(r.t.Context(), a, 0); out.Code != tasks.OK {
		r.t.Fatalf("Run = %v: %s, want OK", out.Code, out.Text)
	}
	r.wantSetups(wantSetups)
}

func (r *rig) wantSetups(want int32) {
	r.t.Helper()
	if got := r.setups.Load(); got != want {
		r.t.Errorf("%d setups ran, want %d", got, want)
	}
}

func (r *rig) wantDirs(want int) {
	r.t.Helper()
	if got, _ := os.ReadDir(r.cfg.Root); len(got) != want {
		r.t.Errorf("the cache has %v, want %d directories", got, want)
	}
}

func input(name, text string) tasks.Input {
	return tasks.Input{Name: name, Content: tasks.Content{Inline: []byte(text)}}
}

// treeOf returns a tree with one file.
func treeOf(t *testing.T, text string, modified time.Time) []byte {
	path := filepath.Join(t.TempDir(), "file")
	os.WriteFile(path, []byte(text), 0o644)
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	var b bytes.Buffer
	w := filetree.NewWriter(&b)
	if _, err := w.File(&filetree.Entry{Name: "lock", Mode: 0o644, Size: int64(len(text)), ModTime: modified}, f); err != nil {
		t.Fatal(err)
	}
	w.Close()
	return b.Bytes()
}

// describe returns the files and links in the packed outputs of a task.
func describe(t *testing.T, out tasks.Outcome) string {
	t.Helper()
	if out.Code != tasks.OK || len(out.Outputs) != 1 {
		t.Fatalf("Run = %v: %s, with %d outputs; want OK and a tree", out.Code, out.Text, len(out.Outputs))
	}

	var files []string
	for r := filetree.NewReader(bytes.NewReader(out.Outputs[0].Inline)); ; {
		e, _, err := r.Next()
		if err != nil {
			return strings.Join(files, " ")
		}
		if e.Mode.IsDir() {
			continue
		}

		text, _ := io.ReadAll(r)
		file := e.Name + "=" + strings.TrimSpace(string(text)) + e.Target
		if e.Change == filetree.Unchanged {
			file += "(unchanged)"
		}
		files = append(files, file)
	}
}
