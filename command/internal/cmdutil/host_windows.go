package cmdutil

import (
	"io"
	"os"
)

// hangsUp returns false, because a closed console causes SIGTERM instead.
func hangsUp() bool { return false }

// keyboard opens the console, or returns nil if there is none.
func keyboard() io.ReadCloser {
	f, err := os.Open("CONIN$")
	if err != nil {
		return nil
	}
	return f
}
