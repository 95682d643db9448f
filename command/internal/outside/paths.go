package outside

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// namesPerLevel is how many paths Add reports before it switches to reporting the directories one
// level up.
const namesPerLevel = 10

// Paths collects paths outside the current directory. Only one goroutine may use it.
type Paths struct {
	here    string
	covered map[string]bool // the real paths of here and of everything reported
	names   []string        // the descriptions that Take hasn't returned yet

	// levelsUp is how many directories Add goes up from a path, to report that directory instead. A
	// pattern or a list can yield any number of paths, and none may go unmentioned, so later ones
	// are summarized by their parent directories.
	levelsUp int
	atLevel  int // the number of paths reported at the current levelsUp
}

// NewPaths returns an empty collection.
func NewPaths() *Paths {
	dir, _ := os.Getwd() // without it, all absolute paths are outside
	here := resolve(dir)
	return &Paths{here: here, covered: map[string]bool{here: true}}
}

// Name adds a path that an option gives directly, which is never summarized by its parent
// directory. text is what to show the user: the path, or a pattern for files below it.
func (p *Paths) Name(path, text string) {
	for _, target := range p.targets(path) {
		name := p.describe(path, text, target)
		if !p.isInside(target) && !slices.Contains(p.names, name) {
			p.record(target, name)
		}
	}
}

// Add adds a path that may be one of many, such as a match of a pattern. It ignores paths that are
// inside the current directory or already reported. After every namesPerLevel paths, it reports
// directories one level higher.
func (p *Paths) Add(path string) {
	for _, target := range p.targets(path) {
		if p.isCovered(target) {
			continue
		}

		name := p.describe(path, path, target)
		for range p.levelsUp {
			target = filepath.Dir(target)
			name = "files below " + tasks.QuoteWord(target)
		}
		p.record(target, name)

		p.atLevel++
		if p.atLevel == namesPerLevel {
			p.goUp()
		}
	}
}

// Take returns the paths added since the last call, as a comma-separated list for a message.
func (p *Paths) Take() string {
	if p.atLevel > 0 { // later paths need another message, so summarize them more
		p.goUp()
	}

	list := strings.Join(p.names, ", ")
	p.names = nil
	return list
}

func (p *Paths) goUp() {
	p.levelsUp++
	p.atLevel = 0
}

func (p *Paths) record(target, name string) {
	p.covered[target] = true
	p.names = append(p.names, name)
}

func (p *Paths) isInside(target string) bool {
	below, err := filepath.Rel(p.here, target)
	return err == nil && filepath.IsLocal(below)
}

func (p *Paths) isCovered(target string) bool {
	for !p.covered[target] {
		above := filepath.Dir(target)
		if above == target {
			return false
		}
		target = above
	}
	return true
}

// describe formats text for the message, followed by "-> TARGET" if a symbolic link redirects path.
func (p *Paths) describe(path, text, target string) string {
	if filepath.Clean(join(p.here, path)) == target {
		return tasks.QuoteWord(text)
	}
	return tasks.QuoteWord(text) + " -> " + tasks.QuoteWord(target)
}
