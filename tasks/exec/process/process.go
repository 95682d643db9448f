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

// FirstExtraFile is the descriptor at which a program finds the first of Spec.ExtraFiles. Helper
// processes use descriptors 3 and 4.
const FirstExtraFile = 5

// Spec says what to run. Run does not change or keep it.
type Spec struct {
	// Argv is the program and its arguments. A program without a slash is looked
	// up in the PATH of Env; one with a slash is relative to Dir. A text file without #! runs with sh.
	Argv []string
	Path string   // the file to execute, if it differs from Argv[0]
	Env  []string // the whole environment, as NAME=value; nothing is inherited
	Dir  string   // an existing directory

	// ShellParts splits the shell command into its text and the values that were inserted, if Argv
	// comes from Shell. In Argv the values are quoted for sh, so Run needs the parts to build a
	// command for cmd.exe. It may be nil if no values were inserted, and only Windows uses it.
	ShellParts []tasks.ShellPart

	// Box describes the mounts that the program sees. If it is nil, the program sees the host's
	// files. With a Box, the paths in Argv, Path, Env and Dir are paths inside it, and an empty Dir
	// means its work directory. A Box needs Linux and helper processes.
	Box *sandbox.Box
	// Protection, if not nil, lists directories that a program without a Box may not write to. It
	// needs Linux.
	Protection *sandbox.Protection

	// Stdin is what the program reads; nil is an empty file. An *os.File stays open, and is
	// normally passed on as it is, though not into an image. Any other reader is copied. If that
	// reader is an io.Closer, Run closes it when the program has exited, which must end a blocked
	// Read.
	Stdin io.Reader
	// Stdout and Stderr receive the output; nil discards it. They may be written to at
	// the same time. While a Write blocks, the program blocks too, and Run does
	// not return, so the caller must unblock its writers when the task is stopped.
	// After a Write has failed, the rest of the stream is read and discarded.
	Stdout, Stderr io.Writer
	// Terminal, if not nil, runs the program on a pseudo terminal instead of pipes. Stdin supplies
	// the keystrokes, and the terminal hangs up when Stdin ends. All output goes to Stdout.
	Terminal *Terminal

	// Resident marks a long-lived program that serves many calls. Stdout must be an *os.File, which
	// is passed on as it is and stays open. Stderr is treated in the same way if it is an *os.File.
	// The program's memory is not sampled, so MaxRSS may be the agent's own.
	Resident bool
	// ExtraFiles are further open files of the program, from the descriptor FirstExtraFile on. Windows ignores them.
	ExtraFiles []*os.File
	// MeasuredAs returns the marks of the task that a resident program is currently serving, so
	// that Measure reports the usage for that task. If it is nil, Marks is used.
	MeasuredAs func() []string

	// Marks are entries of Env that, taken together, only the processes of this task
	// have. Without marks, processes that left the process group are found only if they
	// have a brand or a cgroup.
	Marks []string

	Kill <-chan struct{} // closing it kills the program at once
	// Grace is how long the program has to end after each signal, before the next one is sent. It
	// defaults to DefaultGrace.
	Grace time.Duration
	// GraceForGroup gives the rest of a stopped program's process group the full grace period, even
	// after the main process has exited. Without it, and on systems other than Linux and macOS,
	// those processes are killed as soon as the main process exits.
	GraceForGroup bool
	// BeforeSignal, if not nil, is called just before processes of the task get a signal.
	BeforeSignal func(SignalCause)
	// BeforeClearing, if not nil, is called with the processes that have outlived the main process,
	// just before they are killed. It is called only on Unix.
	BeforeClearing func(pids []int)
	// Linger is how long Run keeps reading output after the main process has exited, if a process
	// outside its group holds the stream open. It defaults to DefaultLinger.
	Linger time.Duration

	Nets   *Nets // tracks the processes; if nil, only the process group and Marks do
	User   *User // the user to run as; nil means the agent's own
	Limits Limits
	// MemoryBytes limits the total memory of the program's processes. It applies only if they have
	// a cgroup that controls memory. 0 means no limit.
	MemoryBytes int64

	// Door, if not nil, lets scagent exec run further commands (visits) beside the program. Run
	// keeps it open while the program runs.
	Door *Door
	// parentCgroup is set for a visit. It is the cgroup path of the program being visited, below
	// which the visit gets its own cgroup.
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

// Limits restricts the processes of a task. A zero field means no limit. The limits apply from the
// program's first instruction, and child processes inherit them. All but Output and LowPriority
// need Linux.
type Limits struct {
	Memory    int64 // bytes of data per process, RLIMIT_DATA
	Processes int64 // total processes of the user, RLIMIT_NPROC; doesn't apply to root
	OpenFiles int64 // open files per process, RLIMIT_NOFILE
	FileBytes int64 // size of each file written, RLIMIT_FSIZE
	Output    int64 // bytes of each of stdout and stderr; the rest is read and dropped

	// LowPriority gives the processes the lowest priority. Run sets it after Nets.Yield.
	LowPriority bool
}

// none reports whether there are no limits for the kernel to enforce.
func (l *Limits) none() bool { return *l == Limits{Output: l.Output, LowPriority: l.LowPriority} }

// User is the user that a process runs as. Only an agent that runs as root can choose one. Windows
// has no such users.
type User struct {
	Name     string // for display
	UID, GID uint32
	Groups   []uint32
}

// InBox converts u to the type that package sandbox uses. A nil u, which means the agent's own
// user, stays nil.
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
	// OtherMark is an alternative to Mark, for tasks whose environment cannot contain that entry.
	// It may be empty.
	OtherMark string

	// OpenNets sets the following fields.

	Cgroup string   // the parent of the tasks' cgroups; empty: there is none
	Groups *os.File `json:"-"` // the process groups of the tasks, see groupTable; nil: there is none
}

// Exit is how a program ended.
type Exit struct {
	Status int    // exit status, when Signal is empty
	Signal string // the signal that ended it, such as "SIGKILL"

	// Stopped is why Run stopped the program, or 0 if the program ended by itself.
	Stopped tasks.StopReason
	// NotStarted means that the context had ended, or Kill was closed, before the program could
	// start.
	NotStarted bool

	// Left names the programs that were killed because they still ran a second after the main
	// process had exited by itself.
	Left []string

	// OutOfMemory is set if the kernel killed one of the program's processes for lack of memory. It
	// is a message that gives the limit and the peak.
	OutOfMemory string

	// OutputCut means that the program wrote more than Limits.Output, and that the excess was
	// dropped.
	OutputCut bool

	Started, Finished time.Time
	User, System      time.Duration // CPU time, including children it waited for and, on Linux, those running at a stop
	// MaxRSS is the peak memory of the largest process, in bytes. On Linux, the kernel's figure is
	// unusable if it is below the agent's own memory, and the largest sample is reported instead.
	// It is 0 if unknown, for example when the program ended within milliseconds.
	MaxRSS int64

	// PeakBytes is the largest sampled total memory of the program's processes (Peaks.Sum). It is 0
	// if no sample found more than one process.
	PeakBytes int64

	StdoutBytes, StderrBytes int64 // written by the program
}

// Error says why an attempt could not run, or why its outputs are lost.
type Error struct {
	// Code classifies the failure. Common values are NotFound or NotExecutable for a program that
	// could not be started, BadInput for a task that can't run as given, SetupFailed, Busy (see
	// Exhausted) and Internal.
	Code tasks.Code
	Text string // one line
	Err  error
	// Fault says who is to blame, in cases where Code doesn't imply it. For example, arguments that
	// are too long for one worker's kernel are the task's fault, because they are too long for
	// every worker.
	Fault tasks.Fault
	Cause *tasks.Cause // details for programs, as in tasks.Outcome
}

// noProgram returns the cause of an Error with the code NotFound.
func noProgram(name string) *tasks.Cause {
	return &tasks.Cause{Code: tasks.CauseNoProgram, Program: name}
}

// BadInput returns an Error for which the task is at fault.
func BadInput(format string, a ...any) error {
	return &Error{Code: tasks.BadInput, Text: fmt.Sprintf(format, a...)}
}

// Error returns e.Text.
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

// Run starts the program, and returns when all of its processes have ended. An error means that the
// program never ran. It is a *Error, or the cause of ctx if the end of ctx interrupted the start in
// a Box. Once the program has started, the Exit says how it ended, and the error is nil.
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

// Shell returns the Argv that runs a shell command with /bin/sh, or with cmd on Windows.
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
