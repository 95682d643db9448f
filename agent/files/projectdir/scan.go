package projectdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Options decide which files of a project are uploaded.
type Options struct {
	Filter   *omit.Filter
	MaxBytes int64 // default: project.DefaultMaxBytes

	// Outputs are the files to which this process writes its output.
	Outputs []fs.FileInfo

	// Apart holds the names of files to skip, because they are uploaded separately.
	Apart map[string]bool

	Note func(string)
	// Warn receives the warnings that results may be wrong. If it is nil, Note receives them.
	Warn func(string)
}

func (o *Options) warn(text string) {
	if o.Warn == nil {
		o.Note(text)
		return
	}
	o.Warn(text)
}

// Listing is the result of Scan: the entries of a project that are to be uploaded.
type Listing struct {
	Project *tasks.Project // the scanned project, with SentAt and Logs filled in

	Size project.Size // without the repositories

	RepositoryBytes int64

	top     string
	topInfo fs.FileInfo // the state of top when the scan began
	entries []entry     // in the order of project.Compare

}

type entry struct {
	name    string
	mode    fs.FileMode
	modTime time.Time
	stamp   changes.Stamp
	target  string // of a link

	// These two fields are set only for entries in a repository.
	source  string // the path to read the file from
	content []byte // if not nil, used instead of the file's contents

	isEmptied bool // a directory whose entries are left out

}

// Scan lists the current contents of a project. If the project exceeds the size limits, the error
// is a *TooLargeError.
func Scan(p tasks.Project, o Options) (*Listing, error) {
	top := filepath.FromSlash(p.Path)
	p.SentAt = nowOnDisk(top)
	p.Logs = slices.Clip(p.Logs)
	if name, isInside := NameOf(&p, p.Joblog); p.Joblog != "" && isInside {
		p.Logs = append(p.Logs, name)
	}

	s := &scanner{Listing: &Listing{Project: &p, top: top}, Options: o}
	s.tally = tally{start: p.Start, maxBytes: o.MaxBytes}
	s.walk = o.Filter.Survey(omit.Dir{Path: top, Name: "."})
	s.cache, _ = os.Stat(CacheDir(top))
	s.findOwnRepositories()

	if err := cmp.Or(s.addEntries("."), s.walk.Err(), s.checkInPlace()); err != nil {
		return nil, explainUnreadable(err)
	}
	if err := s.tally.check(); err != nil {
		return nil, err
	}

	s.Size = s.tally.total
	if s.isUnsorted {
		slices.SortFunc(s.entries, func(a, b entry) int { return project.Compare(a.name, b.name) })
	}

	s.report()
	s.reportRepositories()
	return s.Listing, nil
}

// nowOnDisk returns the current time according to the file system of dir, since a file server has
// its own clock.
func nowOnDisk(dir string) time.Time {
	probe, err := os.MkdirTemp(dir, filetree.TemporaryPrefix+"clock-")
	if err != nil {
		return time.Now()
	}
	defer os.Remove(probe)

	info, err := os.Lstat(probe)
	if err != nil {
		return time.Now()
	}
	return info.ModTime()
}

func explainUnreadable(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; hint: make it readable, or leave it out with -exclude", err)
	}
	return err
}

// Sends reports whether name is uploaded as a file, or as a directory with its contents. It returns
// false for a link, and for anything in a repository, which is uploaded only in part.
func (l *Listing) Sends(name string) bool {
	e := l.find(name)
	return name == "." || e != nil && project.RepositoryOf(name) == "" && !e.isEmptied && e.target == ""
}

// Emptied returns the directories whose entries are left out.
func (l *Listing) Emptied() (names []string) {
	for _, e := range l.entries {
		if e.isEmptied {
			names = append(names, e.name)
		}
	}
	return names
}

// SendsLink reports whether name is uploaded as a relative link to another place in the project.
func (l *Listing) SendsLink(name string) bool {
	e := l.find(name)
	return e != nil && filetree.LeadsInside(name, e.target)
}

func (l *Listing) find(name string) *entry {
	i, found := slices.BinarySearchFunc(l.entries, name, func(e entry, name string) int { return project.Compare(e.name, name) })
	if !found {
		return nil
	}
	return &l.entries[i]
}

func (l *Listing) checkInPlace() error { return filetree.CheckInPlace(l.top, l.topInfo) }

func (l *Listing) pathOf(name string) string { return filepath.Join(l.top, filepath.FromSlash(name)) }

// SendsRepository reports whether the .git at the top of the project is uploaded.
func (l *Listing) SendsRepository() bool { return l.find(".git") != nil }

func (l *Listing) sourceOf(e *entry) string { return cmp.Or(e.source, l.pathOf(e.name)) }

type scanner struct {
	*Listing
	Options
	walk  *omit.Walk
	cache fs.FileInfo   // the FileInfo of CacheDir, or nil
	above []fs.FileInfo // the directories that are being read

	objects project.Size // the total size of the git objects included so far
	lacks   []string     // a message for each repository that is uploaded without its full history

	tally      tally
	isUnsorted bool // a directory was read in several batches, so entries must be sorted

	outside, irregular filetree.NameList // links that lead out of the project; pipes, sockets and devices
}

// entriesAtOnce bounds the memory for reading a directory.
const entriesAtOnce = 16 << 10

func (s *scanner) addEntries(dir string) error {
	f, err := os.Open(s.pathOf(dir) + "/.") // the dot makes a pipe fail instead of blocking
	if wasRemoved(dir, err) {
		return nil
	}
	if err != nil {
		return &fs.PathError{Op: "open", Path: s.pathOf(dir), Err: errors.Unwrap(err)}
	}
	defer f.Close()

	self, err := f.Stat()
	if err != nil {
		return err
	}
	if dir == "." {
		s.topInfo = self
	}
	s.above = append(s.above, self)
	defer func() { s.above = s.above[:len(s.above)-1] }()

	for isFirst := true; !s.tally.hasSeenEnough(); isFirst = false {
		infos, err := f.Readdir(entriesAtOnce)
		if err == io.EOF || wasRemoved(dir, err) {
			break
		}
		if err != nil {
			return err
		}

		s.isUnsorted = s.isUnsorted || !isFirst
		if err := s.addSorted(dir, infos); err != nil {
			return err
		}
	}
	return nil
}

// wasRemoved reports whether err means that an entry was removed after its parent was listed. Other programs may be
// working in the project, so the scan continues without that entry. The project directory itself must exist.
func wasRemoved(name string, err error) bool { return name != "." && errors.Is(err, fs.ErrNotExist) }

func (s *scanner) addSorted(dir string, infos []fs.FileInfo) error {
	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return strings.Compare(a.Name(), b.Name()) })

	prefix := strings.TrimPrefix(dir+"/", "./")
	for i := 0; i < len(infos) && !s.tally.hasSeenEnough(); i++ {
		if err := s.add(prefix+infos[i].Name(), infos[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *scanner) add(name string, info fs.FileInfo) (err error) {
	if isAmong(info, s.Outputs) {
		s.Project.Logs = append(s.Project.Logs, name)
	}

	e := entry{name: name, isEmptied: s.walk.Omits(name)}
	if info.Name() == ".git" {
		if !e.isEmptied && !s.Apart[name] {
			s.addRepository(name)
		}
		return nil
	}
	if s.neverTravels(name, info) || e.isEmptied && !info.IsDir() {
		return nil
	}
	if info.Mode().Type() == fs.ModeSymlink {
		e.target, info, err = s.readLink(name, info)
		if wasRemoved(name, err) {
			return nil
		}
		if err != nil {
			return err
		}
	}

	e.mode = info.Mode() & (fs.ModeType | fs.ModePerm)
	e.modTime = info.ModTime()
	e.stamp = changes.StampOf(info)
	if e.mode.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
		s.irregular.Add(name)
		return nil
	}

	// Once the project is too large, only the sizes are needed, so drop the entries.
	s.tally.add(&e)
	if s.tally.fits(s.tally.total) {
		s.entries = append(s.entries, e)
	} else {
		s.entries = nil
	}

	if e.mode.IsDir() && !e.isEmptied {
		return s.addEntries(name)
	}
	return nil
}

func isAmong(info fs.FileInfo, files []fs.FileInfo) bool {
	return slices.ContainsFunc(files, func(other fs.FileInfo) bool { return os.SameFile(info, other) })
}

func (s *scanner) neverTravels(name string, info fs.FileInfo) bool {
	if info.Name() == project.BytecodeCache || slices.Contains(s.Project.CacheDirs, name) {
		return true
	}
	if info.IsDir() {
		return IsReserved(name) || os.SameFile(info, s.cache)
	}
	return s.Apart[name] || slices.Contains(s.Project.Logs, name)
}

// readLink returns a link's target and its FileInfo. If the file that it points to is to be
// uploaded instead (-links copy), it returns an empty target and that file's FileInfo.
func (s *scanner) readLink(name string, link fs.FileInfo) (target string, _ fs.FileInfo, err error) {
	if target, err = os.Readlink(s.pathOf(name)); err != nil {
		return "", nil, err
	}

	target = filepath.ToSlash(target)
	if s.leadsInside(name, target) {
		return target, link, nil
	}

	info, err := os.Stat(s.pathOf(name))
	if err != nil {
		return target, link, nil
	}
	if s.walk.CopiesLinks() && !isAmong(info, s.above) {
		return "", info, nil
	}

	// Don't warn about links to programs. A virtual environment links to its interpreter, which the
	// worker probably has.
	if isProgram := info.Mode().IsRegular() && info.Mode()&0o111 != 0; !isProgram {
		s.outside.Add(name)
	}
	return target, link, nil
}

func (s *scanner) leadsInside(name, target string) bool {
	if !filepath.IsAbs(target) {
		return filetree.LeadsInside(name, target)
	}

	_, isInside := NameOf(s.Project, target)
	return isInside
}

func (s *scanner) report() {
	if s.outside.Count > 0 {
		s.Note(fmt.Sprintf("symbolic links that point outside the project are uploaded as links: %s; hint: to upload their targets, add -links copy", s.outside))
	}
	if s.irregular.Count > 0 {
		s.Note(fmt.Sprintf("pipes, sockets and devices aren't uploaded: %s", s.irregular))
	}
}
