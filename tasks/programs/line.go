package programs

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// The tokens of a line for sh.
const (
	comment     = `#[^\n]*`
	redirection = `[0-9]*[<>]+[&|]?`
	operator    = `(?:&&|\|\|?)\s*|[;&()\n]` // a line continues after a pipe, && and ||
	quoted      = `\\.|'[^']*'|"(?:[^"\\]|\\.)*"|` + "`[^`]*`"
	expansion   = `\$\(\(.*?\)\)|\$\{[^}]*\}`
	word        = `(?:` + quoted + `|` + expansion + `|[^\s;&|()<>])+`
)

var (
	token         = text.MustCompile(`(?s)\\\n|` + comment + `|` + redirection + `|` + operator + `|` + word)
	isRedirection = text.MustCompile(`^` + redirection + `$`)
	assignment    = text.MustCompile(`^\w+=`)
	changesPath   = text.MustCompile(`^["']?PATH(\+?=|$)`)

	// plainName matches a name for PATH, or an absolute path. A relative path names a file of the task.
	plainName = text.MustCompile(`^(\w[\w.+-]*|/[\w.+/-]+)$`)
)

// builtins need no program, although a host may have one of that name.
var builtins = strings.Fields(`: bg break cd continue declare echo export false fc fg getopts jobs kill let local printf pwd read
	readonly set shift times trap true typeset ulimit umask unalias unset wait`)

// barriers are commands after which a word may mean something else, or may run only where its program exists.
var barriers = strings.Fields(`. [ [[ alias case command eval exit function hash if return source test type whereis which`)

// InLine returns the programs that a line for sh calls by plain words, each once. In doubt it omits a word: it skips
// commands that are joined by ||, and stops at a condition, a function, a here-document or a change of PATH.
func InLine(line string) []string { return slices.DeleteFunc(commandWords(line), isScript) }

// commandWords is InLine with the relative paths.
func commandWords(line string) []string {
	s := scanner{atCommand: true}
	for _, t := range token.FindAllString(line, -1) {
		s.read(t)
	}
	s.endList()
	return s.names
}

// scanner collects the programs in the tokens of a line.
type scanner struct {
	names   []string
	stopped bool // a barrier has passed

	list        []string // the programs since the last separator outside of groups and loops
	hasFallback bool     // the list has ||
	depth       int      // of groups and loops

	atCommand bool // the next word names a command
	previous  string
}

func (s *scanner) read(t string) {
	if t == "\\\n" || t[0] == '#' {
		return
	}

	switch trimmed := strings.TrimSpace(t); {
	case t == ";", t == "\n", trimmed == "&":
		s.atCommand = true
		if s.depth == 0 {
			s.endList()
		}
	case trimmed == "|", trimmed == "&&":
		s.atCommand = true
	case trimmed == "||":
		s.hasFallback = true
		s.atCommand = true
	case t == "(":
		s.openParenthesis()
	case t == ")":
		s.depth = max(s.depth-1, 0)
		s.atCommand = false
	case isRedirection.MatchString(t):
		s.stopped = s.stopped || strings.HasSuffix(t, "<<")
	case isRedirection.MatchString(s.previous): // t is its file
	case changesPath.MatchString(t):
		s.stopped = true
	case s.atCommand && !assignment.MatchString(t):
		s.command(t)
	}
	s.previous = t
}

// openParenthesis begins a subshell or a substitution. After another word it defines a function or an array.
func (s *scanner) openParenthesis() {
	isSubstitution := strings.HasSuffix(s.previous, "$") || isRedirection.MatchString(s.previous)
	isSubshell := s.atCommand && s.previous != "(" && !strings.HasSuffix(s.previous, "=")
	if !isSubstitution && !isSubshell {
		s.list = nil
		s.stopped = true
	}

	s.depth++
	s.atCommand = true
}

// command reads the first word of a command.
func (s *scanner) command(name string) {
	switch name {
	case "!", "exec", "time", "do":
		return
	case "{", "while", "until":
		s.depth++
		return
	}

	s.atCommand = false
	switch {
	case name == "for", name == "select":
		s.depth++
	case name == "}", name == "done":
		s.depth = max(s.depth-1, 0)
	case slices.Contains(barriers, name):
		s.stopped = true
	case s.stopped, slices.Contains(builtins, name):
	case plainName.MatchString(name), isScript(name):
		s.list = append(s.list, name)
	}
}

func (s *scanner) endList() {
	for _, name := range s.list {
		if !s.hasFallback && !slices.Contains(s.names, name) {
			s.names = append(s.names, name)
		}
	}

	s.list = nil
	s.hasFallback = false
}
