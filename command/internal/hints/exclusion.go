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

// These keep a suggested line short.
const (
	maxExclusions = 5
	maxResent     = 3 // for each exclusion
)

// exclusion is a value of -exclude, with the entries of a project that it matches.
type exclusion struct {
	pattern    string
	isDir      bool
	inputBytes int64
	resent     []string // other files in the directory, which -in must then send to all tasks
	isUnfit    bool     // tasks would lack more than inputs
}

// ProjectInputs are the entries of a project that only the task of an input needs.
type ProjectInputs struct {
	listing *projectdir.Listing
	names   map[string]bool // of files and directories
	above   map[string]bool // the directories above them
	hasDirs bool

	exclusions map[string]*exclusion // by pattern
}

// NewProjectInputs returns the inputs with the given names in a project. It keeps and changes the map.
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

// dirsAbove returns the directories on the way to a name, from the top down.
func dirsAbove(name string) (dirs []string) {
	for i := range len(name) {
		if name[i] == '/' {
			dirs = append(dirs, name[:i])
		}
	}
	return dirs
}

// inputOf returns the input that is an entry or contains it, or "".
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

// ExcludeFlags returns flags that leave most of the inputs out of the project, and nothing else. It returns nil if a few
// flags cannot do that. flagsToSend returns those that send another file of a directory that is left out.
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

// exclusionsOf returns the exclusions that match an entry, the plainest first.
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

// patternOf returns the value of -exclude for one entry of a project.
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
		case x.isDir && p.above[e.Name]: // -in makes this directory again
		case x.isDir && canResend(e) && len(x.resent) < maxResent:
			x.resent = append(x.resent, e.Name)
		default:
			x.isUnfit = true
		}
	}
}

// cutsInput reports whether an exclusion would apply to an entry even when -in sends the directory of its input.
func cutsInput(x *exclusion, input, name string) bool {
	if name == input {
		return false
	}

	isWithin := strings.HasPrefix(x.pattern+"/", patternOf(input)+"/")
	return isWithin || x.pattern == patternOf(strings.TrimPrefix(name, input+"/"))
}

// canResend reports whether an entry is a file whose name has no meaning for -in.
func canResend(e projectdir.Entry) bool {
	isFile := !e.IsDir && e.Target == "" && !e.InRepository
	return isFile && !strings.ContainsAny(e.Name, `:{}*?[\`)
}

// widestExclusion returns the exclusion of an input's file that leaves out the most bytes. It returns nil for other entries.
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

// shortForm returns the pattern of a directory at the top without its slash, if no deeper entry has that name.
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
