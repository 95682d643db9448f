package home

import (
	"os"
	"path/filepath"
)

// The number of an agent gives it its socket and its default name. It is usually that of its state directory. But a program that has
// ended must not cost a new `scagent agent` the name of the host. So that agent swaps numbers with a program in directory 1, for good.

// numbering is the directory that has swapped its number with directory 1, or 1.
type numbering int

// readNumbering returns the numbering of the state directories in base. Hosts that share them have their own.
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

// maySwap reports whether an agent that gets the directory n should try the number 1.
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
