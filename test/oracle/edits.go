//go:build linux

package main

import (
	"os/exec"
	"path"
	"strings"

	"github.com/scagent/scagent/test/harness/editsteps"
)

// editLines has a line of sh for each verb of editsteps.
var editLines = map[string]string{
	"write":  "mkdir -p PARENT && printf %s VALUE >NAME",
	"large":  "yes VALUE | head -c 1048576 >NAME",
	"append": "test -f NAME && printf %s VALUE >>NAME",
	"mkdir":  "mkdir -p NAME",
	"rm":     "rm -rf NAME",
	"mv":     "mv -T NAME VALUE",
	"link":   "ln -sT VALUE NAME",
	"chmod":  "chmod VALUE NAME",
}

func editLine(edit string) string {
	words := strings.Split(edit+",", ",")
	verb, name, value := words[0], words[1], words[2]

	line, isKnown := editLines[verb]
	if !isKnown {
		panic("editLines lacks the verb " + verb)
	}
	return strings.NewReplacer("PARENT", path.Dir(name), "NAME", name, "VALUE", `"`+value+`"`).Replace(line)
}

// edits returns a line that makes random changes below a directory. It succeeds after the earlier lines for that directory.
func (d *dice) edits(below string, count int) string {
	try := func(edit string) error {
		cmd := exec.Command("sh", "-c", editLine(edit))
		cmd.Dir = d.scratch
		return cmd.Run()
	}

	var lines []string
	for _, edit := range editsteps.Draw(d.Rand, below, count, try) {
		lines = append(lines, editLine(edit))
	}
	return strings.Join(lines, " && ")
}
