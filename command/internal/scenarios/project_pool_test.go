//go:build integration && unix

package scenarios

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// projectPool is a pool whose only program edits files, see applyStep. The current directory is an empty project.
type projectPool struct {
	*savingPool
	top       string
	meanwhile func() // the step "pause" calls it
	success   tasks.Outcome
	lastTask  atomic.Pointer[tasks.Task]
}

func inProjectPool(t *testing.T, test func(*testing.T, *projectPool)) {
	inProjectPoolWith(t, nil, test)
}

func inProjectPoolWith(t *testing.T, keepers []string, test func(*testing.T, *projectPool)) {
	inProjectPoolConfigured(t, keepers, func(*agent.Config) {}, test)
}

func inProjectPoolConfigured(t *testing.T, keepers []string, configure func(*agent.Config), test func(*testing.T, *projectPool)) {
	p := &projectPool{}
	withEditors := func(_ int, cfg *agent.Config) {
		cfg.Network = editingHost{cfg.Network.(trainingHost).Host, p}
		configure(cfg)
	}

	inSavingPool(t, keepers, func(t *testing.T, s *savingPool) {
		t.Cleanup(func() { inplace.AfterStep = func() {} })
		p.savingPool = s
		p.top, _ = os.Getwd()
		test(t, p)
	}, withEditors)
}

type editingHost struct {
	*memnet.Host
	pool *projectPool
}

func (h editingHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	h.pool.lastTask.Store(a.Task)

	var steps []string
	success := h.pool.success
	switch {
	case a.Task.Callee != nil: // its argument has the steps
		text, _ := tasks.Word(a.Task.Args[0])
		steps = strings.Fields(text)
		success.Value = []byte("null")
		success.Encoding = tasks.JSON
	case a.Task.Shell != "":
		steps = strings.Fields(a.Task.Shell)
	default:
		steps = spec.Argv[1:]
	}

	if len(steps) > 0 && steps[0] == "args" {
		fmt.Fprintln(a.Stdout, strings.Join(steps[1:], " "))
		return success
	}

	for _, step := range steps {
		var err error
		switch verb, operand, _ := strings.Cut(step, ","); verb {
		case "lack":
			fmt.Fprintf(spec.Stderr, "sh: 1: %s: not found\n", operand)
		case "pause":
			h.pool.meanwhile()
		case "sleep":
			pause, _ := time.ParseDuration(operand)
			time.Sleep(pause)
		case "storepath":
			err = applyWrite(filepath.Join(spec.Dir, operand), []byte(spec.Dir))
		case "checkpath":
			if stored, _ := os.ReadFile(filepath.Join(spec.Dir, operand)); string(stored) != spec.Dir {
				err = errors.New("the stored path leads to another copy")
			}
		case "make":
			err = makeInCache(spec, operand)
		case "compile":
			err = makeProduct(spec, operand, filepath.Join(spec.Dir, "target", operand))
		case "hang":
			<-ctx.Done()
			return (&process.Exit{Stopped: process.Reason(ctx)}).Outcome(ctx)
		case "raise":
			return tasks.Outcome{Code: tasks.Failed, Fault: tasks.FaultTask, Text: "ValueError"}
		case "list":
			fmt.Fprintln(a.Stdout, "["+filesBelow(spec.Dir)+"]")
		default:
			err = applyStep(spec.Dir, step)
		}

		if err != nil {
			fmt.Fprintln(spec.Stderr, strings.ReplaceAll(err.Error(), spec.Dir+"/", ""))
			return (&process.Exit{Status: 1}).Outcome(ctx)
		}
	}
	return success
}

// applyStep changes a directory. A step is VERB,NAME or VERB,NAME,VALUE.
func applyStep(dir, step string) error {
	words := strings.Split(step+",,", ",")
	name, value := filepath.Join(dir, words[1]), words[2]

	switch words[0] {
	case "write":
		return applyWrite(name, []byte(value))
	case "copy": // from an absolute path
		content, err := os.ReadFile(value)
		if err != nil {
			return err
		}
		return applyWrite(name, content)
	case "large":
		return os.WriteFile(name, bytes.Repeat([]byte(value), 1<<20), 0o644)
	case "noise": // it depends on the name, and does not compress
		size, _ := strconv.Atoi(value)
		noise := make([]byte, size)
		rand.NewChaCha8(sha256.Sum256([]byte(words[1]))).Read(noise)
		return applyWrite(name, noise)
	case "flood":
		return overflowEvents(dir)
	case "append":
		old, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(name, append(old, value...), 0o644)
	case "complain":
		return errors.New(words[1])
	case "mkdir":
		return os.MkdirAll(name, 0o755)
	case "rm":
		return os.RemoveAll(name)
	case "mv":
		return os.Rename(name, filepath.Join(dir, value))
	case "link":
		return os.Symlink(value, name)
	case "hardlink":
		return os.Link(filepath.Join(dir, value), name)
	case "chmod":
		mode, _ := strconv.ParseUint(value, 8, 32)
		return os.Chmod(name, fs.FileMode(mode))
	}
	return errors.New("failed")
}

func applyWrite(name string, content []byte) error {
	os.MkdirAll(filepath.Dir(name), 0o755) // the next call fails too
	return os.WriteFile(name, content, 0o644)
}

// overflowEvents causes more events in a directory than the kernel queues.
func overflowEvents(dir string) error {
	text, _ := os.ReadFile("/proc/sys/fs/inotify/max_queued_events")
	limit, _ := strconv.Atoi(strings.TrimSpace(string(text))) // other systems have no queue

	// The parent gets an event too, so the kernel joins none.
	for range limit/2 + 1 {
		f, err := os.Open(dir)
		if err != nil {
			return err
		}
		f.Close()
	}
	return nil
}

// filesBelow describes all entries, except for directories that have entries and the usual mode.
func filesBelow(dir string) string {
	var list []string
	filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		name, _ := filepath.Rel(dir, path)
		if err != nil || name == "." {
			return err
		}
		if target, err := os.Readlink(path); err == nil {
			list = append(list, name+"->"+target)
			return nil
		}

		mode := ""
		if m := info.Mode(); m != 0o644 && m != fs.ModeDir|0o755 {
			mode = fmt.Sprintf("(%o)", m.Perm())
		}

		text, _ := os.ReadFile(path)
		if len(text) > 40 {
			text = fmt.Appendf(nil, "%x", sha256.Sum256(text))
		}

		if entries, _ := os.ReadDir(path); !info.IsDir() {
			list = append(list, fmt.Sprintf("%s%s=%s", name, mode, text))
		} else if len(entries) == 0 || mode != "" {
			list = append(list, name+mode+"/")
		}
		return nil
	})
	return conflictDir.ReplaceAllString(strings.Join(list, " "), "CONFLICT/")
}

// conflictDir also matches the entry of that directory, which is private.
var conflictDir = regexp.MustCompile(`(\.scagent-conflicts/\w+\(700\)/ )?\.scagent-conflicts/\w+/`)

// timeOnDisk returns the time that a file gets if it is written now.
func (p *projectPool) timeOnDisk() time.Time {
	probe := filepath.Join(p.dir, "clock")
	os.WriteFile(probe, []byte("x"), 0o644) // the next call fails too
	info, _ := os.Stat(probe)
	return info.ModTime()
}

// edit applies steps to the project, in a later tick of the disk's clock than all before.
func (p *projectPool) edit(steps string) {
	for began := p.timeOnDisk(); p.timeOnDisk().Sub(began) < 10*time.Millisecond; {
		suite.PauseInRealTime()
	}

	for step := range strings.FieldsSeq(steps) {
		if err := applyStep(p.top, step); err != nil {
			p.t.Error(err)
		}
	}
}

func (p *projectPool) wantFiles(want string) {
	p.t.Helper()
	if got := filesBelow(p.top); got != want {
		p.t.Errorf("the project has\n%s\nwant\n%s", got, want)
	}
}

// says runs a line that must end with a status, and must print a text.
func (p *projectPool) says(status int, line, want string) string {
	p.t.Helper()

	got := p.run(status, "%s", line)
	if !strings.Contains(got, want) {
		p.t.Errorf("scagent %s prints %q, want %q", line, got, want)
	}
	return got
}

// runOn runs a line with other streams.
func (p *projectPool) runOn(line string, change func(*command.Env)) (stderr string) {
	var said bytes.Buffer
	c := cmdtest.NewConsole("")
	c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(p.api), nil }
	c.Env.Stderr = &said
	change(&c.Env)

	command.Run(&c.Env, strings.Fields(line))
	return said.String()
}

// runUntilStep ends a command within its deliveries, as a kill does. It reports whether there were that many steps.
func (p *projectPool) runUntilStep(steps int, line string) (wasKilled bool) {
	defer func() { inplace.AfterStep = func() {} }()
	inplace.AfterStep = func() {
		if steps--; steps < 0 {
			runtime.Goexit()
		}
	}

	var running sync.WaitGroup
	running.Go(func() { p.runOn(line, func(*command.Env) {}) })
	running.Wait()
	return steps < 0
}

func (p *projectPool) line(format string, a ...any) answer {
	return p.scagent(strings.Fields(fmt.Sprintf(format, a...))...)
}

func (p *projectPool) runDetached(flags, steps string) (id string) {
	id = p.run(0, "submit -q -detach %s edit %s", flags, steps)
	p.line("wait %s", id)
	return id
}
