package sandbox_test

import (
	"testing"

	"github.com/scagent/scagent/tasks/exec/sandbox"
)

func TestMissingParentsOfProjectAreInvented(t *testing.T) {
	p := newPlace(t)
	p.write("lower/sent", "sent\n", 0o644)
	p.write("upper/beside", "beside\n", 0o644)

	at := p.dir + "/upper/missing/p"
	b := &sandbox.Box{Dir: p.dir, Project: &sandbox.Project{Sub: "lower", Paths: []string{at}}}
	defer b.Close()

	s := tool(b, "cat "+at+"/sent", "cat "+p.dir+"/upper/beside", "write "+at+"/../new text")
	p.mentions(s, "sent beside", "read-only file system")
}
