package child

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
)

const (
	// maxProcs is the number of threads of a child that run Go code. A slot stands for one
	// CPU. Another thread would also make each call slower, because it has to be woken.
	maxProcs = 1
	// maxStack bounds the stack. Without it, endless recursion in the engine would look like a
	// script that uses too much memory.
	maxStack = 64 << 20
	// maxHeld is how much a child's memory may have grown since its start, measured after each
	// script, before the child is replaced.
	maxHeld = 64 << 20
	// maxOutputBytes bounds the output in one frame.
	maxOutputBytes = 32 << 10
	// memoryEnv is the environment variable that passes Config.MemoryBytes to a child. A child is
	// started with no other variable.
	memoryEnv = "SCAGENT_SCRIPT_MEMORY"
)

// Evaluate evaluates a script until it has ended or ctx ends. It sets Code, Text and, as JSON,
// Value and Encoding of the outcome.
type Evaluate func(ctx context.Context, s *Script, stdout, stderr io.Writer) tasks.Outcome

// Serve is the main function of a child, and evaluates the agent's scripts through children.Serve.
// It returns only if the child cannot start. It calls start once, which should warm up the engine
// and return the function that evaluates scripts.
func Serve(start func() Evaluate) int {
	memoryBytes, err := strconv.ParseInt(os.Getenv(memoryEnv), 10, 64)
	if err != nil {
		fmt.Fprintln(os.Stderr, "scagent starts this command itself, to run scripts")
		return 2
	}

	os.Clearenv()
	in := stdio(os.Stdin)
	out := stdio(os.Stdout)
	runtime.GOMAXPROCS(maxProcs)
	debug.SetMaxStack(maxStack)

	evaluate := start()
	_, _ = time.Now().Zone() // reads the time zone's file while files can be opened
	atStart := memoryInUse()
	if err := limitResources(memoryBytes); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 2
	}

	// Near this limit the garbage collector works harder.
	debug.SetMemoryLimit(int64(atStart) + memoryBytes/4*3)

	children.Serve(in, out, func(ctx context.Context, input []byte, stdout, stderr io.Writer) children.Result {
		var s Script
		tasks.Unpack(input, &s) // can't fail: the agent is the same binary, and packed a Script
		o := evaluate(ctx, &s, pieces{stdout}, pieces{stderr})

		spent := memoryInUse() > atStart+min(maxHeld, uint64(memoryBytes)/2)
		return children.Result{
			Code:     o.Code,
			Text:     o.Text,
			Value:    o.Value,
			Encoding: o.Encoding,
			Spent:    spent,
		}
	})
	return 0
}

// pieces is a script's output stream. It splits each write into pieces of at most maxOutputBytes.
type pieces struct{ to io.Writer }

// Write returns when the agent, or the pipe to it, has accepted all of p.
func (w pieces) Write(p []byte) (int, error) {
	for piece := range slices.Chunk(p, maxOutputBytes) {
		w.to.Write(piece) // after an error the process ends
	}
	return len(p), nil
}

// memoryInUse returns the number of bytes of memory that the process has from the system.
func memoryInUse() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	total, released := s[0].Value.Uint64(), s[1].Value.Uint64()
	return total - released
}
