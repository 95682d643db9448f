package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestUnsupportedPlaceholdersOfParallelAreRejected(t *testing.T) {
	for line, rejected := range map[string]bool{
		"echo {-1}":                     true,
		"echo out_{-2/.}.txt":           true,
		"echo {=s/a/b/=}":               true,
		"echo {1=$_++=}":                true,
		"-env A={-1} echo":              true,
		"-I {} echo {-1} {=x=}":         false,
		`echo @{-1} x^{-1} a\{-1} {}`:   false,
		"echo ${x:-1} {-1..1} {-1,2}":   false,
		"awk {a=1;b=2} ${=x} {print-1}": false,
	} {
		o, err := cmdtest.Parsed(mapFlags, strings.Fields(line+" ::: {-1}"))
		if err == nil {
			err = o.openSources(nil, func(string) {})
			o.table.closeUnread()
		}

		if rejected != (err != nil) || rejected && !strings.Contains(err.Error(), "GNU parallel") {
			t.Errorf("map %s: %v, want a rejection: %t", line, err, rejected)
		}
	}
}
