package programs

import (
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
)

// headBytes is how much of a #! line Linux reads.
const headBytes = 256

// Needed returns the programs of a shell line, and the interpreters of the scripts that it calls by relative paths. Without a
// line, it returns the interpreter that env seeks for the script of argv; any other missing program fails the start.
// locate returns the file for a relative path, or "".
func Needed(line string, argv []string, locate func(script string) string) (names []string) {
	if line == "" && len(argv) > 0 && isScript(argv[0]) {
		if name := interpreterOf(locate(argv[0])); name != "" && !path.IsAbs(name) {
			return []string{name}
		}
	}

	for _, name := range commandWords(line) {
		if isScript(name) {
			name = interpreterOf(locate(name))
		}
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// isScript reports whether a word is a plain relative path, which names a file of the task.
func isScript(word string) bool {
	return strings.Index(word, "/") > 0 && plainName.MatchString("/"+word)
}

// interpreterOf returns the program in the #! line of a file, or the one that env starts there. In doubt it returns "".
func interpreterOf(file string) string {
	line, found := strings.CutPrefix(firstLine(file), "#!")
	words := strings.Fields(line)
	if len(words) > 1 && path.Base(words[0]) == "env" {
		words = words[1:]
	}
	if len(words) > 1 && words[0] == "-S" {
		words = words[1:]
	}

	if !found || len(words) == 0 || !plainName.MatchString(words[0]) {
		return ""
	}
	return words[0]
}

// firstLine returns "" unless it can read a regular file.
func firstLine(file string) string {
	if st, err := os.Stat(file); err != nil || !st.Mode().IsRegular() {
		return ""
	}

	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return ""
	}
	defer f.Close()

	head, _ := io.ReadAll(io.NewSectionReader(f, 0, headBytes))
	line, _, _ := strings.Cut(string(head), "\n")
	return line
}
