package home

import (
	"os"
	"path/filepath"
)

// An agent's number determines its socket and its default name. It is usually the number of its
// state directory. However, a program that once used directory 1 must not keep a new `scagent
// agent` from being named after the host. That agent therefore swaps numbers with directory 1,
// permanently.

// numbering maps state directories to agent numbers. Its value is the directory that has swapped
// numbers with directory 1, or 1 if none has.
type numbering int

// readNumbering returns this host's numbering of the state directories in base. Hosts that share
// base each have their own numbering.
func (h *Home) readNumbering(base string) numbering {
	for _, n := range numbersIn(base) {
		if dir := numbered(base, n); readOwnerFile(dir).IsFirst && h.isHere(dir) {
			return numbering(n)
		}
	}
	return 1
}

// of returns the number for the agent in directory n.
func (first numbering) of(n int) int {
	switch n {
	case int(first):
		return 1
	case 1:
		return int(first)
	}
	return n
}

// maySwap reports whether an agent that takes directory n should try to swap numbers with directory
// 1. That is so for a new, unnamed `scagent agent` if directory 1 belongs to a program.
func (first numbering) maySwap(o *Options, base string, n int) bool {
	isUnnamedAgent := o.Owner != nil && o.Owner.Program == Command && o.Owner.Name == ""
	if first != 1 || n == 1 || !isUnnamedAgent {
		return false
	}

	_, err := os.Lstat(filepath.Join(numbered(base, n), "node.key"))
	hasStoredName := err == nil

	ofFirst, _ := ReadOwner(numbered(base, 1))
	return !hasStoredName && ofFirst.isProgram()
}
