// Package notfound scans a task's standard error for reports of programs that were not found. The
// exit status doesn't reveal such a failure if a pipe or a later command follows.
package notfound

import (
	"bytes"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	maxNames     = 16
	maxLineBytes = 1 << 10
)

// keywords is a cheap filter. Most output contains none of them, and is never matched against the
// regular expression.
var keywords = []string{"not found", "No such file", "not recognized"}

// complaint matches an error about a missing program, and captures the program's name. "No such
// file" is also printed for missing data files, so it matches only after the name of a program that
// starts others, such as env, after a shell's line number, or after a verb such as "execute".
var complaint = text.MustCompile(`command not found: ` + name + // zsh
	`|: ` + name + `: (?:command |cannot execute: required file )?not found\s*$` +
	`|(?:\b(?:env|xargs|find|g?make(?:\[\d+\])?|line \d+):|execute|run command|cannot run) ` + name + `: No such file` +
	`|^` + name + ` is not recognized as an internal`) // cmd

const name = `['‘]?([^\s:'‘’]{1,200})['’]?`

// Scanner collects the names of missing programs from a stream of error output. The zero value is
// ready to use, and it is safe for concurrent use.
type Scanner struct {
	mu    sync.Mutex // guards the fields below
	line  []byte     // the tail of the current, unfinished line
	names []string
}

// Write implements io.Writer by calling Add. It never fails.
func (s *Scanner) Write(p []byte) (int, error) {
	s.Add(p)
	return len(p), nil
}

// Add scans the next bytes of the output.
func (s *Scanner) Add(p []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if first, rest, hasEnd := bytes.Cut(p, []byte{'\n'}); hasEnd {
		s.extendLine(first)
		s.scan(s.line)
		s.line = s.line[:0]

		whole := bytes.LastIndexByte(rest, '\n') + 1
		s.scan(rest[:whole])
		p = rest[whole:]
	}
	s.extendLine(p)
}

func (s *Scanner) extendLine(p []byte) {
	s.line = append(s.line, endOf(p)...)
	s.line = append(s.line[:0], endOf(s.line)...)
}

func endOf(line []byte) []byte { return line[max(0, len(line)-maxLineBytes):] }

func (s *Scanner) scan(lines []byte) {
	if len(s.names) >= maxNames || !hasKeyword(lines) {
		return
	}

	for line := range bytes.Lines(lines) {
		if len(s.names) >= maxNames || !hasKeyword(line) {
			continue
		}

		match := complaint.FindSubmatch(endOf(line))
		if match == nil {
			continue
		}
		if found := string(bytes.Join(match[1:], nil)); !slices.Contains(s.names, found) {
			s.names = append(s.names, found)
		}
	}
}

func hasKeyword(b []byte) bool {
	return slices.ContainsFunc(keywords, func(word string) bool { return bytes.Contains(b, []byte(word)) })
}

// Names returns the missing programs found so far, without duplicates. There are at most maxNames.
func (s *Scanner) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.scan(s.line)
	return slices.Clone(s.names)
}
