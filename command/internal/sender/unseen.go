package sender

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// A worker may read one of this host's files from a shared disk. Such a file isn't part of the
// -reuse key, so a job that reuses results must warn about it.

// systemDirs differ between hosts, so their files here say nothing about a task.
var systemDirs = strings.Fields("/bin /dev/fd /dev/stderr /dev/stdin /dev/stdout /etc /lib /lib64 /proc /sbin /sys /usr")

// unseenFinder finds a local file that tasks refer to, but that isn't uploaded.
type unseenFinder struct {
	here string

	// shared and own contain the absolute paths of the uploaded files and their parent directories,
	// for all tasks and for the current task.
	shared, own map[string]bool

	links    []string        // symbolic links that haven't been checked yet
	harmless map[string]bool // checked words of the first task, which most other tasks repeat
	notice   string          // the warning about the first file found
}

func newUnseenFinder() *unseenFinder {
	here, _ := os.Getwd() // on error, relative paths match no file
	return &unseenFinder{here: here, shared: map[string]bool{}, own: map[string]bool{}}
}

func (u *unseenFinder) absolute(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(u.here, path)
}

func (u *unseenFinder) addSent(to map[string]bool, path string) {
	for path = u.absolute(path); !to[path]; path = filepath.Dir(path) {
		to[path] = true
	}
}

// check looks for a file that isn't uploaded among a task's words, its input values, and the
// targets of any links found since the last call.
func (u *unseenFinder) check(t *tasks.Task, values []string) {
	defer clear(u.own)

	links := u.links
	u.links = nil
	if u.notice != "" || t.Image != nil { // a container sees no file of its host
		return
	}

	for _, link := range links {
		if target, err := filepath.EvalSymlinks(link); err == nil && u.isUnsent(target) {
			u.notice = unseenNotice(target+" (the target of "+link+")", "add -links copy")
			return
		}
	}

	isFirst := u.harmless == nil
	if isFirst {
		u.harmless = map[string]bool{}
	}

	for _, word := range wordsOf(t, values) {
		if u.harmless[word] {
			continue
		}

		if file := withoutPattern(word); u.namesUnseen(t, file) {
			u.notice = unseenNotice(file, howToSend(file, values))
			return
		}
		if isFirst {
			u.harmless[word] = !u.own[u.absolute(word)]
		}
	}
}

func unseenNotice(file, remedy string) string {
	return printable.Text(fmt.Sprintf("%s isn't uploaded, so results are reused even if it changes; hint: %s, or use -renew after each change", file, remedy))
}

func howToSend(file string, values []string) string {
	switch isInput := len(values) == 1 && values[0] == file; {
	case isInput && filepath.IsAbs(file):
		return "add -in {}:{/} and read {/}"
	case isInput:
		return "add -in {}"
	case filepath.IsAbs(file):
		name := filepath.Base(file)
		return fmt.Sprintf("add -in %s and read %s", tasks.QuoteWord(file+":"+name), tasks.QuoteWord(name))
	}
	return "add -in " + tasks.QuoteWord(file)
}

// wordsOf returns the texts of a task that may be paths, as in --data=FILE, -IDIR or sh -c 'wc <FILE'.
func wordsOf(t *tasks.Task, values []string) []string {
	words := slices.Concat(values, t.Argv)

	texts := append(slices.Clone(words), t.Shell)
	for _, arg := range t.Args {
		texts = append(texts, string(arg))
	}
	for _, text := range slices.AppendSeq(texts, maps.Values(t.Env)) {
		for _, path := range shell.Paths(text) {
			if !path.IsOutput {
				words = append(words, path.Name)
			}
		}
	}
	return words
}

// withoutPattern returns the directory of a pattern, and any other word as it is.
func withoutPattern(word string) string {
	if i := strings.IndexAny(word, "*?"); i >= 0 {
		return filepath.Dir(word[:i+1])
	}
	return word
}

func (u *unseenFinder) namesUnseen(t *tasks.Task, word string) bool {
	if !filepath.IsAbs(word) && mayBeInWorkDirectory(t, word) || !u.isUnsent(word) {
		return false
	}

	st, err := os.Stat(word)
	return err == nil && (st.Mode().IsRegular() || st.IsDir() && filepath.IsAbs(word))
}

func (u *unseenFinder) isUnsent(path string) bool {
	path = u.absolute(path)
	if u.shared[path] || u.own[path] || path == filepath.Dir(path) || path == "/tmp" || path == "/var/tmp" {
		return false
	}

	isBelow := func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }
	return isBelow(u.here) || !slices.ContainsFunc(systemDirs, isBelow)
}

// mayBeInWorkDirectory reports whether the task may receive or create its own file with the given
// name.
func mayBeInWorkDirectory(t *tasks.Task, name string) bool {
	name = filepath.ToSlash(filepath.Clean(name))
	isInput := func(in tasks.Input) bool { return in.Name == name }
	isOutput := func(pattern string) bool { return filetree.Selects(pattern, name) }

	hasUnknownFiles := t.URL != "" || t.Setup != nil || len(t.JobInputs) > 0
	return hasUnknownFiles || slices.ContainsFunc(t.Inputs, isInput) || slices.ContainsFunc(t.AllOutputs(), isOutput)
}
