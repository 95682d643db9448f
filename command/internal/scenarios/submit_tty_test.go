//go:build integration && unix

package scenarios

import (
	"strings"
	"testing"
)

func TestTTYIsIgnoredWithoutTerminal(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		for _, flags := range []string{"-on n2", "-on n2 -stdin -retry 1", "-on n2,n3 -fold"} {
			line := flags + " edit complain,hello"

			got := p.scagent(strings.Fields("submit -tty " + line)...)
			want := p.scagent(strings.Fields("submit " + line)...)
			if got.status != want.status || got.stdout != want.stdout || !strings.Contains(got.stderr, "hello") {
				t.Errorf("submit -tty %s = %+v, want %+v", line, got, want)
			}
		}
	})
}
