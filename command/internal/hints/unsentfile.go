package hints

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// The parts of an error message that may be paths.
var (
	quotedText = text.MustCompile("['\"`‘“]([^'\"`’”\n]+)['\"`’”]")
	fieldText  = text.MustCompile(`: ([^:\n]+)`)
	wordText   = text.MustCompile(`([^\s:,;'"()<>]*[./][^\s:,;'"()<>]*[^\s:,;'"()<>.])`)
	moduleText = text.MustCompile(`No module named '?([\w.]+)`)

	// inWorkDir matches the path of a work directory, which is named after its task and its attempt.
	inWorkDir = text.MustCompile(`^/.*/[0-9A-Za-z]{20,}-\d+/(task/project/)?`)

	// lacksMakefile matches errors from make that suggest a missing Makefile without naming it.
	lacksMakefile = text.MustCompile(`no makefile found|No rule to make target`)
)

// namedPaths returns the possible file paths in the "file not found" errors in stderr, starting
// with the last line.
func namedPaths(stderr string) (paths []string) {
	for _, line := range slices.Backward(strings.Split(stderr, "\n")) {
		if module := moduleText.FindStringSubmatch(line); module != nil {
			dir := strings.ReplaceAll(module[1], ".", "/")
			paths = append(paths, dir+".py", dir)
		}
		if strings.Contains(line, "not a git repository") {
			paths = append(paths, ".git")
		}
		if lacksMakefile.MatchString(line) {
			paths = append(paths, "Makefile")
		} else if !missingFile.MatchString(line) {
			continue
		}

		for _, form := range []*regexp.Regexp{quotedText(), fieldText(), wordText()} {
			for _, match := range form.FindAllStringSubmatch(line, -1) {
				paths = append(paths, inWorkDir.ReplaceAllString(match[1], ""))
			}
		}
	}
	return paths
}

// aboutUnsentFile returns advice if stderr mentions a missing file that exists locally but wasn't
// uploaded. Otherwise it returns "".
func (h *MissingFiles) aboutUnsentFile(stderr string, sent []transfer.InputFile) string {
	for _, file := range namedPaths(stderr) {
		if !jobflags.Exists(file) || !h.isUnsent(file, sent) {
			continue
		}

		if file == ".git" && h.project != nil { // -in would send its credentials too
			return "the git repository wasn't uploaded; hint: to upload it, don't skip .git with -gitignore or -exclude"
		}

		flag := file
		if h.project == nil && strings.Contains(path.Clean(file), "/") {
			flag += ":" + file
		}
		return h.unsentText(file, "upload it with -in "+tasks.QuoteWord(flag), flag)
	}
	return ""
}

// isUnsent reports whether a local file could be uploaded under its relative path, but wasn't.
func (h *MissingFiles) isUnsent(file string, sent []transfer.InputFile) bool {
	name, isInside := path.Clean(file), jobflags.StaysInside(file)
	if h.project != nil {
		name, isInside = projectdir.NameOf(h.project.Project, file)
		isInside = isInside && !h.project.Sends(name) && !h.project.SendsLink(name)
		isInside = isInside && !(name == ".git" && h.project.SendsRepository())
	}
	return isInside && name != "." && !slices.ContainsFunc(sent, func(in transfer.InputFile) bool { return covers(in, name) })
}

// unsentText returns the message for a local file that wasn't uploaded. how is the advice on
// uploading it. If adding one -in flag would fix the command, in is that flag's value. Otherwise it
// is empty.
func (h *MissingFiles) unsentText(file, how, in string) string {
	if h.o.IsInCacheDir(file) {
		return printable.Text(phrase.Shorten(file, 200)) + " wasn't uploaded, because of -cache-dir; " +
			"hint: that directory starts empty on each worker, so run the job that fills it"
	}

	kind := "file"
	if transfer.IsDir(transfer.InputFile{Path: file}) {
		kind = "directory"
	}

	message := printable.Text(fmt.Sprintf("%s is a local %s, and wasn't uploaded to the worker; hint: ", phrase.Shorten(file, 200), kind))
	how = printable.Text(how)
	switch {
	case jobflags.StaysInside(file) && file != ".git" && h.o.WorksAsProject():
		return message + how + "; hint: or upload the whole directory with: " + h.env.LineWith("-project")
	case in != "":
		return message + "upload it with: " + h.env.LineWith("-in", in)
	}
	return message + how
}

// aboutFileAbove returns advice if stderr mentions a missing ../ path that exists locally, outside
// the project. Otherwise it returns "".
func (h *MissingFiles) aboutFileAbove(stderr string) string {
	for _, file := range namedPaths(stderr) {
		file = path.Clean(file)
		if _, isInside := projectdir.NameOf(h.project.Project, file); isInside || !strings.HasPrefix(file, "../") || !jobflags.Exists(file) {
			continue
		}
		return h.outsideText(file, path.Clean(strings.Repeat("../", strings.Count(file, "../"))))
	}
	return ""
}

func (h *MissingFiles) outsideText(file, root string) string {
	return fmt.Sprintf("%s is outside the project, so it wasn't uploaded; hint: include it with: %s",
		printable.Text(phrase.Shorten(file, 200)), h.env.LineWith("-project-root", root))
}
