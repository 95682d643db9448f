package notice

import (
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/shell"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// canSendPrograms is true on systems that support -image mine.
const canSendPrograms = runtime.GOOS == "linux"

// AdviceOnPath is the hint for a program that workers may have outside their PATH. It goes before
// AdviceOnPrograms, because it takes seconds to try, while an image takes minutes.
const AdviceOnPath = "; hint: if the workers have it at the same path, add -env PATH"

// standardDirs are in the PATH of nearly every worker, so -env PATH wouldn't help to find their programs.
var standardDirs = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// AdviceOnSetup replaces AdviceOnPrograms for a task that needs a GPU, because it can't run in an image.
const AdviceOnSetup = "; hint: to install it on each worker, use -setup"

// AdviceFor returns AdviceOnSetup for a task that needs a GPU, and AdviceOnPrograms for any other.
func AdviceFor(needsGPU bool) string {
	if needsGPU {
		return AdviceOnSetup
	}
	return AdviceOnPrograms()
}

// AdviceOnPrograms returns the hint to append to a message about a program that workers lack. It is
// empty if this host doesn't support -image mine.
func AdviceOnPrograms() string {
	if !canSendPrograms {
		return ""
	}
	return "; hint: to use this host's programs, add -image mine"
}

var (
	// missingLibrary matches the glibc loader's message about a missing library, and captures the
	// library's name.
	missingLibrary = text.MustCompile(`error while loading shared libraries: ([^\s:]+): cannot open`)

	// shellComplaint matches the messages that shells and env print when they can't run a program,
	// and captures the program's name.
	shellComplaint = text.MustCompile(`(?:^|: |execute |run command )['‘]?([^\s:'‘’]+)['’]?: (?:(?:command )?not found|No such file or directory|Permission denied)`)
)

// readPrograms adds notices about the worker's software: a missing library, a missing program that
// this host has, an unsuitable shell, or a program in a home directory.
func (r *reading) readPrograms() {
	place := "on " + r.task.Worker
	if r.hasImage() {
		place = "in the image"
	}

	if construct, isOldBash := strings.CutSuffix(r.cause.BashSyntax, shell.NewerBashMark); isOldBash {
		r.add(OtherShell, "the command ran in macOS's old bash %s, which may have misread %.40q; hint: install a newer bash there with: brew install bash", place, construct)
	} else if construct != "" {
		r.add(OtherShell, "the command ran without bash %s, so %.40q may have been misread; hint: install bash there, or write the command for sh", place, construct)
	}

	// With -env PATH, programs normally come from a home directory, so that doesn't explain a failure.
	if name := r.cause.ProgramInHome; name != "" && !r.HasPath {
		r.add(ProgramInHome, "%s is installed in a home directory %s, but tasks get an empty home directory; hint: if it needs its files there, add -host-home", phrase.Shorten(name, 80), place)
	}

	if name := r.skippedProgram(); name != "" {
		r.readSkippedProgram(name, place)
	} else if name := r.causeOfFailure(); name != "" {
		r.add(NoProgram, "%s is missing %s%s", phrase.Shorten(name, 80), place, r.adviceOn(name))
	}
}

// readSkippedProgram reports that a command was started although its worker lacks a program. Only a
// success shows that the command went on without it.
func (r *reading) readSkippedProgram(name, place string) {
	missing := phrase.Shorten(name, 80) + " is missing " + place

	switch {
	case r.task.State == tasks.StateDone:
		r.addAbout(name, RanWithout, "%s, and the command continued without it%s", missing, r.adviceOn(name))
	case hasFailedAsNotFound(r.task):
		r.addAbout(name, NoProgram, "%s%s", missing, r.adviceOn(name))
	default: // a topic of its own, so that it doesn't hide the warning for a task that succeeds
		r.addAbout(name+" failed", RanWithout, "%s%s", missing, r.adviceOn(name))
	}
}

// adviceOn returns the hints for a program or library that the worker lacks.
func (r *reading) adviceOn(name string) string {
	switch {
	case r.hasImage() || r.IsCall:
		return "; hint: install it there"
	case !r.HasPath && isInOwnPath(name):
		return AdviceOnPath + AdviceFor(r.NeedsGPU)
	}
	return AdviceFor(r.NeedsGPU)
}

// isInOwnPath reports whether this host finds a program in a directory that the user has added to PATH.
func isInOwnPath(name string) bool {
	if strings.ContainsAny(name, `/\`) {
		return false
	}

	file, err := exec.LookPath(name)
	return err == nil && !slices.Contains(standardDirs, filepath.Dir(file))
}

func (r *reading) hasImage() bool {
	causeShowsImage := r.cause.Image != "" || r.cause.WithoutEntrypoint
	return r.HasImage || r.task.Image != "" || causeShowsImage
}

// skippedProgram returns a program that was missing on the worker but exists on this host, if the
// task was started without it. Otherwise it returns "".
func (r *reading) skippedProgram() string {
	if r.cause.MissingProgram != "" && r.cause.Code != tasks.CauseNoProgram {
		return r.cause.MissingProgram
	}

	names := strings.Fields(r.cause.NotFound)
	if i := slices.IndexFunc(names, isProgramHere); i >= 0 {
		return names[i]
	}
	return ""
}

// causeOfFailure returns the missing program or library that made the task fail, if -image mine
// would supply it. Otherwise it returns "".
func (r *reading) causeOfFailure() string {
	t := r.task

	canAddImage := canSendPrograms && !r.hasImage() && !t.Kind.HasCallee()
	if !canAddImage || !hasFailedAsNotFound(t) {
		return ""
	}

	if library := missingLibrary.FindStringSubmatch(t.LastLine); library != nil {
		return library[1]
	}

	name := UnstartedProgram(t)
	isFileOfTask := strings.Contains(name, "/") && !path.IsAbs(name)
	if isFileOfTask {
		return ""
	}
	if !isProgramHere(name) {
		return ""
	}
	return name
}

// hasFailedAsNotFound reports whether a task failed because a program, its interpreter or a library
// is missing.
func hasFailedAsNotFound(t *api.TaskStatus) bool {
	const statusNotFound = 127

	if t.Reason == tasks.NotFound || t.Cause.Is(tasks.CauseNoInterpreter) {
		return true
	}
	return t.Reason == tasks.Exit && t.ExitCode == statusNotFound
}

// isProgramHere reports whether this host has the program. It never looks up a Windows network
// path, because the name comes from a worker.
func isProgramHere(name string) bool {
	if strings.HasPrefix(strings.ReplaceAll(name, `\`, "/"), "//") {
		return false
	}

	_, err := exec.LookPath(name)
	return err == nil
}

// UnstartedProgram returns the program that the worker or the shell of a failed task could not start, or "".
func UnstartedProgram(t *api.TaskStatus) string {
	if t.Cause.Is(tasks.CauseNoInterpreter) {
		return t.Cause.Program
	}

	// A name with spaces is a command line that lacks -shell.
	if t.Cause.Is(tasks.CauseNoProgram) && !strings.Contains(t.Cause.Program, " ") {
		return t.Cause.Program
	}

	match := shellComplaint.FindStringSubmatch(t.LastLine)
	if match == nil {
		return ""
	}
	return match[1]
}
