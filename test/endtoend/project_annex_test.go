//go:build integration && linux

package endtoend

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestGitAnnexWorksInProjectAndLosesNoData(t *testing.T) {
	suite.Long(t)
	if _, err := exec.LookPath("git-annex"); err != nil {
		t.Skip("git-annex is not installed")
	}

	h := newLab(t).hosts(1)[0]
	h.agent()

	p := newProject(h)
	p.sh(`git init -q && git config user.name a && git config user.email a@example.org && git annex init -q &&
echo data >data.bin && git annex add -q data.bin && git annex unlock -q data.bin && git commit -qm first && echo edit >data.bin`)

	if got := p.sh("scagent submit -project -shell 'git status --short && git diff --name-only'"); got != " M data.bin\ndata.bin\n" {
		t.Errorf("git prints %q, want data.bin as modified", got)
	}

	p.sh("scagent submit -project git checkout -q data.bin")
	if got := p.sh("cat data.bin"); got != "edit\n" {
		t.Errorf("after a checkout in a task, data.bin contains %q, want the edit", got)
	}

	said := p.sh("! scagent submit -project -shell 'echo result >new.bin; git annex add -q new.bin' 2>&1")
	if !strings.Contains(said, "store of git-annex") {
		t.Errorf("submit says %q, want an error about new.bin", said)
	}
}
