package file

import (
	"bytes"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/internal/cmdline"
	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// HeadBytes is the number of bytes at the beginning of a file that decide what runs it.
const HeadBytes = 512

// extensions are the commands for files without a #! line, by extension in lower case.
var extensions = map[string][]string{
	".js":   {"node"},
	".mjs":  {"node"},
	".cjs":  {"node"},
	".py":   {"python3"},
	".rb":   {"ruby"},
	".pl":   {"perl"},
	".php":  {"php"},
	".lua":  {"lua"},
	".r":    {"Rscript"},
	".jl":   {"julia"},
	".tcl":  {"tclsh"},
	".sh":   {"sh"},
	".bash": {"bash"},
	".zsh":  {"zsh"},
	".ksh":  {"ksh"},
	".fish": {"fish"},
	".awk":  {"awk", "-f"},
	".ps1":  {"pwsh", "-File"},
	".bat":  {"cmd"},
	".cmd":  {"cmd"},
}

// known are the interpreters that workers announce if they have them, see membership/facts.
var known = []string{
	"Rscript", "awk", "bash", "bun", "cmd", "dash", "deno", "fish", "julia", "ksh", "lua", "node", "perl", "php",
	"powershell", "pwsh", "python", "python3", "ruby", "sh", "tclsh", "zsh",
}

// usual are directories that are in every PATH. An interpreter in one of them is identified by its
// base name.
var usual = []string{"/bin", "/usr/bin", "/usr/local/bin"}

// Interpreter returns the interpreter that a worker must have to run a file. head is the beginning
// of the file, at least HeadBytes of it. interpreter is Task.Interpreter. Interpreter reports
// false if the file needs no interpreter, or one that workers do not announce.
func Interpreter(name string, head []byte, interpreter string) (string, bool) {
	argv := choose(name, head, interpreter)
	if len(argv) == 0 {
		return "", false
	}

	program := argv[0]
	if dir, base := path.Split(program); slices.Contains(usual, path.Clean(dir)) {
		program = base
	}
	return program, slices.Contains(known, program)
}

// choose returns the interpreter for the file, with its first arguments. The result is empty if
// the file is a program itself, and nil if its interpreter is not known.
func choose(name string, head []byte, interpreter string) []string {
	if interpreter != "" {
		return []string{interpreter}
	}
	if argv := shebang.Parse(head).Command(); argv != nil {
		return argv
	}
	if native(head) {
		return []string{}
	}
	return extensions[strings.ToLower(path.Ext(name))]
}

// onSystem adapts argv, the interpreter command that choose returned for the file name, to the
// operating system goos. Only Windows needs changes. installed reports whether a program is in the
// PATH.
func onSystem(goos, name string, argv []string, installed func(program string) bool) []string {
	if goos != "windows" || len(argv) == 0 {
		return argv
	}

	program := argv[0]
	if strings.HasPrefix(program, "/") { // there is no /bin/sh
		program = path.Base(program)
	}
	if program == "pwsh" && !installed(program) { // Windows includes only the older powershell
		program = "powershell"
	}

	options := argv[1:]
	isPowerShell := program == "pwsh" || program == "powershell"
	hasOwnOptions := len(options) > 0 && !slices.Equal(options, []string{"-File"})
	switch {
	case program == "cmd" && cmdline.IsBatchFile(name):
		return []string{} // package process starts cmd, with the quotes that it needs
	case isPowerShell && !hasOwnOptions: // the default execution policy on Windows desktops forbids scripts
		options = []string{"-NoProfile", "-NonInteractive", "-ExecutionPolicy", "Bypass", "-File"}
	}
	return append([]string{program}, options...)
}

// native reports whether the file is a program: ELF, Mach-O or, on windows, PE.
func native(head []byte) bool {
	return shebang.IsBinary(head) || runtime.GOOS == "windows" && bytes.HasPrefix(head, []byte("MZ"))
}
