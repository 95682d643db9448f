//go:build !linux

package agentcmd

import (
	"os"
	"time"
)

// monotonic returns 0: only systemd needs it.
func monotonic() time.Duration { return 0 }

// endSupervisor does nothing: only linux has OpenRC.
func endSupervisor(<-chan os.Signal) {}
