//go:build integration && unix

package scenarios

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/filetree"
)

const (
	tempPartBytes = 1_000_000
	makeTempPart  = "part sum"
)

// tempHost simulates programs. The word sum of a shell line prints the checksum of the file part, fail ends the program,
// hollow makes a sparse part, holes checks that it is sparse, many and compare make and check a directory,
// and any other word makes a random file.
type tempHost struct{ port.Network }

func (tempHost) RunProgram(_ context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	for word := range strings.FieldsSeq(a.Task.Shell) {
		var err error
		data := make([]byte, tempPartBytes)
		switch word {
		case "fail":
			err = errors.New(word)
		case "hollow":
			part := filepath.Join(spec.Dir, "part")
			err = errors.Join(os.WriteFile(part, []byte(word), 0o644), os.Truncate(part, 8*tempPartBytes))
		case "holes":
			if st, _ := os.Stat(filepath.Join(spec.Dir, "part")); st == nil || !filetree.HasHoles(st) {
				err = errors.New("no holes")
			}
		case "many":
			err = writeManyParts(spec.Dir)
		case "compare":
			err = compareManyParts(spec.Dir)
		case "sum":
			data, err = os.ReadFile(filepath.Join(spec.Dir, "part"))
			fmt.Fprint(spec.Stdout, crc32.ChecksumIEEE(data))
		default:
			rand.Read(data)
			err = os.WriteFile(filepath.Join(spec.Dir, word), data, 0o644)
		}

		if err != nil {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: err.Error()}
		}
	}
	return tasks.Outcome{}
}

// tempPool has three agents without room for unused files. n1 submits, and n2 makes the files.
type tempPool struct {
	*agenttest.Cluster
	t *testing.T
}

func withTempPool(t *testing.T, test func(*testing.T, tempPool), opts ...any) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		configure := func(i int, cfg *agent.Config) {
			cfg.Network = tempHost{cfg.Network}
			cfg.StateDir = filepath.Join(dir, cfg.Name)
			if i <= 3 { // an added agent has room
				cfg.CacheBytes = 0
			}
			if os.Getuid() == 0 {
				cfg.Policy.RunAs = "root" // others cannot reach the directory of the test
			}
		}

		c := agenttest.New(t, 3, append([]any{configure}, opts...)...)
		c.WaitMembers(t)
		test(t, tempPool{c, t})
	})
}

func (p tempPool) submit(at int, spec agent.JobSpec) tasks.ID {
	p.t.Helper()
	job, err := p.Agent(at).Jobs().Submit(p.t.Context(), spec)
	if err != nil {
		p.t.Fatal(err)
	}
	return job.Run
}

// result returns the first result of a job.
func (p tempPool) result(job tasks.ID) (first api.TaskStatus) {
	p.t.Helper()
	for r, err := range p.Agent(1).Jobs().Results(p.t.Context(), job) {
		if err != nil {
			p.t.Fatal(err)
		}
		first = r
		break
	}
	return first
}

// make runs a shell line on n2, which keeps the files part*.
func (p tempPool) make(line string, outputs ...string) api.TaskStatus {
	p.t.Helper()
	task := tasks.Task{Shell: line, Outputs: outputs, OutputsTemp: []string{"part*"}}
	return p.result(p.submit(1, agent.JobSpec{Task: task, Target: tasks.On("n2")}))
}

// tempReader returns a job for n3 that prints the checksum of the file part of another job.
func tempReader(job tasks.ID) agent.JobSpec {
	return agent.JobSpec{
		Task:    tasks.Task{Shell: "sum", JobInputs: []tasks.JobInput{{Job: job, Pattern: "part"}}},
		Target:  tasks.On("n3"),
		Options: tasks.Options{Start: &tasks.Start{After: []tasks.ID{job}}},
	}
}

func (p tempPool) wantSameSum(made api.TaskStatus, reader tasks.ID) {
	p.t.Helper()
	read := p.result(reader)
	if read.State != tasks.StateDone || *read.Stdout == "" || *read.Stdout != *made.Stdout {
		p.t.Errorf("the later job is %s (%s) with the checksum %q, want %q", read.State, read.Error, *read.Stdout, *made.Stdout)
	}
}

// wantKept checks how many temporary files n2 has after the unneeded ones have gone.
func (p tempPool) wantKept(want int, when string) {
	p.t.Helper()
	time.Sleep(blob.FreshTime + time.Second)

	hosts, err := agentlab.ClientOf(p.t, p.Cluster, 2).Caches(p.t.Context(), api.CacheRequest{})
	if err != nil {
		p.t.Fatal(err)
	}

	kept := slices.DeleteFunc(hosts[0].Entries, func(e api.CacheEntry) bool { return e.Kind != "temp" })
	if len(kept) != want {
		p.t.Errorf("%s, n2 keeps %+v, want %d files", when, kept, want)
	}
}

func TestTempFileBypassesTheSubmitter(t *testing.T) {
	for name, master := range map[string]int{"one master": 1, "two masters": 3} {
		t.Run(name, func(t *testing.T) {
			withTempPool(t, func(t *testing.T, p tempPool) {
				made := p.make(makeTempPart)
				p.wantSameSum(made, p.submit(master, tempReader(made.Run)))

				if n := p.Net.Traffic(p.Host(1)).Received.StreamBytes; n > tempPartBytes/4 {
					t.Errorf("the submitter has received %d bytes", n)
				}
			})
		})
	}
}

func TestTempFileArrivesBetweenWorkersThatCannotConnect(t *testing.T) {
	withSecret, _ := agentlab.SecretFiles(t, secret.New())
	for name, opts := range map[string][]any{"with a relay": {withSecret}, "without a relay": nil} {
		t.Run(name, func(t *testing.T) {
			withTempPool(t, func(t *testing.T, p tempPool) {
				p.Cut(2, 3)
				made := p.make(makeTempPart)
				p.wantSameSum(made, p.submit(1, tempReader(made.Run)))
			}, opts...)
		})
	}
}

func TestTempFileIsInUseWhileAJobWaitsForIt(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		made := p.make(makeTempPart)
		later := tempReader(made.Run)
		later.Options.Start.At = time.Now().Add(4 * blob.FreshTime)
		reader := p.submit(1, later)
		p.wantKept(1, "while the job waits")

		for _, i := range []int{1, 2} {
			p.Kill(i)
			p.Restart(t, i)
		}
		p.wantKept(1, "after restarts of the master and the holder")

		p.wantSameSum(made, reader)
		p.wantKept(0, "after the job")
	})
}

func TestTempFileOfUnfinishedJobIsInUse(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		slow := agent.JobSpec{
			Task:    tasks.Task{Shell: makeTempPart, OutputsTemp: []string{"part"}},
			Target:  tasks.On("n2"),
			Options: tasks.Options{Pace: &tasks.Pace{Pause: time.Hour}},
		}

		job, err := p.Agent(1).Jobs().SubmitBatch(t.Context(), slow, make([]agent.BatchItem, 2))
		if err != nil {
			t.Fatal(err)
		}

		reader := p.submit(3, tempReader(job.Run))
		p.wantKept(1, "after the first of two tasks")

		if _, err := p.Agent(3).Jobs().Cancel(t.Context(), reader); err != nil {
			t.Fatal(err)
		}
		p.wantKept(0, "after the later job was cancelled")
	})
}

func TestOnlyAPatternFetchesTempFiles(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		made := p.make("part1 part2 part.log", "*.log")
		jobs := p.Agent(3).Jobs()

		for pattern, want := range map[string]string{"": "part.log", "*2": "part2", "*": "part.log part1 part2"} {
			dir := t.TempDir()
			paths, err := jobs.FetchMatching(t.Context(), made.Run, dir, strings.Fields(pattern)...)

			if got := strings.ReplaceAll(strings.Join(paths, " "), dir+"/", ""); err != nil || got != want {
				t.Errorf("the pattern %q brings %q, %v; want %q", pattern, got, err, want)
			}
		}
	})
}

func TestFailedTaskLeavesNoTempFiles(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		for _, line := range []string{"part log fail", "part", "log"} {
			if r := p.make(line, "log"); r.State != tasks.StateFailed || len(r.Temp) > 0 {
				t.Errorf("%q is %s and leaves %v, want a failure without such files", line, r.State, r.Temp)
			}
		}
	})
}

func TestTempFilesNeedMoreThanOneAttempt(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		spec := agent.JobSpec{Task: tasks.Task{Argv: []string{"true"}, OutputsTemp: []string{"part"}}, Options: tasks.Options{Attempts: 1}}
		jobs := p.Agent(1).Jobs()

		if _, err := jobs.Submit(t.Context(), spec); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("Submit = %v, want ErrBadOptions", err)
		}
		if _, err := jobs.SubmitBatch(t.Context(), spec, []agent.BatchItem{{}}); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("SubmitBatch = %v, want ErrBadOptions", err)
		}
	})
}

func TestCopyOfTempFileReplacesItsHolder(t *testing.T) {
	losses := map[string]func(tempPool){
		"killed":  func(p tempPool) { p.Kill(2) },
		"evicted": func(p tempPool) { p.wantKept(0, "without a waiting job") },
	}
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			withTempPool(t, func(t *testing.T, p tempPool) {
				p.Add(t)
				p.WaitMembers(t)

				made := p.make(makeTempPart)
				readOn := func(worker string) {
					reader := tempReader(made.Run)
					reader.Target = tasks.On(worker)
					p.wantSameSum(made, p.submit(1, reader))
				}
				readOn("n4")
				lose(p)

				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if paths, err := p.Agent(1).Jobs().FetchMatching(ctx, made.Run, t.TempDir(), "part"); err != nil || len(paths) != 1 {
					t.Fatalf("FetchMatching = %v, %v; want the file", paths, err)
				}
				readOn("n3")
				readOn("n1")
			})
		})
	}
}
