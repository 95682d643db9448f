package projectdir

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
)

// The limits of a project.
const (
	DefaultMaxBytes = 2 << 30
	MaxFiles        = 200_000
)

// maxNamed is how many entries an error names.
const maxNamed = 5

// TooLargeError is the error for a project above a limit.
type TooLargeError struct {
	Bytes           int64
	HasTooManyFiles bool

	// Exclude has patterns without whose matches the project fits. It is empty if a few patterns are not enough.
	Exclude []string

	text string
}

func (e *TooLargeError) Error() string { return e.text }

// share is the size of an entry with all below it.
type share struct {
	name  string
	files int
	bytes int64
}

func (s share) String() string {
	return fmt.Sprintf("%s in %s %s", humanize.IBytes(uint64(s.bytes)), humanize.Comma(int64(s.files)), tasks.Plural(s.files, "file", "files"))
}

// Size describes the files for people, as in "12 MiB in 340 files".
func (l *Listing) Size() string { return share{files: l.Files, bytes: l.Bytes}.String() }

func (l *Listing) checkSize(maxBytes int64) error {
	load := func(s share) float64 { return max(float64(s.files)/MaxFiles, float64(s.bytes)/float64(maxBytes)) }
	rest := share{files: l.Files, bytes: l.Bytes}
	if load(rest) <= 1 {
		return nil
	}

	shares := l.shares()
	slices.SortStableFunc(shares, func(a, b share) int { return cmp.Compare(load(b), load(a)) })

	e := &TooLargeError{Bytes: l.Bytes, HasTooManyFiles: l.Files > MaxFiles}
	var largest []string
	for _, s := range shares[:min(len(shares), maxNamed)] {
		largest = append(largest, fmt.Sprintf("%.80s (%s)", s.name, s))
		if load(rest) > 1 {
			e.Exclude = append(e.Exclude, "/"+omit.PatternQuoter.Replace(s.name))
			rest.files -= s.files
			rest.bytes -= s.bytes
		}
	}
	if load(rest) > 1 {
		e.Exclude = nil
	}

	limit := humanize.IBytes(uint64(maxBytes))
	if e.HasTooManyFiles {
		limit = humanize.Comma(MaxFiles) + " files"
	}
	size := l.Size()
	if l.Files >= maxScanned {
		size = "at least " + size
	}
	e.text = fmt.Sprintf("the project has %s, and the limit is %s; the largest parts are %s", size, limit, strings.Join(largest, ", "))
	return e
}

// shares returns the entries at the top. The directories on the way to the start cannot be left out, so their entries count.
func (l *Listing) shares() (shares []share) {
	for _, e := range l.entries {
		if strings.HasPrefix(l.Project.Start+"/", e.name+"/") {
			continue
		}
		if len(shares) == 0 || !strings.HasPrefix(e.name, shares[len(shares)-1].name+"/") {
			shares = append(shares, share{name: e.name})
		}

		if last := &shares[len(shares)-1]; !e.mode.IsDir() {
			last.files++
			last.bytes += e.stamp.Size
		}
	}
	return shares
}
