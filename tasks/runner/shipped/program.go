package shipped

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxFrameBytes bounds a frame of a process.
const maxFrameBytes = tasks.MaxLargeValueBytes + tasks.MaxSpecBytes

// program is a binary that a caller has uploaded to this worker, together with the settings for
// running it.
type program struct {
	// These fields are constant.
	children.Program
	hash, path string
	expiry     *time.Timer
	installing chan struct{} // a lock for installed; full while held

	installed bool
	calls     int // calls in progress; guarded by Runner.mu
}

func newProgram(hash string, cfg *workdir.Config, logger *slog.Logger) *program {
	path := filepath.Join(cfg.Root, "program-"+hash)
	return &program{
		hash:       hash,
		path:       path,
		installing: make(chan struct{}, 1),
		Program: children.Program{
			Name:          "the program",
			Spec:          process.Spec{Argv: []string{path, argument}, Env: cfg.HostEnv(), Nets: cfg.Nets, User: cfg.User, Limits: cfg.Limits},
			MaxFrameBytes: maxFrameBytes,
			OwnTimeout:    true,
			Check:         check,
			Crashed:       func(c *children.Crash) tasks.Outcome { return crashed(path, c) },
			Output: func(a *execution.Attempt) io.Writer {
				logger.Info("worker: starting a shipped program",
					"program", shortHash(hash), logs.Quoted("function", a.Task.Name), "node", a.CallerID, logs.Quoted("name", a.Caller))
				return &lines{logger: logger, hash: hash}
			},
		},
	}
}

// install copies the binary from the cache to g.path and verifies its hash, unless an earlier call
// has done so.
func (g *program) install(ctx context.Context, a *execution.Attempt, c *tasks.Content) error {
	select {
	case g.installing <- struct{}{}:
		defer func() { <-g.installing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if g.installed {
		return nil
	}

	from, err := a.Open(ctx, c)
	if err != nil {
		return err
	}
	defer from.Close()

	to, err := os.OpenFile(g.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o700)
	if err != nil {
		return err
	}

	sum := sha256.New() // the store doesn't verify it for its first reader, and all masters share this file
	_, err = io.Copy(to, io.TeeReader(from, sum))
	if err == nil && hex.EncodeToString(sum.Sum(nil)) != g.hash {
		err = errors.New("its hash doesn't match the one in the task")
	}
	if err = errors.Join(err, to.Chmod(0o711), to.Close()); err != nil {
		os.Remove(g.path)
		return err
	}

	g.installed = true
	return nil
}

// check accepts only the results that a function can have.
func check(r *children.Result) error {
	codes := []tasks.Code{tasks.OK, tasks.Failed, tasks.Panic, tasks.BadInput, tasks.NoFunction, tasks.Cancelled, tasks.Timeout}
	if !slices.Contains(codes, r.Code) || r.Encoding > tasks.Msgpack {
		return fmt.Errorf("a result of code %s and encoding %d", r.Code, r.Encoding)
	}
	return nil
}

// runtimeError matches the reason for which the Go runtime has ended a process.
var runtimeError = text.MustCompile(`(?m)^(?:panic|fatal error): (.*)`)

// crashed returns the outcome of a call whose process has ended. path is the file of the program.
func crashed(path string, c *children.Crash) tasks.Outcome {
	if needsNewerProcessor(c) {
		return wrongProcessor(path)
	}
	if c.Signal != "" {
		return c.Outcome(context.Background())
	}
	if m := runtimeError.FindStringSubmatch(c.Output); m != nil {
		return tasks.Outcome{Code: tasks.Panic, Text: "panic: " + phrase.OneLine(m[1], function.MaxTextBytes)}
	}
	return tasks.Outcome{
		Code: tasks.Exit,
		Exit: c.Status,
		Text: fmt.Sprintf("the program ended with exit status %d before the function returned", c.Status),
	}
}
