//go:build linux

package main

import (
	"math/rand/v2"
	"strings"
)

// situation is something that a user does in a directory, which is empty at first.
type situation struct {
	name   string // FAMILY/NAME
	steps  func(*dice) []step
	worker workerKind

	// staysOnWorker lists the directories that only the local run has.
	staysOnWorker []string
}

func (s situation) family() string {
	family, _, _ := strings.Cut(s.name, "/")
	return family
}

// dice makes the choices of one situation.
type dice struct {
	*rand.Rand
	seed    uint64
	scratch string // a directory in which to try steps out
}

func (d *dice) oneOf(words ...string) string { return words[d.IntN(len(words))] }

// fileNames returns two or more different names, as people choose them.
func (d *dice) fileNames() []string {
	names := []string{"a.txt", "B.txt", "my notes.txt", "résumé.txt", "it's.txt", ".hidden", "run (2).log", "x=1,y=2"}
	d.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names[:2+d.IntN(4)]
}

// size returns a number of bytes. Small, medium and large files travel in different ways.
func (d *dice) size() string { return d.oneOf("0", "100", "70000", "1100000", "5000000") }
