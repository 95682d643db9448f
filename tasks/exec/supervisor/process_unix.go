//go:build unix

package supervisor

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// order tells the supervisor process what to kill and remove if the agent is killed. It is the only
// line that the agent writes to the pipe, which closes when the agent dies.
type order struct {
	Brood  process.Brood
	Groups bool   // whether Brood.Groups is passed as descriptor groupsFile
	Remove string // Config.Remove
}

// The descriptors that the supervisor process inherits. Its standard three are /dev/null.
const (
	pipeFile = 3 + iota
	groupsFile
)

// startChild starts the supervisor process. The returned function waits for the process to exit,
// and kills it if s.ctx ends.
func (s *Supervisor) startChild() (wait func() error, err error) {
	cmd, err := helper.Command(Name)
	if err != nil {
		return nil, err
	}

	b := s.nets.Brood()
	text, err := json.Marshal(order{Brood: b, Groups: b.Groups != nil, Remove: s.cfg.Remove})
	if err != nil {
		return nil, err
	}

	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()

	cmd.Dir = "/"
	cmd.Env = append(cmd.Env, "GOMAXPROCS=1", "GOGC=20") // it has almost nothing to do
	cmd.ExtraFiles = []*os.File{r}
	if b.Groups != nil {
		cmd.ExtraFiles = append(cmd.ExtraFiles, b.Groups)
	}

	// In its own session it survives signals to the agent's session or process group.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}

	// The order is written before the start, since the agent may be killed just after it. Tasks
	// may already run, if this process replaces another. The order fits into the pipe.
	w.Write(append(text, '\n')) // if this fails, the process waits until the agent ends, and cleans up nothing
	if err := cmd.Start(); err != nil {
		w.Close()
		return nil, err
	}

	return func() error {
		defer w.Close()
		defer context.AfterFunc(s.ctx, func() { cmd.Process.Kill() })()
		return cmd.Wait()
	}, nil
}

// Main is the main function of the supervisor process.
func Main() int {
	process.Unbrand()
	signal.Ignore(unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2)

	pipe := bufio.NewReader(os.NewFile(pipeFile, "pipe"))
	var o order
	line, err := pipe.ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &o) != nil {
		return 0 // the agent could not write the order
	}
	if o.Groups {
		o.Brood.Groups = os.NewFile(groupsFile, "groups")
	}

	debug.FreeOSMemory()
	pipe.ReadByte() // waits for the end of the pipe

	o.Brood.Kill()
	o.Brood.Groups.Close()                                // NFS and libfuse don't remove open files; harmless if it is nil
	workdir.RemoveRoot(context.Background(), o.Brood.Dir) // if this fails, the next start tries again
	if o.Remove != "" {
		taskfs.RemoveAll(o.Remove)
	}
	return 0
}
