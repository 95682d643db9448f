//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestShortRowsAndEqualNamesGetWarnings(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, args, table, said string }{
		{"short row", "x {b}", "a,b\n1,2\n3\n4\n", `standard input: line 3: "3" has only 1 of the header's 2 columns`},
		{"short row of two lines", "x {b}", "a,b\n\"1\n\",2\n\"3\n4\"\n", "line 4: "},
		{"short row with -0", "-0 x {b}", "a,b\x001\x00", `input 2: "1" has only 1 of the header's 2 columns`},
		{"short row on the command line", "x {b} ::: a,b 1", "", `the command line: the input "1" has only 1 of the header's 2 columns`},
		{"empty cell", "x {b}", "a,b\n1,\n", ""},
		{"equal names", "x {a}", "a,a,a\n1,2,3\n", `columns 1 and 2 are both named "a"`},
		{"equal names in two sources", "x {a} ::: a 1 ::: a 2", "", `columns 1 and 2 are both named "a"`},
		{"columns without names", "x {a}", "a,,\n1,2,3\n", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, said := cmdtest.DryRunOf(t, strings.NewReader(c.table), strings.Fields("-header -colsep , "+c.args)...)

			if out == "" || countMessages(said) > 1 {
				t.Errorf("map prints %q and says %q, want tasks and at most one warning", out, said)
			}
			cmdtest.WantMessage(t, said, c.said)
		})
	}
}
