package process

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

// orderFile is the descriptor of the socket between the agent and the helper process. The helper
// reads a limitedOrder from it as JSON, and writes back an error if it cannot execute the program.
const orderFile = 3

// limitedOrder is the program that the helper process executes, and its limits.
type limitedOrder struct {
	Path       string
	Argv, Env  []string
	Limits     Limits
	ExtraFiles int // the number of Spec.ExtraFiles
}

// startByHelper starts a helper process that sets its own limits and then executes the program.
// That takes milliseconds longer than startTraced, but also works where the agent may not
// set the limits of another user's processes, or may not trace any.
func startByHelper(path string, argv []string, attr *syscall.ProcAttr, l *Limits) (pid int, err error) {
	cmd, err := helper.Command(LimitedName)
	if err != nil {
		return 0, err
	}

	extra := max(0, len(attr.Files)-FirstExtraFile)
	order, err := json.Marshal(limitedOrder{Path: path, Argv: argv, Env: attr.Env, Limits: *l, ExtraFiles: extra})
	if err != nil {
		return 0, err
	}

	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, os.NewSyscallError("socketpair", err)
	}
	ours := os.NewFile(uintptr(pair[0]), "order")
	theirs := os.NewFile(uintptr(pair[1]), "order")
	defer ours.Close()

	own := *attr
	own.Env = cmd.Env
	own.Files = helper.WithFile(attr.Files, orderFile, theirs.Fd())
	pid, err = startPlain(cmd.Path, cmd.Args, &own)
	theirs.Close()
	if err != nil {
		return 0, err
	}

	// The socket ends without an answer if the helper has executed the program.
	ours.Write(order) // fails if the helper has ended, which its exit status will show
	failure, _ := io.ReadAll(ours)
	if len(failure) == 0 {
		return pid, nil
	}

	reapChild(pid, nil)
	if n, err := strconv.Atoi(string(failure)); err == nil {
		return 0, syscall.Errno(n)
	}
	return 0, fmt.Errorf("limits: %s", failure)
}

// LimitedMain is the main function of the helper process. It returns only if the program
// cannot be executed.
func LimitedMain() int {
	socket := os.NewFile(orderFile, "order")
	err := executeOrder(socket)

	text := err.Error()
	if errno := syscall.Errno(0); errors.As(err, &errno) {
		text = strconv.Itoa(int(errno))
	}
	socket.WriteString(text)
	return 126
}

// executeOrder reads a limitedOrder and executes its program. It returns only with an error.
func executeOrder(socket io.Reader) error {
	var order limitedOrder
	if err := json.NewDecoder(socket).Decode(&order); err != nil {
		return err
	}

	inheritExtraFiles(order.ExtraFiles)
	if err := order.Limits.apply(0, brand{}); err != nil {
		return err
	}
	return syscall.Exec(order.Path, order.Argv, order.Env)
}

// inheritExtraFiles clears the close-on-exec flag of n descriptors from FirstExtraFile on, so that
// the program which the helper executes inherits them. It returns the descriptors.
func inheritExtraFiles(n int) (extra []uintptr) {
	for i := range n {
		fd := uintptr(FirstExtraFile + i)
		unix.FcntlInt(fd, unix.F_SETFD, 0) // if this fails, the program reports the missing file
		extra = append(extra, fd)
	}
	return extra
}

// notAllowed reports whether err means that the agent lacks permission to trace a program, or to
// set its limits or priority.
func notAllowed(err error) bool {
	var call *os.SyscallError
	return errors.As(err, &call) && errors.Is(err, unix.EPERM) && strings.Contains("prlimit ptrace setpriority", call.Syscall)
}
