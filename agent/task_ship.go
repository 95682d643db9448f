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

// shippable is the set of function names that were passed to RunShipped.
var shippable sync.Map

// programFile is the path of this program's executable. It works even if go run has deleted the
// file. Only tests change it.
var programFile = "/proc/self/exe"

// RunShipped lets this program call fs on workers that don't have the program. A call with
// tasks.CallOptions.Ship then uploads the binary, which must be built for Linux with CGO_ENABLED=0.
// Call RunShipped once, at the top of main or TestMain, and before parsing flags.
//
// In an ordinary run of the program, RunShipped returns at once. When a worker starts the uploaded
// binary, RunShipped serves the functions and never returns. Package initializers and init
// functions therefore run on each worker, but the rest of main does not. They see only the
// environment variables in the worker's Config.TaskEnv. That process handles one call at a time,
// keeps its variables between calls, and has no agent.
//
// RunShipped panics if Agent.Handle would reject one of the functions.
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

// ownProgram caches this program's executable as a task input, for calls with CallOptions.Ship.
type ownProgram struct {
	mu    sync.Mutex
	input []tasks.Input // nil until the executable is in the blob store
}

// attach adds the executable to the inputs of t, if t is a shipped call.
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

// storeProgram copies this program's executable to the blob store, and protects it from removal.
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

	hash, size, err := blobs.Put(ctx, f, MaxBlobBytes, blob.PutOptions{Keep: blob.WhileHeld})
	if err != nil {
		return nil, err
	}
	return []tasks.Input{{Name: "program", Content: tasks.Content{Blob: hash, Size: size}}}, nil
}
