package process

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// The defaults of a Spec.
const (
	DefaultGrace  = 5 * time.Second
	DefaultLinger = 2 * time.Second
)

// LimitedName is the name of the helper process that runs LimitedMain.
const LimitedName = "limited"

// FirstExtraFile is the descriptor of the first of Spec.ExtraFiles. Helper processes use the two before it.
const FirstExtraFile = 5

// Spec says what to run. Run does not change or keep it.
type Spec struct {
	// Argv is the program and its arguments. A program without a slash is looked
	// up in the PATH of Env; one with a slash is relative to Dir. A text file without #! runs with sh.
	Argv []string
	Path string   // the program, if Argv[0] is only its name
	Env  []string // the whole environment, as NAME=value; nothing is inherited
	Dir  string   // an existing directory

	// ShellParts are the parts of the line if Argv is that of Shell. The line has its values in the quotes of sh, so
	// Run needs the parts for cmd. nil: the line has no values.
	ShellParts []tasks.ShellPart

	// Box has the mounts that the program sees; nil: those of the host. With a Box, the paths in Argv, Path, Env
	// and Dir are those inside of it, and an empty Dir is its work directory. It needs Linux and helper processes.
	Box *sandbox.Box
	// Protection has directories to which a program without a Box must not write; nil: none. It needs Linux.
	Protection *sandbox.Protection

	// Stdin is what the program reads; nil is an empty file. An *os.File is passed
	// on as it is and stays open. Any other reader is copied. If it is an io.Closer,
	// Run closes it when the program has exited, which must end a blocked Read.
	Stdin io.Reader
	// Stdout and Stderr receive the output; nil discards it. They may be written to at
	// the same time. While a Write blocks, the program blocks too, and Run does
	// not return, so the caller must unblock its writers when the task is stopped.
	// After a Write has failed, the rest of the stream is read and discarded.
	Stdout, Stderr io.Writer
	// Terminal, if not nil, replaces the pipes. Stdin has the keys, and its end hangs up. All output goes to Stdout.
	Terminal *Terminal

	// Resident marks a program that serves many calls. Its Stdout is an *os.File, which is treated like
	// such a Stdin, and its Stderr may be one. Its memory is not sampled, so MaxRSS may be that of the agent.
	Resident bool
	// ExtraFiles are further open files of the program, from the descriptor FirstExtraFile on. Windows ignores them.
	ExtraFiles []*os.File
	// MeasuredAs returns the marks of the task that a resident program works for now, see Measure. nil: Marks.
	MeasuredAs func() []string

	// Marks are entries of Env that, taken together, only the processes of this task
	// have. Without marks, processes that left the process group are found only if they
	// have a brand or a cgroup.
	Marks []string

	Kill <-chan struct{} // closed: kill at once
	// Grace is the time between a signal that asks the program to end and the next signal. 0:
	// DefaultGrace.
	Grace time.Duration
	// GraceForGroup lets the other processes of a stopped program's group use the grace after the main
	// process has exited. Without it, and on other systems than Linux, they are killed then.
	GraceForGroup bool
	// BeforeSignal, if not nil, is called just before processes of the task get a signal.
	BeforeSignal func(SignalCause)
	// BeforeClearing, if not nil, gets the processes that are about to be killed because they have outlasted the main one. Only Unix calls it.
	BeforeClearing func(pids []int)
	// Linger is how long output is read after the main process has exited, while a
	// process outside of its group holds the stream open. 0: DefaultLinger.
	Linger time.Duration

	Nets   *Nets // nil: the process group and the marks alone
	User   *User // nil: the agent's own
	Limits Limits
	// MemoryBytes bounds the memory of all its processes together, if they have a cgroup that controls memory. 0: no bound.
	MemoryBytes int64

	// Door is open while the program runs. nil: the program has no visits.
	Door *Door
	// parentCgroup is the path of the cgroup of the program that this one visits; empty: none.
	parentCgroup string
}

// SignalCause says why processes of a task get a signal.
type SignalCause uint8

// The causes.
const (
	Asking   SignalCause = iota // SIGINT or SIGTERM asks the program to end
	Killing                     // the program is killed, because its grace is over or it has none
	Clearing                    // the main process has exited, and the processes that it may have left are killed
)

func (s *Spec) announceSignal(why SignalCause) {
	if s.BeforeSignal != nil {
		s.BeforeSignal(why)
	}
}

// Limits bound the processes of a task; 0 is no bound. They hold from the first
// instruction on, and for child processes. All but Output need linux.
type Limits struct {
	Memory    int64 // bytes of data of each process, RLIMIT_DATA
	Processes int64 // of the user in all, RLIMIT_NPROC; root has no bound
	OpenFiles int64 // of each process, RLIMIT_NOFILE
	FileBytes int64 // of each file written, RLIMIT_FSIZE
	Output    int64 // bytes of each of stdout and stderr; the rest is read and dropped

	// LowPriority gives the processes the lowest priority. Run sets it after Nets.Yield.
	LowPriority bool
}

// none reports whether there are no limits for the kernel to enforce.
func (l *Limits) none() bool { return *l == Limits{Output: l.Output, LowPriority: l.LowPriority} }

// User is the user that a process runs as. Only an agent that runs as root can choose one. Windows
// has no such users.
type User struct {
	Name     string // for people
	UID, GID uint32
	Groups   []uint32
}

// InBox returns u for the package sandbox, or nil for the agent's own user.
func (u *User) InBox() *sandbox.User { return (*sandbox.User)(u) }

// Brood identifies all processes that the tasks of one agent started, from its start to
// its end. With it another process can find them, even after the agent has died.
type Brood struct {
	// Dir is a directory that no other agent has, or had. The brands of the
	// processes are computed from its path. It need not exist any more.
	Dir string
	// Mark is the beginning of an environment entry that each task gets, and no
	// other process has.
	Mark string
	// OtherMark is the Mark of those tasks that cannot have the first one; empty: there are none.
	OtherMark string

	// OpenNets sets the following fields.

	Cgroup string   // the parent of the tasks' cgroups; empty: there is none
	Groups *os.File `json:"-"` // the process groups of the tasks, see groupTable; nil: there is none
}

// Exit is how a program ended.
type Exit struct {
	Status int    // exit status, when Signal is empty
	Signal string // the signal that ended it, such as "SIGKILL"

	// Stopped says why it was stopped; 0 when it ended by itself.
	Stopped tasks.StopReason
	// NotStarted: the context had ended, or Kill was closed, before the start.
	NotStarted bool

	// Left names the programs that were killed because they still ran a second after the main
	// process had exited by itself.
	Left []string

	// OutOfMemory has the limit and the peak if the kernel has killed one of its processes for lack of memory.
	OutOfMemory string

	// OutputCut: more was written than Limits.Output, and dropped.
	OutputCut bool

	Started, Finished time.Time
	User, System      time.Duration // with the descendants it waited for; on linux also with those that ran at a stop
	// MaxRSS is the peak memory of the largest process, in bytes. On linux, if that is
	// less than the agent's own memory, it is the largest value that a
	// sample has seen. 0: not known, for example of a program that ended within milliseconds.
	MaxRSS int64

	// PeakBytes is Peaks.Sum.
	PeakBytes int64

	StdoutBytes, StderrBytes int64 // written by the program
}

// Error says why an attempt could not run, or why its outputs are lost.
type Error struct {
	// Code is NotFound or NotExecutable for a program that could not be started, BadInput if the
	// task is at fault, Busy (see Exhausted), or Internal.
	Code tasks.Code
	Text string // one line
	Err  error
	// Fault is set where the code does not imply it: arguments that are too long for
	// the kernel of one worker are too long for all.
	Fault tasks.Fault
	Cause *tasks.Cause // see tasks.Outcome
}

// noProgram returns the cause of an Error with the code NotFound.
func noProgram(name string) *tasks.Cause {
	return &tasks.Cause{Code: tasks.CauseNoProgram, Program: name}
}

// BadInput returns an Error for which the task is at fault.
func BadInput(format string, a ...any) error {
	return &Error{Code: tasks.BadInput, Text: fmt.Sprintf(format, a...)}
}

// Error returns the line.
func (e *Error) Error() string { return e.Text }

// Unwrap returns the system's error.
func (e *Error) Unwrap() error { return e.Err }

// Status returns the exit status that a shell reports for the error: 127, 126, or 0
// when there is none.
func (e *Error) Status() int {
	switch e.Code {
	case tasks.NotFound:
		return 127
	case tasks.NotExecutable:
		return 126
	}
	return 0
}

// Run starts the program and returns when all of its processes have ended. An error
// is a *Error and means that the program never ran. Exit, and never an error,
// says how a program that was started ended.
func Run(ctx context.Context, s *Spec) (Exit, error) {
	s.Nets.awaitTurn(ctx, s.Kill)

	if ctx.Err() != nil {
		return Exit{NotStarted: true, Stopped: Reason(ctx)}, nil
	}
	select {
	case <-s.Kill:
		return Exit{NotStarted: true, Stopped: tasks.StopKill}, nil
	default:
	}

	if len(s.Argv) == 0 || s.Argv[0] == "" {
		return Exit{}, &Error{Code: tasks.BadInput, Text: "no program was given"}
	}

	if s.Box != nil && runtime.GOOS != "linux" {
		return Exit{}, &Error{Code: tasks.Internal, Fault: tasks.FaultStart, Text: "overlays and images need Linux"}
	}

	return run(ctx, s)
}

// Shell returns the arguments that run a shell line: with /bin/sh or, on windows, with cmd.
func Shell(line string) []string {
	if runtime.GOOS == "windows" {
		return []string{"cmd", "/C", line}
	}
	return []string{"/bin/sh", "-c", line}
}

// closeStdin closes Stdin if Run copies it and it is an io.Closer.
func (s *Spec) closeStdin() {
	if _, file := s.Stdin.(*os.File); file {
		return
	}
	if c, ok := s.Stdin.(io.Closer); ok {
		c.Close()
	}
}
