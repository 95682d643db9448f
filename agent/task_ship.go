package agent

import (
	"context"
	"debug/elf"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/runner/shipped"
	"github.com/scagent/scagent/tasks/store/blob"
)

// shippable has the names of the functions of RunShipped, as keys.
var shippable sync.Map

// programFile is the file of this program, even if go run has deleted it. Only tests change it.
var programFile = "/proc/self/exe"

// RunShipped lets this program call the functions on hosts that do not have it, see tasks.CallOptions.Ship. Call it once,
// first thing in main, or in TestMain. Flags must be parsed after it.
//
// Workers fetch the program and start it. There RunShipped serves the functions and never returns. So package variables
// and init functions run on each worker, with an empty environment, and the rest of main does not. Such a process makes
// one call at a time and keeps its variables between calls. It has no agent.
//
// RunShipped panics if Agent.Handle would reject a function.
func RunShipped(fs ...tasks.Registered) {
	functions := function.NewRegistry()
	for _, f := range fs {
		if err := functions.Register(f); err != nil {
			panic("agent.RunShipped: " + err.Error())
		}
		shippable.Store(f.FuncName(), true)
	}

	shipped.Serve(functions)
}

// ownProgram is this program as the input of tasks.
type ownProgram struct {
	mu    sync.Mutex
	input []tasks.Input // nil until the agent holds the file
}

// attach adds the program to a task that asks for it.
func (p *ownProgram) attach(ctx context.Context, blobs *blob.Store, t *tasks.Task) (err error) {
	if t.Ship == "" || t.Inputs != nil {
		return nil
	}
	if _, ok := shippable.Load(t.Name); !ok {
		return fmt.Errorf("%w: calling %s would run the program's whole main on each worker; hint: pass the function to agent.RunShipped at the start of main", tasks.ErrBadOptions, t.Name)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.input == nil {
		p.input, err = storeProgram(ctx, blobs)
	}
	t.Inputs = p.input
	return err
}

// storeProgram copies this program to the store, and holds it there.
func storeProgram(ctx context.Context, blobs *blob.Store) ([]tasks.Input, error) {
	if runtime.GOOS != "linux" {
		return nil, fmt.Errorf("%w: only Linux programs can be shipped; hint: start the program on each host, and use Agent.Handle", tasks.ErrBadOptions)
	}

	f, err := os.Open(programFile)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	header, err := elf.NewFile(f)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", programFile, err)
	}
	if slices.ContainsFunc(header.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return nil, fmt.Errorf("%w: this program needs a C library that workers may not have; hint: build it with CGO_ENABLED=0", tasks.ErrBadOptions)
	}

	hash, size, err := blobs.Take(ctx, f, MaxBlobBytes)
	if err != nil {
		return nil, err
	}
	return []tasks.Input{{Name: "program", Content: tasks.Content{Blob: hash, Size: size}}}, nil
}
