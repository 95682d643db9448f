package cmdutil

import (
	"io"
	"os"

	"golang.org/x/sys/windows"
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

// enableEscapes makes a console interpret escape sequences, and reports whether it does. That fails
// before Windows 10, and in the console's legacy mode.
func enableEscapes(console *os.File) bool {
	handle := windows.Handle(console.Fd())

	var mode uint32
	if err := windows.GetConsoleMode(handle, &mode); err != nil {
		return false
	}
	return windows.SetConsoleMode(handle, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
