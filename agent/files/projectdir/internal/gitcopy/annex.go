package gitcopy

import (
	"crypto/sha256"
	"fmt"

	"github.com/scagent/scagent/tasks/project/gitdir"
)

// annexSettings returns the settings that git-annex needs in a copy, or nil if the repository
// doesn't use git-annex. Without them, even "git status" would initialize the copy and commit its
// records to the branch git-annex, which fails the task.
//
// The copy gets its own UUID, because it lacks the files that git-annex has recorded for the original.
func (r *repository) annexSettings() gitdir.Config {
	original, version := r.config.Get("annex.uuid"), r.config.Get("annex.version")
	if original == "" || version == "" {
		return nil
	}

	sum := sha256.Sum256([]byte(original))
	uuid := fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
	return gitdir.Config{}.With("annex.uuid", uuid).With("annex.version", version).With("annex.alwayscommit", "false")
}
