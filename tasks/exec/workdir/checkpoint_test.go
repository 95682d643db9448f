package workdir_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/checkpointtest"
)

// savingProgram is the program of an attempt whose checkpoint is copied each minute.
type savingProgram struct {
	t     *testing.T
	dir   string
	saver *checkpointtest.Saver
}

// runSaving runs a program that succeeds, in a bubble.
func runSaving(t *testing.T, saver *checkpointtest.Saver, task tasks.Task, path string, do func(*savingProgram)) {
	synctest.Test(t, func(t *testing.T) {
		task.Checkpoint = &tasks.Checkpoint{Paths: []string{path}, Every: time.Minute}
		a := &execution.Attempt{Task: &task}
		saver.Attach(a)

		out := workdir.Run(t.Context(), &workdir.Config{Root: t.TempDir()}, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
			time.Sleep(time.Second) // the program never wakes at the moment of a copy
			do(&savingProgram{t, s.Dir, saver})
			return tasks.Outcome{}
		})
		if out.Code != tasks.OK {
			t.Errorf("Run = %v: %s", out.Code, out.Text)
		}
	})
}

func (p *savingProgram) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Error(err)
	}
}

func (p *savingProgram) write(name, content string) {
	p.t.Helper()
	path := filepath.Join(p.dir, name)
	p.must(os.MkdirAll(filepath.Dir(path), 0o755))
	p.must(os.WriteFile(path, []byte(content), 0o644))
}

// wantSaved waits for the next copy, and checks the files of the checkpoint.
func (p *savingProgram) wantSaved(want string) {
	p.t.Helper()
	time.Sleep(time.Minute)
	if got := p.saver.Files(); got != want {
		p.t.Errorf("the checkpoint has %q, want %q", got, want)
	}
}

// large returns a content that is still being read when its first bytes arrive.
func large(beginning string) string { return beginning + strings.Repeat(" ", 1<<20) }

func TestCopyThatChangesWhileItIsReadIsDropped(t *testing.T) {
	for name, c := range map[string]struct{ path, changed, padding, advice string }{
		"file":                      {"state/a", "state/a", large(""), "write to a temporary file"},
		"file that was read before": {"state", "state/0", "", "save less often"},
	} {
		t.Run(name, func(t *testing.T) {
			runSaving(t, &checkpointtest.Saver{}, tasks.Task{}, c.path, func(p *savingProgram) {
				p.write("state/a", "good")
				p.wantSaved("state/a=good")

				writes := ""
				p.saver.SetOnRead(func() {
					writes += "x"
					p.write(c.changed, "torn"+writes+c.padding)
				})
				p.write("state/0", "first")
				p.write("state/a", large("torn"))
				p.wantSaved("state/a=good")
				p.wantSaved("state/a=good")
				p.wantSaved("state/a=good")

				if problems := p.saver.Problems(); len(problems) != 1 || !strings.Contains(problems[0], c.advice) {
					t.Errorf("the problems are %q, want one with the advice %q", problems, c.advice)
				}
			})
		})
	}
}

func TestFileThatIsRenamedOverWhileItIsReadIsSaved(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows replaces no open file")
	}

	saver := &checkpointtest.Saver{}
	runSaving(t, saver, tasks.Task{}, "state", func(p *savingProgram) {
		saver.SetOnRead(func() {
			p.write("next", large("second"))
			p.must(os.Rename(filepath.Join(p.dir, "next"), filepath.Join(p.dir, "state")))
		})
		p.write("state", large("first"))
		p.wantSaved("state=first")
	})
}

func TestFileThatIsOpenForWritingIsSavedAfterItsClose(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells whether a file has a writer")
	}

	runSaving(t, &checkpointtest.Saver{}, tasks.Task{}, "state", func(p *savingProgram) {
		p.write("state", "good")
		p.wantSaved("state=good")

		f, err := os.Create(filepath.Join(p.dir, "state"))
		p.must(err)
		f.WriteString("half")
		p.wantSaved("state=good")

		f.WriteString("+rest")
		f.Close()
		p.wantSaved("state=half+rest")
	})
}

func TestEmptyDirectoryReplacesNoCheckpoint(t *testing.T) {
	runSaving(t, &checkpointtest.Saver{}, tasks.Task{}, "state", func(p *savingProgram) {
		p.write("state/a", "good")
		p.wantSaved("state/a=good")

		p.must(os.Remove(filepath.Join(p.dir, "state/a")))
		p.wantSaved("state/a=good")
	})
}

func TestRestoredDirectoryReplacesInputs(t *testing.T) {
	saver := &checkpointtest.Saver{}
	task := tasks.Task{Inputs: []tasks.Input{{Name: "state/first"}, {Name: "other"}}}

	runSaving(t, saver, task, "./state/", func(p *savingProgram) {
		p.must(os.Remove(filepath.Join(p.dir, "state/first")))
		p.write("state/deep/second", "2")
		p.wantSaved("state/deep/second=2")
	})

	runSaving(t, saver, task, "./state/", func(p *savingProgram) {
		for name, want := range map[string]bool{"state/first": false, "state/deep/second": true, "other": true} {
			if _, err := os.Stat(filepath.Join(p.dir, name)); (err == nil) != want {
				t.Errorf("%s exists: %v, want %v", name, err == nil, want)
			}
		}
	})
}

func TestLinkWithoutUsableTargetReplacesNoCheckpoint(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("symbolic links need a privilege on Windows")
	}

	for _, target := range []string{"gone", "state", ".", "..", t.TempDir()} {
		runSaving(t, &checkpointtest.Saver{}, tasks.Task{}, "state", func(p *savingProgram) {
			p.write("state", "good")
			p.wantSaved("state=good")

			p.must(os.Remove(filepath.Join(p.dir, "state")))
			p.must(os.Symlink(target, filepath.Join(p.dir, "state")))
			p.wantSaved("state=good")

			if problems := p.saver.Problems(); len(problems) != 1 {
				t.Errorf("a link to %s has the problems %q, want one", target, problems)
			}
		})
	}
}

// doubtingSaver belongs to a worker that may run a program again after its success.
type doubtingSaver struct {
	execution.CheckpointSaver
	doubts bool
}

func (s doubtingSaver) DoubtsSuccess(time.Time) bool { return s.doubts }

func TestOnlyDoubtedSuccessGetsLastCopy(t *testing.T) {
	for doubts, want := range map[bool]string{true: "state=half", false: ""} {
		a := &execution.Attempt{Task: &tasks.Task{Checkpoint: &tasks.Checkpoint{Paths: []string{"state"}}}}
		saver := &checkpointtest.Saver{}
		saver.Attach(a)
		a.Checkpoints = doubtingSaver{a.Checkpoints, doubts}

		workdir.Run(t.Context(), &workdir.Config{Root: t.TempDir()}, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
			p := &savingProgram{t, s.Dir, saver}
			p.write("state", "half")
			return tasks.Outcome{}
		})

		if got := saver.Files(); got != want {
			t.Errorf("with doubts = %t, the checkpoint has %q, want %q", doubts, got, want)
		}
	}
}

func TestAppendedAndAddedFilesPreventNoCopy(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells how a file was opened")
	}

	runSaving(t, &checkpointtest.Saver{}, tasks.Task{}, "run", func(p *savingProgram) {
		p.write("run/state", large("good"))
		log, err := os.OpenFile(filepath.Join(p.dir, "run/train.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
		p.must(err)
		defer log.Close()

		log.WriteString("1")
		p.saver.SetOnRead(func() {
			log.WriteString("2")
			p.write("run/added-"+time.Now().Format("0405"), "")
		})
		p.wantSaved("run/state=good run/train.log=1")
	})
}
