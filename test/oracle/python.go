//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// python is that of the distribution, which has cloudpickle.
const python = "/usr/bin/python3 -B"

// pythonSituations returns a situation for each row of the table in situations.py, which lies in the directory scripts.
func pythonSituations(scripts string) ([]situation, error) {
	list := exec.Command("sh", "-c", python+" situations.py list")
	list.Dir = scripts
	list.Stderr = os.Stderr
	names, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the situations of Python: %w", err)
	}

	var situations []situation
	for name := range strings.FieldsSeq(string(names)) {
		steps := func(d *dice) []step {
			return []step{local("cp " + quote(scripts) + "/*.py ."), runScript(d, name)}
		}
		situations = append(situations, situation{name: "python/" + name, steps: steps})
	}
	return situations, nil
}

func runScript(d *dice, name string) step {
	// The functions and classes of a script travel by value, and those of a module as source.
	script := d.oneOf("situations.py", "-c 'import situations; situations.main()'")

	line := fmt.Sprintf("%s %s %s %d", python, script, name, d.seed)
	return step{here: line + " here", pool: line + " pool"}
}
