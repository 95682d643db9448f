//go:build integration && linux

package endtoend

import (
	"fmt"
	"testing"
)

func TestTaskGetsStandardInputWhenItReads(t *testing.T) {
	t.Parallel()
	master, _ := workers(t, 1)
	p := newProject(master.host)

	for _, c := range []struct{ name, line, want string }{
		{"a pipe", `seq 3 | scagent submit cat`, "1\n2\n3\n"},
		{"a large pipe", `head -c 3000000 /dev/zero | scagent submit wc -c`, "3000000\n"},
		{"a late pipe", `{ sleep 1; echo late; } | scagent submit cat /dev/stdin`, "late\n"},
		{"a loop keeps its list", `seq 3 | while read x; do scagent submit echo $x; done`, "1\n2\n3\n"},
		{"the rest stays in the pipe", `seq 3 | { scagent submit -shell 'read x; echo got $x'; cat; }`, "got 1\n2\n3\n"},
		{"a file keeps its offset", `seq 3 >list; { read x; scagent submit wc -l; cat; } <list`, "2\n2\n3\n"},
		{"an idle pipe", `mkfifo idle; scagent submit -shell 'timeout 0.2 cat; echo $?' <>idle`, "124\n"},
		{"each attempt reads all", `seq 3 | scagent submit -retry 1 -retry-wait 0s -shell 'n=$(wc -l); [ $SCAGENT_ATTEMPT = 2 ] && echo $n'`, "3\n"},
		{"no retry after a read", `seq 3 | scagent submit -shell 'cat >/dev/null; false'; scagent retry last 2>&1 | grep -c "wasn't saved"`, "1\n"},
		{"a retry without a read", `seq 3 | scagent submit false; scagent retry -q last >/dev/null; echo $?`, "0\n"},
		{"a failure without a read", `seq 3 | scagent submit false 2>&1 | grep -c "retry won't send it"`, "1\n"},
		{"no false end after a detach", `mkfifo open; ` + binary(t) + ` submit -name d -shell 'echo begun; cat' <>open >out &
			until [ -s out ]; do sleep 0.1; done; scagent change -detach d >/dev/null; kill -KILL $!
			scagent attach d 2>&1 | grep -ac "input was interrupted"`, "1\n"},
		{"several workers get none", `seq 3 | scagent submit -all -no-prefix cat; echo $?`, "1\n"},
	} {
		if got := p.sh(fmt.Sprintf("export SCAGENT_ADDR=unix://%s; %s", master.socket, c.line)); got != c.want {
			t.Errorf("%s: %s prints %q, want %q", c.name, c.line, got, c.want)
		}
	}
}
