package outside

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// namesPerLevel is how many paths Add names before it goes one directory up.
const namesPerLevel = 10

// Paths collects paths outside the current directory. Only one goroutine may use it.
type Paths struct {
	here    string
	covered map[string]bool // the real paths of here and of all that was named
	names   []string        // that Take has not returned

	// A pattern or a list can give any number of paths. None may go unmentioned, so later ones are named by the
	// directories above them.
	levelsUp int
	atLevel  int // the number of names with these levelsUp
}

// NewPaths returns an empty collection.
func NewPaths() *Paths {
	dir, _ := os.Getwd() // without it, all absolute paths are outside
	here := resolve(dir)
	return &Paths{here: here, covered: map[string]bool{here: true}}
}

// Name adds a path that an option names. text is the path, or a pattern for files below it.
func (p *Paths) Name(path, text string) {
	for _, target := range p.targets(path) {
		name := p.describe(path, text, target)
		if !p.isInside(target) && !slices.Contains(p.names, name) {
			p.record(target, name)
		}
	}
}

// Add adds one of many paths.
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

// Take returns the paths that were added since the last call, as a list for people.
func (p *Paths) Take() string {
	if p.atLevel > 0 { // the next ones need a further message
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

// describe returns the text for a path, with its target if a link leads there.
func (p *Paths) describe(path, text, target string) string {
	if filepath.Clean(join(p.here, path)) == target {
		return tasks.QuoteWord(text)
	}
	return tasks.QuoteWord(text) + " -> " + tasks.QuoteWord(target)
}
