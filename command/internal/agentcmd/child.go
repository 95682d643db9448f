package agentcmd

import (
	"context"
	"io"
	"os"
	"syscall"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// childFlag, as the first argument, starts an agent that belongs to another program: the package for Node.js. The agent
// prints its api.Info as a line of JSON when it is up, and stops at the end of its standard input. The help omits the flag.
const childFlag = "-child"

// cutChildFlag returns the arguments without childFlag.
func cutChildFlag(args []string) (rest []string, found bool) {
	if len(args) > 0 && args[0] == childFlag {
		return args[1:], true
	}
	return args, false
}

// configureChild hides an agent from the commands of its host, whose jobs would otherwise end with its parent.
func configureChild(cfg *agent.Config) {
	cfg.Temporary = true
	cfg.APIGroup = ""
	cfg.HTTP = "127.0.0.1:0" // Node.js opens no Unix sockets on Windows
	cfg.KeepSettings = false
	cfg.NewSecretFile = "" // an invitation would restart the agent at an address that its parent does not know
}

// terminateAtEOF returns the signals, and a SIGTERM when input ends. The kernel closes the pipe of a parent even if it
// was killed. The caller must call stop, which does not interrupt the read.
func terminateAtEOF(input io.Reader, signals <-chan os.Signal) (all <-chan os.Signal, stop func()) {
	ended := make(chan os.Signal, 1)
	go func() {
		io.Copy(io.Discard, input) // an error ends the input too
		ended <- syscall.SIGTERM
	}()

	merged := make(chan os.Signal)
	return merged, cmdutil.Background(context.Background(), func(ctx context.Context) {
		for {
			var s os.Signal
			select {
			case s = <-signals:
			case s = <-ended:
			case <-ctx.Done():
				return
			}

			select {
			case merged <- s:
			case <-ctx.Done():
				return
			}
		}
	})
}
