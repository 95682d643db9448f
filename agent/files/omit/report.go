package omit

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// findings is what the surveys of a Filter have seen.
type findings struct {
	matched map[string]bool   // the patterns that have left out a file
	deeper  map[string]string // by pattern, the first file that travels although it matches the deeperForm

	ignored     tree.NameList   // files that travel although git ignores them
	ignoredSeen map[string]bool // their paths
	unknown     string          // why the ignored files are not known
	whole       string          // an ignored directory that travels in spite of -gitignore

	said map[string]bool // the subjects of the messages so far
}

// Subjects of messages, beside the patterns. No pattern has only slashes.
const (
	aboutIgnored = "/"
	aboutWhole   = "//"
)

func newFindings() findings {
	return findings{matched: map[string]bool{}, deeper: map[string]string{}, ignoredSeen: map[string]bool{}, said: map[string]bool{}}
}

// checkDeeper records a file that travels, if tar and rsync would apply a pattern to it.
func (f *findings) checkDeeper(text, below, file string) {
	if form := deeperForm(text); form != "" && f.deeper[text] == "" && tree.Matches(withoutFinalAny(form), below) {
		f.deeper[text] = file
	}
}

// isBelowIgnored reports whether a file, or a directory above it, is in the list of ignored files.
func (f *findings) isBelowIgnored(file string) bool {
	for !f.ignoredSeen[file] {
		above := filepath.Dir(file)
		if above == file {
			return false
		}
		file = above
	}
	return true
}

func (f *findings) addIgnored(file string) {
	f.ignoredSeen[file] = true
	f.ignored.Add(file)
}

// Report passes the findings so far to note. It says each of them once. remedy names the options that leave out
// ignored files. A plain pattern that has matched nothing is left to ReportUnmatched, because more directories may follow.
func (f *Filter) Report(note func(string), remedy string) {
	found := &f.findings
	switch {
	case found.ignored.Count > 0:
		found.say(note, aboutIgnored, fmt.Sprintf("files that git ignores are uploaded too: %s; hint: leave them out with %s", found.ignored, remedy))
	case found.unknown != "":
		found.say(note, aboutIgnored, found.unknown+"; hint: leave them out with -exclude")
	}
	if found.whole != "" {
		found.say(note, aboutWhole, fmt.Sprintf("uploading %s although git ignores it, because you listed it with -in", found.whole))
	}

	for _, text := range f.exclude {
		if problem := found.problemOf(text); problem != "" {
			found.say(note, text, fmt.Sprintf("-exclude %q%s", tasks.Shorten(text, 80), problem))
		}
	}
}

// ReportUnmatched names the patterns that have left out no file, unless Report has explained them.
func (f *Filter) ReportUnmatched(note func(string)) {
	var unmatched []string
	for _, text := range f.exclude {
		if !f.findings.matched[text] && !f.findings.said[text] {
			f.findings.said[text] = true
			unmatched = append(unmatched, fmt.Sprintf("%q", tasks.Shorten(text, 80)))
		}
	}

	if len(unmatched) > 0 {
		note(fmt.Sprintf("-exclude %s %s no file in the -in directories and patterns",
			strings.Join(unmatched, ", "), tasks.Plural(len(unmatched), "matches", "match")))
	}
}

// problemOf returns the end of a sentence about a pattern that does not work as in other programs, or "".
func (f *findings) problemOf(text string) string {
	switch {
	case foreignClass(text) != "":
		return ": " + foreignClass(text)
	case f.deeper[text] != "":
		return fmt.Sprintf(" matches only at the top of an -in directory, so %.200q is uploaded; hint: to match at any depth, use %q", f.deeper[text], deeperForm(text))
	case !f.matched[text] && foreignSyntax(text) != "":
		return " matches no file: " + foreignSyntax(text)
	}
	return ""
}

// say passes a message to note, unless there was one about the subject.
func (f *findings) say(note func(string), subject, message string) {
	if !f.said[subject] {
		f.said[subject] = true
		note(message)
	}
}
