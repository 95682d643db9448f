//go:build integration && linux

package endtoend

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// Both hosts are behind NAT, so the connections pass a relay.
func TestJupyterRunsCellThroughForward(t *testing.T) {
	suite.Long(t)
	python := cmp.Or(os.Getenv("SCAGENT_TEST_JUPYTER"), "/usr/bin/python3")
	if exec.Command(python, "-c", "import ipykernel, jupyter_server, websocket").Run() != nil {
		lack(t, "a Python with jupyter_server and ipykernel, which SCAGENT_TEST_JUPYTER can name")
	}

	script, err := filepath.Abs("testdata/jupyter_cell.py")
	if err != nil {
		t.Fatal(err)
	}

	f := newFar(t, "ip daddr 0.0.0.0/0")
	agents := f.start("44201")
	user, worker := agents[3], agents[4]

	server := "HOME=$PWD JUPYTER_TOKEN=sesame exec " + python + " -m jupyter_server --allow-root --ip 127.0.0.1 --port 8888 2>&1"
	id := strings.TrimSpace(user.call("submit", "-q", "-detach", "-on", worker.name, "-shell", server).ok(t))
	user.begin("logs", "-f", id).out.await(t, "is running at")

	forward := user.begin("forward", id, "8888")
	forward.out.await(t, "127.0.0.1:8888")

	const cell = `import os; os.environ["SCAGENT_NODE"], 6 * 7`
	line := fmt.Sprintf("no_proxy=127.0.0.1 %s %s 127.0.0.1:8888 sesame '%s'", python, script, cell)
	f.homes[0].sh(line).want(t, 0, "('h1', 42)\n")

	user.call("cancel", id).ok(t)
	forward.await().ok(t)
}
