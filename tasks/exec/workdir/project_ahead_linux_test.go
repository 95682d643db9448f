package workdir

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func contentsOfPart(number int) string { return strings.Repeat(fmt.Sprint(number), 100_000) }

// slowAttempt returns an attempt whose project has the files 0 to 2. File N arrives after N minutes.
// It sets cfg.Follow.
func slowAttempt(t *testing.T, cfg *Config) *execution.Attempt {
	dir := t.TempDir()
	w := filetree.NewManifestWriter()
	arrival := map[string]time.Time{}

	for i := range 3 {
		data := []byte(contentsOfPart(i))
		sum := sha256.Sum256(data)
		hash := hex.EncodeToString(sum[:])
		arrival[hash] = time.Now().Add(time.Duration(i)*time.Minute + time.Second)

		w.AddMember(filetree.Member{Hash: hash, Size: int64(len(data))})
		err := w.AddFile(&filetree.Entry{Name: fmt.Sprint(i), Mode: 0o644, ModTime: time.Unix(1, 0)}, filetree.Layout{Size: int64(len(data))}, sum)
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, hash), data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	encoded := w.Encode()
	m, err := filetree.ParseManifest(encoded)
	if err != nil {
		t.Fatal(err)
	}

	cfg.Follow = func(context.Context, string) (io.ReadCloser, error) {
		return filetree.NewStream(m.Size, func() (*filetree.Manifest, error) { return m, nil }, func(member filetree.Member) (*os.File, error) {
			time.Sleep(time.Until(arrival[member.Hash]))
			return os.Open(filepath.Join(dir, member.Hash))
		}), nil
	}

	part := tasks.Input{Name: project.PartName(0), Content: tasks.Content{Blob: filetree.TreeNameOf(encoded), Size: m.Size}}
	a := &execution.Attempt{Task: &tasks.Task{Added: tasks.Added{Project: &tasks.Project{}}, Inputs: []tasks.Input{part}}}
	a.Open = func(ctx context.Context, c *tasks.Content) (io.ReadCloser, error) {
		time.Sleep(time.Until(arrival[m.Members[2].Hash]))
		return cfg.Follow(ctx, c.Blob)
	}
	return a
}

func TestFirstAttemptUnpacksFilesWhileOthersArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		top := t.TempDir()
		cfg := &Config{Root: top + "/work"}
		cfg.Projects = NewProjects(cfg.Root, nil, nil)
		cfg.Layouts = NewLayouts(cfg.Root, nil, budget.New(budget.Config{Dir: top, Bytes: 1 << 30}))
		defer cfg.Layouts.Close()

		idleFiles := filepath.Join(cfg.Root, "laid-out", "*", ProjectName, "*")
		time.AfterFunc(90*time.Second, func() {
			if early, _ := filepath.Glob(filepath.Join(cfg.Root, "*", upperName, ProjectName, "[01]")); len(early) != 2 {
				t.Errorf("while the last file arrives, the others are %q; want two", early)
			}
		})

		a := slowAttempt(t, cfg)
		release, err := cfg.holdProject(t.Context(), a, true)
		if err != nil {
			t.Fatal(err)
		}
		defer release()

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
	})
}
