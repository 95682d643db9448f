//go:build integration

package scenarios

import (
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestGitignoreWorksWithPathspecVariables(t *testing.T) {
	for _, variable := range []string{"GIT_LITERAL_PATHSPECS", "GIT_GLOB_PATHSPECS", "GIT_NOGLOB_PATHSPECS", "GIT_ICASE_PATHSPECS"} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, "1")

			asGitUser(t, func(u *retryUser) {
				u.makeEmpty("p/a p/secret")
				cmdtest.WriteText(t, ".gitignore", "secret\n")
				u.git("init -q")

				u.wantSent("submit -in p -gitignore -- ok", "p/a", "")
			})
		})
	}
}
