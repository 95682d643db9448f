package facts

import (
	"os/exec"
	"runtime"
)

// interpreters are the known interpreters, sorted.
var interpreters = [...]string{
	"Rscript", "awk", "bash", "bun", "cmd", "dash", "deno", "fish", "julia", "ksh", "lua", "node", "perl", "php",
	"powershell", "pwsh", "python", "python3", "ruby", "sh", "tclsh", "zsh",
}

// Interpreters returns the sorted names of the known script interpreters in this process's PATH. It does not
// execute them.
func Interpreters() []string {
	return interpretersOf(runtime.GOOS, func(program string) bool {
		_, err := exec.LookPath(program)
		return err == nil
	})
}

// interpretersOf returns the known interpreters that are available on the operating system goos.
// installed reports whether a program is in the PATH.
func interpretersOf(goos string, installed func(program string) bool) []string {
	has := func(name string) bool {
		switch {
		case name == "cmd": // the shell of Windows; elsewhere a program of this name is something else
			return goos == "windows"
		case name == "pwsh" && goos == "windows": // workers run its scripts with powershell too
			return installed(name) || installed("powershell")
		}
		return installed(name)
	}

	found := make([]string, 0, len(interpreters))
	for _, name := range interpreters {
		if has(name) {
			found = append(found, name)
		}
	}
	return found
}
