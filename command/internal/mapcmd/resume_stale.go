package mapcmd

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// maxNamedFiles is how many changed files a message lists.
const maxNamedFiles = 5

// staleCheck finds the files of skipped inputs that have changed since their tasks started. A joblog has no hashes,
// so the times of the files decide.
type staleCheck struct {
	o      *mapOptions
	finder *taskbuild.Builder
	times  *loggedTimes
	begun  time.Time // when this command started

	firstStart int64 // the earliest start of a skipped task, in Unix milliseconds; 0 if none
	own        changedFiles
}

func newStaleCheck(o *mapOptions, id *identity) *staleCheck {
	return &staleCheck{o: o, finder: o.Finder(), times: newLoggedTimes(id), begun: time.Now(), own: changedFiles{}}
}

// addSkipped checks whether the files that are specific to a skipped input have changed since its
// task started.
func (s *staleCheck) addSkipped(in *replacement.Input) {
	start, known := s.times.startOf(in)
	if !known {
		return
	}
	if s.firstStart == 0 || start < s.firstStart {
		s.firstStart = start
	}

	sent, _ := s.o.each.filesOf(in) // the input is skipped even if its file names are invalid
	for _, file := range s.find(sent, s.o.each.stdin.Fill(in, asIs)) {
		if s.isNewer(file, start) && !s.mayBeOwnResult(file, in) {
			s.own.add(file)
		}
	}

	for _, file := range s.namedInProject(in) {
		if s.isNewer(file, start) {
			s.own.add(file)
		}
	}
}

// namedInProject returns the project files that an input or its command mentions. Result files
// don't appear as changed, because their modification time is when their task was submitted.
func (s *staleCheck) namedInProject(in *replacement.Input) (files []datedFile) {
	if !s.o.HasProject() {
		return nil
	}

	for _, word := range append(s.times.id.words(in), in.Text) {
		if st, err := os.Stat(word); err == nil && st.Mode().IsRegular() {
			files = append(files, datedFile{Path: word, ModTime: st.ModTime()})
		}
	}
	return slices.DeleteFunc(files, s.isJoblog)
}

// changedShared returns the files shared by all tasks that have changed since the earliest skipped
// task started.
func (s *staleCheck) changedShared() changedFiles {
	changed := changedFiles{}
	for _, file := range s.find(s.o.SentFiles(), s.o.ProgramFile(), s.o.stdinFile) {
		isResult := file.InDirectory && s.mayBeResult(file)
		if s.isNewer(file, s.firstStart) && !isResult {
			changed.add(file)
		}
	}
	return changed
}

// find returns the files for values of -in, and for further paths, which may be empty.
func (s *staleCheck) find(sent []transfer.InputFile, paths ...string) (files []datedFile) {
	for _, path := range paths {
		if path != "" {
			sent = append(sent, transfer.InputFile{Path: path})
		}
	}

	for _, in := range sent {
		files = append(files, datedFiles(s.finder, in)...)
	}
	return slices.DeleteFunc(files, s.isJoblog)
}

// isJoblog reports whether file is the joblog itself, which may lie in an uploaded directory.
func (s *staleCheck) isJoblog(file datedFile) bool {
	if filepath.Base(file.Path) != filepath.Base(s.o.joblog) {
		return false
	}

	found, foundErr := os.Stat(file.Path)
	log, logErr := os.Stat(s.o.joblog)
	return foundErr == nil && logErr == nil && os.SameFile(found, log)
}

// isNewer reports whether file was modified after start, but before this command began. A later
// time means a new result or a wrong clock.
func (s *staleCheck) isNewer(file datedFile, start int64) bool {
	return file.ModTime.UnixMilli() > start && !file.ModTime.After(s.begun)
}

// mayBeResult reports whether file was modified while a logged task was running, and so may be that
// task's result. Result files keep the modification time that they had on the worker.
func (s *staleCheck) mayBeResult(file datedFile) bool {
	hasResults := len(s.o.Outputs)+len(s.o.each.results) > 0
	return hasResults && s.times.ranAt(file.ModTime)
}

// mayBeOwnResult reports whether one of an input's files may also be its result, as with -in {}
// -out {}.
func (s *staleCheck) mayBeOwnResult(file datedFile, in *replacement.Input) bool {
	if !s.mayBeResult(file) {
		return false
	}
	if file.InDirectory || slices.ContainsFunc(s.o.each.results, jobflags.InputPath.IsPattern) {
		return true
	}

	isItsPlace := func(p delivery.Place) bool { return filepath.Clean(p.Here) == filepath.Clean(file.Path) }
	return slices.ContainsFunc(s.o.each.resultPlaces(in, s.o.OutDir), isItsPlace)
}

// report passes a message about the changed files to note, if there are any. It is called after the last input.
func (s *staleCheck) report(note func(string)) {
	if s.firstStart == 0 {
		return
	}

	var parts []string
	if shared := s.changedShared(); len(shared) > 0 {
		parts = append(parts, shared.String()+" (for all inputs)")
	}
	if len(s.own) > 0 {
		parts = append(parts, s.own.String())
	}
	if len(parts) == 0 {
		return
	}

	note(fmt.Sprintf("skipped inputs whose files have changed since they ran: %s; hint: %s", strings.Join(parts, ", "), s.remedy()))
}

func (s *staleCheck) remedy() string {
	switch {
	case s.o.HasProject(): // -reuse can't be used with -project
		return "to run them again, remove their lines from the log"
	case s.o.resumeFailed:
		return "to run what has changed, use -reuse instead of -resume-failed"
	}
	return "to run what has changed, use -reuse instead of -resume"
}

// changedFiles is a set of paths.
type changedFiles map[string]bool

func (c changedFiles) add(file datedFile) { c[filepath.Clean(file.Path)] = true }

// String lists the first maxNamedFiles paths, and says how many more there are.
func (c changedFiles) String() string {
	var names []string
	for _, path := range slices.Sorted(maps.Keys(c)) {
		if len(names) == maxNamedFiles {
			return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(c)-maxNamedFiles)
		}
		names = append(names, phrase.Shorten(path, 200))
	}
	return strings.Join(names, ", ")
}
