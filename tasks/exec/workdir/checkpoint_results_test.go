package workdir_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/checkpointtest"
	"github.com/scagent/scagent/test/harness/suite"
)

// relay is the worker and the master for the attempts of one task.
type relay struct {
	checkpointtest.Saver
	workdir.ResultSaver // for output, which these programs do not have

	t         *testing.T
	task      tasks.Task
	work      string
	blobs     map[string][]byte
	from      []tasks.CheckpointCopy
	sentBytes int
	maxBytes  int64  // of a blob; 0: no limit
	cancel    func() // of the running attempt
}

func inRelay(t *testing.T, test func(*relay)) {
	synctest.Test(t, func(t *testing.T) {
		test(&relay{t: t, task: tasks.Task{Outputs: []string{"out"}}, work: "first", blobs: map[string][]byte{}})
	})
}

func (r *relay) PrintedAt() time.Time                       { return time.Time{} }
func (r *relay) AwaitOutput(context.Context, time.Duration) {}
func (r *relay) HasBlob(c tasks.Content) bool               { return r.blobs[c.Blob] != nil }

func (r *relay) KeepBlob(_ context.Context, from io.Reader, size int64, _ bool) (tasks.Content, error) {
	if r.maxBytes > 0 && size > r.maxBytes {
		return tasks.Content{}, io.ErrShortWrite
	}

	b, err := io.ReadAll(from)
	name := fmt.Sprintf("%x", sha256.Sum256(b))
	r.blobs[name] = b
	r.sentBytes += len(b)
	return tasks.Content{Blob: name, Size: int64(len(b))}, err
}

func (r *relay) SaveWithResults(ctx context.Context, from io.Reader, size int64, _ time.Duration, last bool, results func() (*tasks.CheckpointResults, error)) (err error) {
	var saved tasks.CheckpointCopy
	if saved.Content, err = r.KeepBlob(ctx, from, size, last); err != nil {
		return err
	}

	if saved.Results, err = results(); err == nil {
		r.from = []tasks.CheckpointCopy{saved}
	}
	return err
}

func (r *relay) attempt(end tasks.Outcome, do func(*savingProgram)) tasks.Outcome {
	task := r.task
	task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}, Every: time.Minute, From: r.from, Work: r.work}

	a := &execution.Attempt{Task: &task, Checkpoints: r}
	a.Open = func(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(slices.Concat(c.Inline, r.blobs[c.Blob]))), nil
	}
	a.Keep = func(path string) (tasks.Content, error) {
		b, err := os.ReadFile(path)
		return tasks.Content{Inline: b}, err
	}

	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	r.cancel = cancel

	root := r.t.TempDir()
	reported := len(r.Problems())
	out := workdir.Run(ctx, &workdir.Config{Root: root}, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
		time.Sleep(time.Second)
		do(&savingProgram{t: r.t, dir: s.Dir})
		return end
	})

	if left, _ := os.ReadDir(root); len(left) > 0 || (len(r.Problems()) > reported) != (r.maxBytes > 0) {
		r.t.Errorf("the attempt has left %v, and reported %q", left, r.Problems())
	}
	return out
}

// crash runs an attempt that is killed after its last save.
func (r *relay) crash(do func(*savingProgram)) {
	r.attempt(tasks.Outcome{Code: tasks.Signalled, Signal: "SIGKILL"}, do)
}

// finish runs the last attempt, and checks its files and its notice.
func (r *relay) finish(want map[string]string, wantNotice string, do func(*savingProgram)) {
	r.t.Helper()
	out := r.attempt(tasks.Outcome{}, do)

	got := map[string]string{}
	for _, f := range out.Outputs {
		if fs.FileMode(f.Mode).IsRegular() {
			got[f.Name] = string(f.Inline)
		}
	}
	if out.Code != tasks.OK || !maps.Equal(got, want) {
		r.t.Errorf("the task ends with %v (%s) and %.20q, want %.20q", out.Code, out.Text, got, want)
	}

	if notice := out.Cause.OrZero().Omission; !strings.Contains(notice, wantNotice) || wantNotice == "" && notice != "" {
		r.t.Errorf("the notice is %q, want %q", notice, wantNotice)
	}
}

// save changes the state, and waits for its copy.
func (p *savingProgram) save() {
	p.write("next", time.Now().String())
	p.must(os.Rename(filepath.Join(p.dir, "next"), filepath.Join(p.dir, "state")))
	time.Sleep(time.Minute)
}

func TestEarlierFilesArriveButStayOutOfDirectory(t *testing.T) {
	inRelay(t, func(r *relay) {
		r.crash(func(p *savingProgram) {
			p.write("out/saved", "1")
			p.save()
			p.write("out/late", "1")
		})

		r.finish(map[string]string{"out/saved": "1"}, "", func(p *savingProgram) {
			if _, err := os.Stat(filepath.Join(p.dir, "out")); err == nil {
				p.t.Error("the second attempt sees the files of the first")
			}
		})
	})
}

func TestEarlierEditReplacesUnchangedInput(t *testing.T) {
	inRelay(t, func(r *relay) {
		for _, name := range []string{"out/edited", "out/same"} {
			r.task.Inputs = append(r.task.Inputs, tasks.Input{Name: name, Content: tasks.Content{Inline: []byte("input")}})
		}

		r.crash(func(p *savingProgram) {
			p.write("out/edited", "new")
			p.save()
		})
		r.finish(map[string]string{"out/edited": "new", "out/same": "input"}, "", func(*savingProgram) {})
	})
}

func TestOtherWorkKeepsEarlierFilesAndNamesThem(t *testing.T) {
	inRelay(t, func(r *relay) {
		r.crash(func(p *savingProgram) {
			p.write("out/1", "old")
			p.save()
		})

		r.work = "second"
		r.crash(func(p *savingProgram) {
			p.write("out/2", "new")
			p.save()
		})
		r.finish(map[string]string{"out/1": "old", "out/2": "new"}, `kept "out/1" from before`, func(*savingProgram) {})
	})
}

func TestOpenOutputIsNamedAndDelaysNoCopy(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells whether a file has a writer")
	}

	inRelay(t, func(r *relay) {
		r.crash(func(p *savingProgram) {
			p.write("out/1", "whole")
			f, err := os.Create(filepath.Join(p.dir, "out/2"))
			p.must(err)
			defer f.Close()

			p.save()
		})
		r.finish(map[string]string{"out/1": "whole"}, `still writing "out/2"`, func(*savingProgram) {})
	})
}

func TestFramesDoNotTravelWithEachCopy(t *testing.T) {
	const frames, frameBytes = 100, 10_000
	inRelay(t, func(r *relay) {
		r.crash(func(p *savingProgram) {
			for i := range frames {
				p.write(fmt.Sprint("out/", i), strings.Repeat("x", frameBytes))
				p.save()
			}
		})

		if layers := len(r.from[0].Results.Layers); r.sentBytes > 3*frames*frameBytes || layers > 32 {
			r.t.Errorf("%d bytes have travelled, and the copy has %d layers; want at most three times the frames, and 32", r.sentBytes, layers)
		}
	})
}

func TestLastAttemptThatHasMadeFileWins(t *testing.T) {
	for seed := range uint64(suite.Amount(2, 10)) {
		inRelay(t, func(r *relay) {
			random := rand.New(rand.NewPCG(seed, 0))
			want := map[string]string{}

			for range 4 {
				r.crash(func(p *savingProgram) {
					own := map[string]string{}
					for step := range 25 {
						name := fmt.Sprintf("out/%d/%d", random.IntN(3), random.IntN(6))
						own[name] = strings.Repeat("x", step+25*random.IntN(99))
						p.write(name, own[name])

						if random.IntN(5) == 0 {
							delete(own, name)
							p.must(os.Remove(filepath.Join(p.dir, name)))
						}
						p.save()
					}
					maps.Copy(want, own)
				})
			}
			r.finish(want, "add a file to -checkpoint", func(*savingProgram) {})
		})
	}
}

func TestFileThatIsNewerThanStateGetsNotice(t *testing.T) {
	inRelay(t, func(r *relay) {
		r.attempt(tasks.Outcome{Code: tasks.Exit, Exit: 1}, func(p *savingProgram) {
			for _, name := range []string{"out/1", "state", "out/2"} {
				p.write(name, "x")
				p.must(os.Chtimes(filepath.Join(p.dir, name), time.Now(), time.Now()))
				time.Sleep(time.Second)
			}
		})
		r.finish(map[string]string{"out/1": "x", "out/2": "x"}, `still writing "out/2",`, func(*savingProgram) {})
	})
}

// loseFirstFile runs an attempt whose state has room, but not its file "out/1".
func (r *relay) loseFirstFile() {
	r.maxBytes = 1000
	r.crash(func(p *savingProgram) {
		p.write("out/1", large(""))
		p.save()
	})
	r.maxBytes = 0
}

func TestTaskFailsWithItsFilesIfEarlierResultHadNoRoom(t *testing.T) {
	inRelay(t, func(r *relay) {
		r.loseFirstFile()
		r.crash(func(p *savingProgram) {
			p.write("out/2", "x")
			p.save()
		})

		out := r.attempt(tasks.Outcome{}, func(p *savingProgram) { p.write("out/3", "x") })
		if out.Code != tasks.Failed || !strings.Contains(out.Text, `lost "out/1" from earlier attempts`) || len(out.Outputs) != 2 {
			r.t.Errorf("the task ends with %v (%s) and %v, want a failure for out/1, and the two other files", out.Code, out.Text, out.Outputs)
		}
	})
}

func TestTaskSucceedsIfItMakesLostResultAgain(t *testing.T) {
	inRelay(t, func(r *relay) {
		r.loseFirstFile()
		r.finish(map[string]string{"out/1": "x"}, `several attempts wrote "out/1"`, func(p *savingProgram) { p.write("out/1", "x") })
	})
}

func TestOlderVersionDoesNotReplaceLostResult(t *testing.T) {
	inRelay(t, func(r *relay) {
		r.crash(func(p *savingProgram) {
			p.write("out/1", "draft")
			p.save()
		})
		r.loseFirstFile()

		if out := r.attempt(tasks.Outcome{}, func(*savingProgram) {}); !out.Cause.Is(tasks.CauseResultsLost) {
			r.t.Errorf("the task ends with %v (%s), want a failure for out/1", out.Code, out.Text)
		}
	})
}

func TestCancelAtEndOfProgramLosesNoResult(t *testing.T) {
	inRelay(t, func(r *relay) {
		want := map[string]string{"out/1": "x"}
		r.finish(want, "", func(p *savingProgram) {
			p.write("out/1", "x")
			p.write("state", "done")
			r.cancel()
		})

		// A master that has given the attempt up gets only its copy.
		r.finish(want, "", func(*savingProgram) {})
	})
}
