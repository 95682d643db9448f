package console

import (
	"context"
	"os"
	"time"

	"github.com/scagent/scagent/command/internal/cmdutil"

	"golang.org/x/sys/windows"

	"github.com/scagent/scagent/command/internal/cmdutil"
)

const sizeInterval = 250 * time.Millisecond

// watchSize calls check regularly, because Windows has no signal for a new size.
func watchSize(check func()) (stop func()) {
	return cmdutil.Background(context.Background(), func(ctx context.Context) {
		for {
			select {
			case <-time.After(sizeInterval):
				check()
			case <-ctx.Done():
				return
			}
		}
	})
}

// enableEscapes makes a console interpret escape sequences.
func enableEscapes(out *os.File) {
	handle := windows.Handle(out.Fd())

	var mode uint32
	if err := windows.GetConsoleMode(handle, &mode); err == nil {
		windows.SetConsoleMode(handle, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) // fails on old versions of Windows
	}
}

// IsInBackground reports false, because a console on Windows has no background.
func IsInBackground(*cmdutil.Env) bool { return false }
