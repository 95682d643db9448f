//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestMapDryRun(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"-0", "echo"}, `echo "$(printf %b 'a\n'\''b\\')"` + "\necho 'c d'\n"},
		{[]string{"-0", "-shell", "cat {}"}, `sh -c "$(printf %b 'cat '\''a\n'\''\\'\'''\''b\\'\''')"` + "\ncat 'c d'\n"},
		{[]string{"-0", "-func", "f"}, "-func f '\"a\\n'\\''b\\\\\"'\n-func f '\"c d\"'\n"},
	} {
		got, said := cmdtest.DryRunOf(t, strings.NewReader("a\n'b\\\x00c d"), c.args...)
		if got != c.want || said != "" {
			t.Errorf("map -dry-run %q prints\n%swant\n%s%s", c.args, got, c.want, said)
		}
	}
}
