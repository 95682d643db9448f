package environment

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/execution"
)

// Clone describes a git repository or submodule as Source.Fill created it. The setup can't change
// this record.
type Clone struct {
	Path   string `json:"path"` // relative to Source.Sub, with slashes
	URL    string `json:"url"`
	Commit string `json:"commit"`
	Refs   string `json:"refs"`             // one "ID NAME" line for each remote branch and tag
	Branch string `json:"branch,omitempty"` // the local branch, if there is one
	Note   string `json:"note,omitempty"`   // a message to write to each task's standard error
}

// Kept gives Source.Update access to the source's files in a cached entry.
type Kept struct {
	Clones []Clone // shared by all attempts

	entry *entry
	sub   string
}

// IsUntouched reports whether the named file is still as the source created it, that is, the setup
// has neither changed nor removed it. name is relative to Source.Sub.
func (k Kept) IsUntouched(name string) bool {
	if _, changed := productAt(k.entry.facts().products(), name); changed {
		return false
	}

	_, err := os.Lstat(filepath.Join(k.entry.files(), k.sub, filepath.FromSlash(name)))
	return err == nil
}

func (l layout) cloneList() string { return filepath.Join(l.kept(), "clones") }

func (l layout) writeClones(clones []Clone) error {
	list, err := json.Marshal(clones)
	if err != nil {
		return err
	}
	return os.WriteFile(l.cloneList(), list, 0o600)
}

func (l layout) readClones() (clones []Clone) {
	list, _ := os.ReadFile(l.cloneList())
	json.Unmarshal(list, &clones) // fails if the entry has no source
	return clones
}

// acquireUpdate returns an entry to use as an extra layer that brings the source's files in e up to
// date. It returns nil if they are already current. The caller must release the entry.
func (c *Cache) acquireUpdate(ctx context.Context, a *execution.Attempt, r recipe, source Source, e *entry) (*entry, error) {
	if source.Update == nil {
		return nil, nil
	}

	r.source = source.Update(ctx, a, Kept{Clones: e.facts().clones(), entry: e, sub: source.Sub})
	if r.source.Fill == nil {
		return nil, nil
	}

	r.source.Sub = source.Sub
	return c.acquire(ctx, a, r.takeSource())
}

// removeOwnRepository removes the .git directory from a setup's files. It is needed when a clone
// will be layered on top of them, because the refs of the two repositories would be merged.
func (l layout) removeOwnRepository(sub string) error {
	root, err := os.OpenRoot(l.files())
	if err != nil {
		return err
	}
	defer root.Close()

	return root.RemoveAll(filepath.Join(sub, ".git"))
}
