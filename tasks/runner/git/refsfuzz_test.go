package git

import (
	"fmt"
	"testing"
)

// FuzzRefList checks that a branch is not confused with a tag or with another branch.
func FuzzRefList(f *testing.F) {
	f.Add("main", "old/main")
	f.Add("main", remoteBranches+"main")
	f.Add(localBranches+"HEAD", "old/HEAD")

	f.Fuzz(func(t *testing.T, name, other string) {
		if !validRef(name) || !validRef(other) || name == other {
			return
		}

		refs := fmt.Sprintf("1 refs/tags/%s\n2 %s\n3 %s\n", name, remoteBranches+other, remoteBranches+name)
		if got := localBranch(name, refs); got != "3 "+localBranches+name+"\n" {
			t.Errorf("localBranch(%q, %q) = %q", name, refs, got)
		}
		if got := idsOf(refs); got != "1\n2\n3\n" {
			t.Errorf("idsOf(%q) = %q", refs, got)
		}

		if name == "HEAD" || other == "HEAD" {
			return
		}
		for _, branches := range []string{localBranches, remoteBranches} {
			out := fmt.Sprintf("1 refs/tags/%s\n2 %s\n3 %s\n4 %sHEAD\n", name, branches+other, branches+name, branches)
			if got := refsOfClone(out, branches); got != refs {
				t.Errorf("refsOfClone(%q, %q) = %q, want %q", out, branches, got, refs)
			}
		}
	})
}
