package mapcmd

import "golang.org/x/sys/windows"

// unexpandedLine returns the command line of this process with its quotes.
func unexpandedLine() string { return windows.UTF16PtrToString(windows.GetCommandLine()) }
