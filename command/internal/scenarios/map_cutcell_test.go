//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestPipeWarnsOnceOfACutCell(t *testing.T) {
	for _, c := range []struct{ name, flags, stream, want string }{
		{"two cuts", "-header -N 1", "a,b\n1,\"x\ny\"\n2,\"x\ny\"\n", "after line 2,"},
		{"by size", "-block 8", "1;\"x\r\nyyy\"\r\n", "after line 1,"},
		{"escaped quote", "-N 1", "\"x\"\"\ny\nz\"", "after line 1,"},
		{"in the header", "-header", "\ufeff\"a\nb\",c\n1,2\n", "after line 1,"},
		{"after inches", "-header -N 1", "a\n5\" disk\n\"x\ny\"\n", "after line 3,"},
		{"cell inside a block", "-N 2", "1,\"x\ny\"\n2,z\n", ""},
		{"JSON", "-N 1", "{\"a\":\"x,\"}\n{\",\":1}\n", ""},
		{"prose", "-N 1", "\"Well\nthen,\" he said.\n", ""},
	} {
		con := cmdtest.NewConsole(c.stream)
		status := command.Run(&con.Env, strings.Fields("map -dry-run -pipe "+c.flags+" cat"))

		said := con.Err.String()
		wantWarnings := min(1, len(c.want))
		if status != 0 || !strings.Contains(said, c.want) || countMessages(said) != wantWarnings {
			t.Errorf("%s: status %d, stderr %q; want %d warnings with %q", c.name, status, said, wantWarnings, c.want)
		}
	}
}
