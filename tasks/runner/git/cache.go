package git

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func newMirrors(cfg *Config) *dircache.Cache {
	return dircache.New(dircache.Config{
		Dir:       filepath.Join(cfg.MirrorRoot, "mirrors"),
		Kind:      budget.Mirror,
		Budget:    cfg.Budget,
		NoSync:    true, // git syncs its packs, and each task with a branch changes the mirror
		RemoveAll: taskfs.RemoveAll,
	})
}

// Clear removes the mirrors that a dead agent was updating. It also removes the mirrors and lock
// files of an earlier layout.
func (r *Runner) Clear() {
	entries, _ := os.ReadDir(r.cfg.MirrorRoot) // fails if there are no mirrors yet
	for _, e := range entries {
		name := e.Name()
		if name == "own" || strings.HasPrefix(name, "uid-") || strings.HasSuffix(name, ".lock") {
			taskfs.RemoveAll(filepath.Join(r.cfg.MirrorRoot, name)) // if this fails, the next agent tries again
		}
	}

	r.mirrors.Sweep()
}

// Close waits for any removal of mirrors that is in progress. It must be called only after all
// attempts have ended.
func (r *Runner) Close() { r.mirrors.Close() }

// locate resolves ref to a commit in the repository at url, and returns it with the mirror that
// contains it. The mirror stays in the cache until releaseMirrors is called.
func (j *job) locate(url, ref string) (m *mirror, commit string, err error) {
	for range 2 { // retry once, because a user may have deleted the mirror
		if m, err = j.holdMirror(url); err != nil {
			return nil, "", err
		}
		if commit, err = j.commit(m, ref); err == nil {
			return m, commit, nil
		}

		m.hold.Suspect()
		if deleted := errors.Is(err, dircache.ErrDamaged) || m.hold.IsDeleted(); !deleted {
			break
		}
	}
	return nil, "", err
}

// holdMirror returns the mirror for url, and keeps it from being removed until releaseMirrors is
// called. A new mirror is an empty cache entry until its first update.
func (j *job) holdMirror(url string) (*mirror, error) {
	scheme, _, err := parse(url)
	if err != nil {
		return nil, err
	}
	if err := j.r.mirrors.WithRoom(j.ctx, j.r.makeDirs); err != nil {
		return nil, fmt.Errorf("mirrors: %w", err)
	}

	hold, err := j.r.mirrors.Acquire(j.ctx, &dircache.Request{Key: j.r.mirrorKey(url), Label: labelOf(url), Build: j.r.giveToUser})
	if err != nil {
		return nil, err
	}

	m := &mirror{url: url, scheme: scheme, dir: filepath.Join(dircache.Kept(hold.Dir()), "mirror.git"), hold: hold}
	j.mirrors = append(j.mirrors, m)
	return m, nil
}

func (j *job) releaseMirrors() {
	for _, m := range j.mirrors {
		m.hold.Release()
	}
}

// mirrorKey returns the key of a mirror. Each user has a mirror of its own.
func (r *Runner) mirrorKey(url string) string {
	owner := "agent"
	if u := r.cfg.User; u != nil {
		owner = fmt.Sprint(u.UID)
	}

	sum := sha256.Sum256([]byte(owner + " " + url))
	return hex.EncodeToString(sum[:16])
}

// giveToUser makes the tasks' user the owner of a new cache entry, so that git can create a mirror
// in it.
func (r *Runner) giveToUser(_ context.Context, b *dircache.Build) error {
	u := r.cfg.User
	if u == nil {
		return nil
	}
	return os.Lchown(dircache.Kept(b.Dir()), int(u.UID), int(u.GID))
}

// labelOf returns a repository's URL for display. It drops the query, which may contain a token.
func labelOf(url string) string {
	url, _, _ = strings.Cut(url, "?")
	return phrase.OneLine(url, 100)
}
