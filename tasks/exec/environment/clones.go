package environment

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
)

// Clone describes a repository or submodule as Source.Fill has made it. The setup cannot change this record.
type Clone struct {
	Path   string `json:"path"` // below Source.Sub, with slashes
	URL    string `json:"url"`
	Commit string `json:"commit"`
	Refs   string `json:"refs"`             // a line "ID NAME" for each remote branch and tag
	Branch string `json:"branch,omitempty"` // the local branch, if there is one
	Note   string `json:"note,omitempty"`   // for the standard error of each task
}

// Kept is the part of a ready entry that a Source has made.
type Kept struct {
	Clones []Clone // shared by all attempts

	entry *entry
	sub   string
}

// IsUntouched reports whether the setup has neither changed nor removed a file below Source.Sub.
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
	json.Unmarshal(list, &clones) // an error: the entry has no source
	return clones
}

// acquireUpdate returns a layer that brings the files of a source in e up to date, or nil if they are current.
// The caller releases it.
func (c *Cache) acquireUpdate(ctx context.Context, a *tasks.Attempt, r recipe, source Source, e *entry) (*entry, error) {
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

// removeOwnRepository removes the .git of a setup on which a clone will lie. The refs of both would merge.
func (l layout) removeOwnRepository(sub string) error {
	root, err := os.OpenRoot(l.files())
	if err != nil {
		return err
	}
	defer root.Close()

	return root.RemoveAll(filepath.Join(sub, ".git"))
}
