package omit

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// findings collects what the walks from Filter.Survey have seen, for Report.
type findings struct {
	matched map[string]bool   // the patterns that have left out a file
	deeper  map[string]string // for each pattern, the first uploaded file that matches its deeperForm

	ignored     filetree.NameList // files that are uploaded although git ignores them
	ignoredSeen map[string]bool   // their paths
	unknown     string            // why git couldn't list the ignored files
	whole       string            // an ignored directory that is uploaded despite -gitignore

	said map[string]bool // the subjects that have already been reported
}

// These are keys in findings.said for the messages that aren't about a pattern. They can't collide,
// because no pattern consists only of slashes.
const (
	aboutIgnored = "/"
	aboutWhole   = "//"
)

func newFindings() findings {
	return findings{matched: map[string]bool{}, deeper: map[string]string{}, ignoredSeen: map[string]bool{}, said: map[string]bool{}}
}

// checkDeeper records an uploaded file if tar and rsync would have excluded it with the pattern
// text.
func (f *findings) checkDeeper(text, below, file string) {
	if form := deeperForm(text); form != "" && f.deeper[text] == "" && filetree.Matches(withoutFinalAny(form), below) {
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

// Report calls note with a warning for each finding that it hasn't reported yet. remedy is the
// option to suggest for leaving out ignored files. Ordinary patterns that have matched nothing are
// left to ReportUnmatched, because more directories may follow.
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
			found.say(note, text, fmt.Sprintf("-exclude %q%s", phrase.Shorten(text, 80), problem))
		}
	}
}

// ReportUnmatched warns about the patterns that have matched no file, unless Report has already
// explained them.
func (f *Filter) ReportUnmatched(note func(string)) {
	var unmatched []string
	for _, text := range f.exclude {
		if !f.findings.matched[text] && !f.findings.said[text] {
			f.findings.said[text] = true
			unmatched = append(unmatched, fmt.Sprintf("%q", phrase.Shorten(text, 80)))
		}
	}

	if len(unmatched) > 0 {
		note(fmt.Sprintf("-exclude %s %s no file in the -in directories and patterns",
			strings.Join(unmatched, ", "), phrase.Plural(len(unmatched), "matches", "match")))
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
