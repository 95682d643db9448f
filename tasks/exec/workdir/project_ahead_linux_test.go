package workdir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func contentsOfPart(number int) string { return strings.Repeat(fmt.Sprint(number), 100_000) }

// slowAttempt returns an attempt whose part N has the file N, and arrives after N minutes.
func slowAttempt(t *testing.T, parts int) *tasks.Attempt {
	a := &tasks.Attempt{Task: &tasks.Task{Added: tasks.Added{Project: &tasks.Project{}}}}
	packed := map[string][]byte{}
	arrival := map[string]time.Time{}

	for i := range parts {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(contentsOfPart(i)), 0o644); err != nil {
			t.Fatal(err)
		}

		var part bytes.Buffer
		w := filetree.NewWriter(&part)
		if err := errors.Join(filetree.NewPacker(w).Add(file, fmt.Sprint(i)), w.Close()); err != nil {
			t.Fatal(err)
		}

		hash := fmt.Sprintf("%064d", i)
		packed[hash] = part.Bytes()
		arrival[hash] = time.Now().Add(time.Duration(i)*time.Minute + time.Second)
		a.Task.Inputs = append(a.Task.Inputs, tasks.Input{Name: project.PartName(i), Content: tasks.Content{Blob: hash, Size: int64(part.Len())}})
	}

	a.Open = func(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
		time.Sleep(time.Until(arrival[c.Blob]))
		return io.NopCloser(bytes.NewReader(packed[c.Blob])), nil
	}
	return a
}

func TestFirstAttemptUnpacksPartsWhileOthersArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		top := t.TempDir()
		cfg := &Config{Root: top + "/work"}
		cfg.Projects = NewProjects(cfg.Root, nil, nil)
		cfg.Layouts = NewLayouts(cfg.Root, nil, budget.New(budget.Config{Dir: top, Bytes: 1 << 30}))
		defer cfg.Layouts.Close()

		a := slowAttempt(t, 3)
		release, err := cfg.holdProject(t.Context(), a, true)
		if err != nil {
			t.Fatal(err)
		}
		defer release()

		idleFiles := filepath.Join(cfg.Root, "laid-out", "*", ProjectName, "*")
		if early, _ := filepath.Glob(idleFiles); len(early) != 2 {
			t.Errorf("at the end of the download, the files are %q; want those of two parts", early)
		}

		out := RunIn(t.Context(), cfg, a, View{Sub: ProjectName}, func(d *Dir, _ *process.Spec) tasks.Outcome {
			if unused, _ := filepath.Glob(idleFiles); len(unused) > 0 {
				t.Errorf("the attempt does not use %q", unused)
			}
			for i := range 3 {
				if got, err := os.ReadFile(filepath.Join(d.path, fmt.Sprint(i))); string(got) != contentsOfPart(i) {
					t.Errorf("file %d has %.10q, %v; want the sent contents", i, got, err)
				}
			}
			return tasks.Outcome{}
		})
		if out.Code != tasks.OK {
			t.Errorf("RunIn = %v: %s", out.Code, out.Text)
		}

		// Laying out ahead again would remove files from the complete directory.
		again, err := cfg.holdProject(t.Context(), slowAttempt(t, 3), true)
		if err != nil {
			t.Fatal(err)
		}
		defer again()

		if files, _ := filepath.Glob(idleFiles); len(files) != 3 {
			t.Errorf("after a later download, the files are %q; want all three", files)
		}
	})
}

func TestPartsOfNewProjectArriveInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := &Config{Root: t.TempDir()}
		cfg.Projects = NewProjects(cfg.Root, nil, nil)

		for _, want := range []int{firstOpenings, maxOpenings} {
			a := slowAttempt(t, 12)
			var mu sync.Mutex
			open, most := 0, 0
			count := func(n int) {
				mu.Lock()
				defer mu.Unlock()
				open += n
				most = max(most, open)
			}

			download := a.Open
			a.Open = func(ctx context.Context, c *tasks.Content) (io.ReadCloser, error) {
				count(1)
				defer count(-1)
				return download(ctx, c)
			}

			release, err := cfg.holdProject(t.Context(), a, false)
			if err != nil {
				t.Fatal(err)
			}
			release()

			if most != want {
				t.Errorf("%d parts were fetched at once, want %d", most, want)
			}
		}
	})
}
