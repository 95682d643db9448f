//go:build integration && linux

package endtoend

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// primesExample returns the command line of the example, with a Python that has cloudpickle.
func primesExample(t *testing.T) string {
	t.Helper()
	return "PYTHONPATH=$EXAMPLES/../../agent/client/python exec " + pythonWithCloudpickle(t) + " -B $EXAMPLES/python/primes.py "
}

func pythonWithCloudpickle(t *testing.T) string {
	t.Helper()

	for _, python := range []string{"/usr/bin/python3", "python3"} {
		if exec.Command(python, "-c", "import cloudpickle").Run() == nil {
			return python
		}
	}
	t.Skip("needs python3 with cloudpickle")
	return ""
}

func TestPythonExampleCountsPrimes(t *testing.T) {
	suite.Thorough(t)
	primes := primesExample(t)
	t.Parallel()

	u := newAPIUser(t)
	a := u.agent("-http", "127.0.0.1:8080")

	const want = "25 primes below 100\n9592 primes below 100000\n"
	u.begin(primes+"100 100000").await().want(t, 0, want)
	u.begin(u.overTCP(a)+primes+"100 100000").await().want(t, 0, want)
}

func TestPythonExampleReportsKilledAgent(t *testing.T) {
	suite.Thorough(t)
	primes := primesExample(t)
	t.Parallel()

	u := newAPIUser(t)
	a := u.agent()

	// The second count runs until the agent is killed.
	p := u.begin(primes + "100 1000000000")
	p.out.await(t, "25 primes below 100")
	a.kill()

	if r := p.awaitWithoutAgent(); r.status != 1 || !strings.Contains(r.stderr, "primes: ") {
		t.Errorf("primes.py after the end of its agent: %s; want status 1 and a message", r)
	}
}
