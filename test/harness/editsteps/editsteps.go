// Package editsteps draws random changes of a directory, for the tests of -project in command and test/oracle.
//
// A step is VERB,NAME or VERB,NAME,VALUE. The verbs are write, large, append, mkdir, rm, mv, link and chmod.
package editsteps

import (
	"fmt"
	"math/rand/v2"
	"path"
)

// Draw returns count random steps for which apply has succeeded. They stay below one directory.
func Draw(random *rand.Rand, below string, count int, apply func(step string) error) (steps []string) {
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	name := func() string {
		return path.Join(below, pick("a", "b", "B", "a-b"), pick("", "a", "é"), pick("", "", "c"))
	}

	for len(steps) < count {
		step := pick("write,%s,"+pick("", "x", "y"), "write,%s,z", "append,%s,+", "mkdir,%s", "rm,%s", "mv,%s,"+name(), "mv,%s,"+name(),
			"link,%s,"+pick("a", "b/a", "/missing/x"), "chmod,%s,"+pick("700", "755"), pick("large,%s,L", "rm,%s", "append,%s,-"))

		step = fmt.Sprintf(step, name())
		if err := apply(step); err == nil {
			steps = append(steps, step)
		}
	}
	return steps
}
