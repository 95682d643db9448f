//go:build integration && linux

package endtoend

import (
	"fmt"
	"strings"
	"testing"
)

func TestProjectInheritsVariables(t *testing.T) {
	t.Parallel()
	master, _ := workers(t, 1)
	p := newProject(master.host)
	p.write("show", `echo "[$OUT]" "[$API_TOKEN]"`)

	for _, c := range []struct{ line, want string }{
		{`scagent submit -project sh show`, "[build] []"},
		{`scagent map -project sh show ::: a`, "[build] []"},
		{`scagent submit -project -env OUT=mine -secret-env API_TOKEN sh show`, "[mine] [sesame]"},
		{`scagent submit -project -inherit-env=false sh show`, "[] []"},
		{`unset SCAGENT_ADDR; OUT=$HOME/new scagent submit -local -project sh show`, "/new]"},
		{`scagent submit -in show sh show`, "[] []"},
		{`scagent submit -project -shell 'sh show; false' >/dev/null; OUT=other scagent retry -wait last`, "[build] []"},
		{`scagent submit -project false 2>&1`, "didn't inherit API_TOKEN"},
		{`scagent submit -project -shell 'echo $API_TOKEN' 2>&1`, "-secret-env API_TOKEN"},
		{`CC=/no/such/cc scagent submit -project -shell '$CC -v' 2>&1`, "the task inherited your CC"},
	} {
		got := p.sh(fmt.Sprintf("export SCAGENT_ADDR=unix://%s OUT=build API_TOKEN=sesame; %s; true", master.socket, c.line))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s prints %q, want %q", c.line, got, c.want)
		}
	}
}
