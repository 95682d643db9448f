//go:build integration && unix

package crossing

import (
	"slices"
	"strconv"
	"strings"
)

// commandLine returns the arguments that submit the job. earlier is the id for -after.
func (j *job) commandLine(earlier string) []string {
	line := slices.Concat(strings.Fields(string(j.Verb)), j.wayFlags(earlier), j.fileFlags())
	for _, flags := range j.Options {
		if flags != "-shell" { // it comes last, with the command
			line = append(line, strings.Fields(strings.ReplaceAll(flags, "ROOT", j.root))...)
		}
	}
	line = append(line, j.operands()...)

	replacer := strings.NewReplacer()
	switch {
	case j.onEachWorker:
		replacer = strings.NewReplacer("{#}", "[12]")
	case j.Verb == submit:
		replacer = strings.NewReplacer("{#}", "1")
	case slices.Contains(line, "-I"):
		replacer = strings.NewReplacer("{", "[", "}", "]")
	}
	for i, word := range line {
		line[i] = replacer.Replace(word)
	}
	return line
}

func (j *job) wayFlags(earlier string) (flags []string) {
	if j.Watcher != followed {
		flags = append(flags, "-detach")
	}

	switch j.Course {
	case scheduled:
		flags = append(flags, "-every", "20s")
	case after, afterTemp:
		flags = append(flags, "-after", earlier)
	case afterAny:
		flags = append(flags, "-after-any", earlier)
	}

	if j.hasEarlierJob() {
		flags = append(flags, "-in", earlier+":result0", "-in", earlier+":frames0")
	}
	return flags
}

func (j *job) fileFlags() []string {
	flags := []string{"-in", inputPath}
	if j.inProject && !j.program.savesState {
		return nil
	}
	if j.ResultBytes == 0 && !j.inProject {
		return flags
	}

	flags = append(flags, "-out", "result{#}")
	if !j.leavesFrames {
		flags = append(flags, "-out", "frames{#}")
	}
	return flags
}

func (j *job) operands() (words []string) {
	number, input := "{#}", "a"
	switch j.Verb {
	case submit:
		number = "1"
	case mapList:
		input = j.replacement
	}

	switch {
	case slices.Contains(j.Options, "-task task.json"):
	case slices.Contains(j.Options, "-shell"):
		words = []string{"-shell", "work " + number + " " + input}
	case j.program.returnsValue && j.Verb != mapList:
		words = []string{number, strconv.Quote(input)}
	case j.program.returnsValue:
		words = []string{number, input}
	default:
		words = []string{"work", number, input}
	}

	if j.Verb == mapList && !j.hasList {
		words = slices.Concat(words, []string{":::"}, j.inputs)
	}
	return words
}

// earlierCommandLine submits the job that -after names.
func (j *job) earlierCommandLine() []string {
	out := "-out"
	if j.Course == afterTemp {
		out = "-out-temp"
	}
	return []string{"submit", "-detach", out, "result0", out, "frames0", "work", earlierTask}
}

// hasAny reports whether the command line has one of the words.
func (j *job) hasAny(words ...string) bool {
	return slices.ContainsFunc(j.commandLine("ID"), func(word string) bool { return slices.Contains(words, word) })
}

// forShell returns a command as a user would type it.
func forShell(args []string) string {
	line := "scagent"
	for _, word := range args {
		if strings.ContainsAny(word, ` "*?[!`) {
			word = "'" + word + "'"
		}
		line += " " + word
	}
	return line
}
