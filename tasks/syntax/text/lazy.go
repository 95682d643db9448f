package text

import (
	"regexp"
	"sync"
)

// Regexp is a regular expression that is compiled on first use. Its methods behave like the
// regexp.Regexp methods of the same name.
type Regexp func() *regexp.Regexp

// MustCompile returns a Regexp that compiles pattern on first use. If the pattern is invalid, its
// methods panic.
func MustCompile(pattern string) Regexp {
	return (&lazyPattern{pattern: pattern}).compiled
}

// lazyPattern takes fewer allocations than sync.OnceValue. Every command pays for them at its start.
type lazyPattern struct {
	pattern string
	once    sync.Once
	re      *regexp.Regexp
	err     error
}

func (p *lazyPattern) compiled() *regexp.Regexp {
	p.once.Do(func() { p.re, p.err = regexp.Compile(p.pattern) })
	if p.err != nil {
		panic(p.err)
	}
	return p.re
}

func (r Regexp) Match(b []byte) bool                    { return r().Match(b) }
func (r Regexp) MatchString(s string) bool              { return r().MatchString(s) }
func (r Regexp) FindSubmatch(b []byte) [][]byte         { return r().FindSubmatch(b) }
func (r Regexp) FindStringSubmatch(s string) []string   { return r().FindStringSubmatch(s) }
func (r Regexp) FindAllString(s string, n int) []string { return r().FindAllString(s, n) }
func (r Regexp) FindAllStringSubmatch(s string, n int) [][]string {
	return r().FindAllStringSubmatch(s, n)
}
func (r Regexp) ReplaceAll(b, with []byte) []byte       { return r().ReplaceAll(b, with) }
func (r Regexp) ReplaceAllString(s, with string) string { return r().ReplaceAllString(s, with) }
func (r Regexp) ReplaceAllStringFunc(s string, f func(string) string) string {
	return r().ReplaceAllStringFunc(s, f)
}
