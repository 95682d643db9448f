//go:build integration && unix

package crossing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// failedStatus is the exit status of a program that fails on purpose.
const failedStatus = 3

var errPlanned = errors.New("fails as planned")

// host is a host in memory that runs the program without a process.
type host struct {
	*memnet.Host
	job    *job
	ledger *ledger
}

func (h host) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	words := wordsOf(a, spec)
	if words[0] == "convert" {
		return h.convert(ctx, spec)
	}
	if words[0] == "prepare" {
		return outcomeOf(ctx, &process.Exit{}, prepare(spec.Dir))
	}

	if stdin, ok := spec.Stdin.(io.Closer); ok {
		closeStdin := sync.OnceFunc(func() { stdin.Close() })
		defer closeStdin()

		stop := context.AfterFunc(ctx, closeStdin)
		defer stop()
	}

	exit := &process.Exit{Started: time.Now()}
	in := invocationOf(words[1:], spec, exit)
	p := h.job.program
	switch {
	case in.name == earlierTask:
		p = h.job.earlierProgram()
	case h.job.onEachWorker:
		in.name = nameOnWorker(a.Node)
	}

	s := &start{task: in.name, worker: a.Node, run: a.Run.String(), savedSteps: p.savedSteps(in)}
	in.passStep = func(step int, read func() error) error { return h.passStep(ctx, in.name, step, read) }
	in.readLibrary = func(name string) (string, error) { return h.job.readFromSnapshot(ctx, spec, name) }
	h.ledger.begin(s)
	given, err := p.run(in)
	h.ledger.end(s, given, err)

	exit.Finished = time.Now()
	outcome := outcomeOf(ctx, exit, err)
	if p.returnsValue && err == nil {
		outcome.Value = []byte(p.value(in.name))
		outcome.Encoding = tasks.JSON
	}
	return outcome
}

func (h host) passStep(ctx context.Context, task string, step int, read func() error) error {
	length := fastStep
	if task == firstTask || task == earlierTask {
		length = slowStep
	}

	end := time.After(length)

	// Two moments of a disturbance are the middle of a step. The answer to the read is on its way then.
	wake.Wait(ctx, time.After(length/2-3*linkDelay/2))
	if err := read(); err != nil {
		return err
	}

	// The signal of that cancel finds a program that has just exited.
	finishesAnyway := h.job.Disturbance == cancelAtEnd && task == firstTask && step == steps
	if isOver := wake.Wait(ctx, end); !isOver && !finishesAnyway {
		return context.Cause(ctx)
	}

	if task == firstTask && step == steps {
		return h.ledger.takeFailure()
	}
	return nil
}

func outcomeOf(ctx context.Context, exit *process.Exit, err error) tasks.Outcome {
	switch {
	case err == nil:
	case ctx.Err() != nil:
		exit.Stopped = process.Reason(ctx)
		exit.Status = 143
	case errors.Is(err, errPlanned):
		exit.Status = failedStatus
	default:
		return process.Failure(ctx, err)
	}
	return exit.Outcome(ctx)
}

var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

// wordsOf returns the program and its arguments, whether the task is a command, a line for the shell or a call.
func wordsOf(a *execution.Attempt, spec *process.Spec) (words []string) {
	switch {
	case len(spec.Argv) == 3 && spec.Argv[1] == "-c":
		for _, word := range shellWord.FindAllString(spec.Argv[2], -1) {
			words = append(words, strings.Trim(word, "'"))
		}
	case a.Task.Callee != nil:
		words = []string{a.Task.Name}
		for _, text := range a.Task.Args {
			var arg any
			must(json.Unmarshal(text, &arg))
			words = append(words, fmt.Sprint(arg))
		}
	default:
		words = spec.Argv
	}
	return words
}

func invocationOf(args []string, spec *process.Spec, exit *process.Exit) invocation {
	variables := map[string]string{}
	for _, pair := range spec.Env {
		name, text, _ := strings.Cut(pair, "=")
		variables[name] = text
	}

	in := invocation{
		name:      args[0],
		args:      args,
		variables: variables,
		workDir:   variables["SCAGENT_WORKDIR"],
		stdin:     cmp.Or[io.Reader](spec.Stdin, strings.NewReader("")),
		stdout:    pipe{spec.Stdout, &exit.StdoutBytes},
		stderr:    pipe{spec.Stderr, &exit.StderrBytes},
	}
	if spec.Dir != in.workDir {
		in.directory = spec.Dir
	}
	if environment.ViewOf(spec) != nil {
		in.workDir = spec.Box.Dir
	}
	return in
}

// pipe counts output, and passes it on in the pieces that a worker reads from a process.
type pipe struct {
	to      io.Writer
	written *int64
}

func (p pipe) Write(data []byte) (int, error) {
	*p.written += int64(len(data))
	for piece := range slices.Chunk(data, 64*kib) {
		if _, err := p.to.Write(piece); err != nil {
			return 0, err
		}
	}
	return len(data), nil
}
