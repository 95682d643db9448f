package hints

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
)

// These limits keep the suggested command short.
const (
	maxExclusions = 5
	maxResent     = 3 // for each exclusion
)

// exclusion is a candidate -exclude pattern, with a summary of the project entries that it matches.
type exclusion struct {
	pattern    string
	isDir      bool
	inputBytes int64
	resent     []string // matched files that aren't inputs, which -in must then send to all tasks
	isUnfit    bool     // it would remove something other than inputs that tasks may need
}

// ProjectInputs describes the files and directories in a project that are inputs of a map, so that
// each is needed by only one task. It is used to suggest -exclude flags.
type ProjectInputs struct {
	listing *projectdir.Listing
	names   map[string]bool // the input files and directories
	above   map[string]bool // their parent directories, at all levels
	hasDirs bool

	exclusions map[string]*exclusion // by pattern
}

// NewProjectInputs returns the ProjectInputs for the given names in a project. It takes ownership
// of the map, and modifies it.
func NewProjectInputs(listing *projectdir.Listing, names map[string]bool) *ProjectInputs {
	p := &ProjectInputs{listing: listing, names: names, above: map[string]bool{}, exclusions: map[string]*exclusion{}}

	for e := range listing.Entries {
		if e.Target != "" { // any task may read the link
			delete(names, path.Join(path.Dir(e.Name), e.Target))
		}
		p.hasDirs = p.hasDirs || e.IsDir && names[e.Name]
	}

	for name := range names {
		for _, dir := range dirsAbove(name) {
			p.above[dir] = true
		}
	}
	return p
}

// dirsAbove returns the parent directories of name, outermost first.
func dirsAbove(name string) (dirs []string) {
	for i := range len(name) {
		if name[i] == '/' {
			dirs = append(dirs, name[:i])
		}
	}
	return dirs
}

// inputOf returns the name of the input that e is or belongs to, or "" if there is none.
func (p *ProjectInputs) inputOf(e projectdir.Entry) string {
	if e.InRepository || e.Target != "" {
		return ""
	}

	for _, name := range append(dirsAbove(e.Name), e.Name) {
		if p.names[name] {
			return name
		}
	}
	return ""
}

// Bytes returns the size of all inputs.
func (p *ProjectInputs) Bytes() (total int64) {
	for e := range p.listing.Entries {
		if p.inputOf(e) != "" {
			total += e.Bytes
		}
	}
	return total
}

// ExcludeFlags suggests flags that exclude most of the inputs' bytes from the project, without
// losing any other file. It returns nil if that would take more than a few flags. If an excluded
// directory also contains other files, flagsToSend is called for the flags that upload each of
// them.
func (p *ProjectInputs) ExcludeFlags(flagsToSend func(name string) []string) (flags []string) {
	for e := range p.listing.Entries {
		p.count(e)
	}

	saved := map[*exclusion]int64{}
	for e := range p.listing.Entries {
		if x := p.widestExclusion(e); x != nil {
			saved[x] += e.Bytes
		}
	}

	chosen := slices.SortedFunc(maps.Keys(saved), func(a, b *exclusion) int {
		return cmp.Or(cmp.Compare(saved[b], saved[a]), strings.Compare(a.pattern, b.pattern))
	})

	var total int64
	for _, x := range chosen[:min(len(chosen), maxExclusions)] {
		total += saved[x]
		flags = append(flags, "-exclude", p.shortForm(x))
		for _, name := range x.resent {
			flags = append(flags, flagsToSend(name)...)
		}
	}

	if total <= p.Bytes()/2 {
		return nil
	}
	return flags
}

// exclusionsOf returns the candidate exclusions that match e, simplest first.
func (p *ProjectInputs) exclusionsOf(e projectdir.Entry) (all []*exclusion) {
	add := func(pattern string, isDir bool) {
		if p.exclusions[pattern] == nil {
			p.exclusions[pattern] = &exclusion{pattern: pattern, isDir: isDir}
		}
		all = append(all, p.exclusions[pattern])
	}

	dirs := dirsAbove(e.Name)
	for _, dir := range dirs {
		add(patternOf(dir), true)
	}

	// A pattern for files would also apply inside of the directories that -in sends.
	if p.hasDirs {
		return all
	}

	if suffix := omit.PatternQuoter.Replace(path.Ext(e.Name)); suffix != "" {
		add(path.Join(patternOf(path.Dir(e.Name)), "*"+suffix), false)
		for _, dir := range dirs {
			add(patternOf(dir)+"/**/*"+suffix, false)
		}
	}

	if !e.IsDir && p.names[e.Name] {
		add(patternOf(e.Name), false)
	}
	return all
}

// patternOf returns the -exclude pattern that matches exactly the named project entry.
func patternOf(name string) string { return "/" + omit.PatternQuoter.Replace(name) }

// count adds an entry to the exclusions that match it.
func (p *ProjectInputs) count(e projectdir.Entry) {
	input := p.inputOf(e)

	for _, x := range p.exclusionsOf(e) {
		switch {
		case input != "" && cutsInput(x, input, e.Name):
			x.isUnfit = true
		case input != "":
			x.inputBytes += e.Bytes
		case x.isDir && p.above[e.Name]: // -in recreates this directory
		case x.isDir && canResend(e) && len(x.resent) < maxResent:
			x.resent = append(x.resent, e.Name)
		default:
			x.isUnfit = true
		}
	}
}

// cutsInput reports whether x would still exclude the entry name when -in uploads the input
// directory that contains it.
func cutsInput(x *exclusion, input, name string) bool {
	if name == input {
		return false
	}

	isWithin := strings.HasPrefix(x.pattern+"/", patternOf(input)+"/")
	return isWithin || x.pattern == patternOf(strings.TrimPrefix(name, input+"/"))
}

// canResend reports whether e is a regular file whose name contains no characters that are special
// to -in.
func canResend(e projectdir.Entry) bool {
	isFile := !e.IsDir && e.Target == "" && !e.InRepository
	return isFile && !strings.ContainsAny(e.Name, `:{}*?[\`)
}

// widestExclusion returns the usable exclusion that matches e and saves the most bytes. It returns
// nil if there is none, or if e isn't a file of an input.
func (p *ProjectInputs) widestExclusion(e projectdir.Entry) (widest *exclusion) {
	if e.IsDir || p.inputOf(e) == "" {
		return nil
	}

	start := patternOf(p.listing.Project.Start) + "/"
	for _, x := range p.exclusionsOf(e) {
		hasStart := strings.HasPrefix(start, x.pattern+"/")
		if !x.isUnfit && !hasStart && x.isBetterThan(widest) {
			widest = x
		}
	}
	return widest
}

func (x *exclusion) isBetterThan(other *exclusion) bool {
	switch {
	case other == nil:
		return true
	case x.inputBytes != other.inputBytes:
		return x.inputBytes > other.inputBytes
	}
	return len(x.resent) < len(other.resent)
}

// shortForm returns x's pattern for display. For a top-level directory it drops the leading slash,
// unless a deeper entry has the same name.
func (p *ProjectInputs) shortForm(x *exclusion) string {
	name := x.pattern[1:]
	if !x.isDir || strings.ContainsAny(name, `/\`) {
		return x.pattern
	}

	for e := range p.listing.Entries {
		if strings.HasSuffix(e.Name, x.pattern) {
			return x.pattern
		}
	}
	return name
}
