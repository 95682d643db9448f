// Package notfound reads from the standard error of a task which programs were not found. A pipe or a later command
// hides such a failure from the exit status.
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

// A line is matched only if it has one of these, because most output has none.
var keywords = []string{"not found", "No such file", "not recognized"}

// complaint captures the name. A missing file gets the same words as a missing program, so these count only after
// the name of a program that starts others, or after a verb.
var complaint = text.MustCompile(`command not found: ` + name + // zsh
	`|: ` + name + `: (?:command |cannot execute: required file )?not found\s*$` +
	`|(?:\b(?:env|xargs|find|g?make(?:\[\d+\])?|line \d+):|execute|run command|cannot run) ` + name + `: No such file` +
	`|^` + name + ` is not recognized as an internal`) // cmd

const name = `['‘]?([^\s:'‘’]{1,200})['’]?`

// Scanner collects the names. The zero value is ready, and several goroutines may use it.
type Scanner struct {
	mu    sync.Mutex // guards the fields below
	line  []byte     // the end of the unfinished one
	names []string
}

// Write is Add, and never fails.
func (s *Scanner) Write(p []byte) (int, error) {
	s.Add(p)
	return len(p), nil
}

// Add reads the next bytes.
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

// Names returns the first programs, each once.
func (s *Scanner) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.scan(s.line)
	return slices.Clone(s.names)
}
