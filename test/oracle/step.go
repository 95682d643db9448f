//go:build linux

package main

import (
	"fmt"
	"strings"
)

// step is two lines of sh that should have the same effect.
type step struct {
	here, pool string

	// mayFail allows any status here. Otherwise a mistyped line would pass, because it fails on all sides.
	mayFail bool

	// mishap may be nil. The line of such a step must have the same effect if it runs twice.
	mishap *mishap
}

// local runs a line on the user's host on all sides.
func local(line string) step {
	return step{here: line, pool: line}
}

// submit runs a line as one task.
func submit(line string, flags ...string) step {
	command := append([]string{"scagent submit -project"}, flags...)
	return step{here: line, pool: strings.Join(command, " ") + " -shell " + quote(line)}
}

// submitWords runs a program without -shell. The user's shell expands the words.
func submitWords(words string) step {
	return step{here: words, pool: "scagent submit -project -- " + words}
}

// mapOver runs a line for each input, which replaces {}. No task may depend on the changes of another.
// The status is the number of tasks that have failed.
func mapOver(line string, inputs []string) step {
	here := "failed=0\n"
	for _, input := range inputs {
		task := strings.ReplaceAll(line, "{}", quote(input))
		here += undoneOnFailure(task) + " || failed=$((failed + 1))\n"
	}

	return step{
		here: here + "exit $failed",
		pool: fmt.Sprintf("scagent map -project -k -shell %s ::: %s", quote(line), quote(inputs...)),
	}
}

// submitFailing runs a line that may fail, and then changes nothing.
func submitFailing(line string) step {
	return step{here: undoneOnFailure(line), pool: submit(line).pool, mayFail: true}
}

// undoneOnFailure returns a command that runs a line, and restores the current directory if it fails.
func undoneOnFailure(line string) string {
	return fmt.Sprintf(`(
		saved=$(mktemp -d)
		trap 'rm -rf "$saved"' EXIT
		cp -a . "$saved"
		sh -c %s && exit
		status=$?
		find . -mindepth 1 -delete
		cp -a "$saved/." .
		exit $status
	)`, quote(line))
}

// failing marks a step whose status need not be 0.
func (s step) failing() step {
	s.mayFail = true
	return s
}

// after puts a command of the user's shell before a step, such as cd or umask.
func (s step) after(command string) step {
	s.here = command + " || exit; " + s.here
	s.pool = command + " || exit; " + s.pool
	return s
}

// quote returns words as sh reads them.
func quote(words ...string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, "'"+strings.ReplaceAll(word, "'", `'\''`)+"'")
	}
	return strings.Join(quoted, " ")
}
