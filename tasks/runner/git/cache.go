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

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/dircache"
)

func newMirrors(cfg *Config) *dircache.Cache {
	return dircache.New(dircache.Config{
		Dir:       filepath.Join(cfg.MirrorRoot, "mirrors"),
		Kind:      budget.Mirror,
		Budget:    cfg.Budget,
		NoSync:    true, // git syncs its packs, and each task with a branch changes the mirror
		RemoveAll: workdir.RemoveAll,
	})
}

// Clear removes the mirrors that a dead agent was updating, and those of release 4 and earlier with their locks.
func (r *Runner) Clear() {
	entries, _ := os.ReadDir(r.cfg.MirrorRoot) // an error: there are no mirrors yet
	for _, e := range entries {
		name := e.Name()
		if name == "own" || strings.HasPrefix(name, "uid-") || strings.HasSuffix(name, ".lock") {
			workdir.RemoveAll(filepath.Join(r.cfg.MirrorRoot, name)) // an error: the next agent tries again
		}
	}

	r.mirrors.Sweep()
}

// Close waits for the removal of mirrors. No attempt may run any more.
func (r *Runner) Close() { r.mirrors.Close() }

// locate returns the commit that ref names in a repository, and a mirror that has it. The job holds the mirror until
// releaseMirrors.
func (j *job) locate(url, ref string) (m *mirror, commit string, err error) {
	for range 2 { // a user may have deleted the first mirror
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

// holdMirror returns the mirror of a URL. A new one is an empty entry of the cache until its first update.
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

// giveToUser lets the user of the tasks make a mirror in a new entry.
func (r *Runner) giveToUser(_ context.Context, b *dircache.Build) error {
	u := r.cfg.User
	if u == nil {
		return nil
	}
	return os.Lchown(dircache.Kept(b.Dir()), int(u.UID), int(u.GID))
}

// labelOf describes a repository to people. The query of a URL may contain a token.
func labelOf(url string) string {
	url, _, _ = strings.Cut(url, "?")
	return tasks.OneLine(url, 100)
}
