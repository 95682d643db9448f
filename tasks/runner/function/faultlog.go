package function

import (
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// overrunAfter is how long a function may keep running after its timeout before that is logged.
	overrunAfter = 10 * time.Second

	// Each kind of fault is logged faultBurst times for a function, and then once per faultInterval.
	faultBurst    = 5
	faultInterval = time.Minute

	maxPanicBytes  = 512
	maxStackFrames = 50
)

// faultLog reports the faults of functions to Attempt.Logger, the logger that functions get. An
// embedded agent has no log of its own by default, but that logger is then slog's default one.
// The zero value is ready to use.
type faultLog struct {
	mu      sync.Mutex
	budgets map[faultKey]*faultBudget // only registered functions have entries
}

type faultKey struct{ function, message string }

type faultBudget struct {
	lines      *rate.Limiter
	suppressed int // faults not logged since the last one that was
}

// panicked logs a panic. It must be called by the deferred function that recovered the value, while
// the stack is still that of the panic.
func (f *faultLog) panicked(a *execution.Attempt, value any) {
	const message = "function panicked"
	if logger := f.loggerFor(a, message); logger != nil {
		logger.Error(message, "panic", phrase.OneLine(fmt.Sprint(value), maxPanicBytes), "stack", panicStack())
	}
}

// watchTimeout logs a warning if the attempt's function is still running overrunAfter after its
// timeout. The caller calls stop when the function has returned.
func (f *faultLog) watchTimeout(a *execution.Attempt) (stop func()) {
	if a.Timeout <= 0 {
		return func() {}
	}

	// The attempt is valid only until the function returns, so the warning uses a copy.
	attempt := execution.Attempt{Task: &tasks.Task{Name: a.Task.Name}, ID: a.ID, N: a.N, Logger: a.Logger}
	timeout := a.Timeout

	timer := time.AfterFunc(min(timeout, math.MaxInt64-overrunAfter)+overrunAfter, func() {
		const message = "function is still running long after its timeout, and keeps its slot (it should return when its context ends)"
		if logger := f.loggerFor(&attempt, message); logger != nil {
			logger.Warn(message, "timeout", timeout.String())
		}
	})
	return func() { timer.Stop() }
}

// loggerFor returns the logger with which to report a fault. It returns nil if the attempt has no
// logger, or if this kind of fault has been logged too often for the function.
func (f *faultLog) loggerFor(a *execution.Attempt, message string) *slog.Logger {
	if a.Logger == nil {
		return nil
	}

	suppressed, ok := f.admit(faultKey{a.Task.Name, message})
	if !ok {
		return nil
	}

	logger := a.Logger.With("function", a.Task.Name, "task", a.ID.String(), "attempt", a.N)
	if suppressed > 0 {
		logger = logger.With("suppressed", suppressed)
	}
	return logger
}

// admit reports whether a fault may be logged, and if so, how many were suppressed before it.
func (f *faultLog) admit(key faultKey) (suppressed int, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.budgets == nil {
		f.budgets = map[faultKey]*faultBudget{}
	}
	budget := f.budgets[key]
	if budget == nil {
		budget = &faultBudget{lines: rate.NewLimiter(rate.Every(faultInterval), faultBurst)}
		f.budgets[key] = budget
	}

	if !budget.lines.Allow() {
		budget.suppressed++
		return 0, false
	}

	suppressed = budget.suppressed
	budget.suppressed = 0
	return suppressed, true
}

// panicStack returns the stack of the current panic, innermost call first. Unlike debug.Stack, it
// doesn't show the values of arguments.
func panicStack() string {
	const ownFrames = 4 // Callers, panicStack, panicked and the deferred function

	pcs := make([]uintptr, maxStackFrames)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(ownFrames, pcs)])

	var stack strings.Builder
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		fmt.Fprintf(&stack, "%s\n\t%s:%d\n", frame.Function, frame.File, frame.Line)
	}
	return stack.String()
}
