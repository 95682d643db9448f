package agentcmd

import (
	"context"
	"io"
	"os"
	"syscall"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// childFlag is a hidden flag with which the Node.js package starts an agent as its child process.
// It must be the first argument. The agent then prints its api.Info as a line of JSON when it is
// up, and stops when its standard input is closed.
const childFlag = "-child"

// cutChildFlag returns the arguments without childFlag.
func cutChildFlag(args []string) (rest []string, found bool) {
	if len(args) > 0 && args[0] == childFlag {
		return args[1:], true
	}
	return args, false
}

// configureChild adjusts cfg for an agent started with childFlag. It hides the agent from the
// commands on this host, because their jobs would end as soon as the agent's parent exits.
func configureChild(cfg *agent.Config) {
	cfg.Temporary = true
	cfg.APIGroup = ""
	cfg.HTTP = "127.0.0.1:0" // Node.js can't open Unix sockets on Windows
	cfg.KeepSettings = false
}

// terminateAtEOF returns a channel that forwards signals, and also delivers SIGTERM when input
// ends. This detects the death of the parent, because the kernel closes its pipe even if it was
// killed. The caller must call stop, which does not interrupt the pending read.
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
