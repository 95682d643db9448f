package environment

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

const (
	// keyFormat is part of every key. Change it when entries built by earlier versions must not be
	// used.
	keyFormat = 1
	// keyChars is the length of a key: 128 bits of SHA-256, in hex. Keys are short because an
	// entry's path appears in #! lines, whose length is limited.
	keyChars = 32
)

// key returns the cache key of a recipe. It uses each blob's hash in place of its content, which is
// safe because a build only gets content that matches the hash.
func (c *Cache) key(ctx context.Context, r *recipe) (string, error) {
	h := sha256.New()
	t := r.attempt.Task
	fmt.Fprintf(h, "format %d\nroot %q\nline %q\n", keyFormat, c.cfg.Root, t.Shell)
	fmt.Fprintf(h, "source %q %q\n", r.source.Key, r.source.Sub)
	if programs.NeedsBash(t) { // an entry without this mark has the result of running the command with sh
		fmt.Fprintln(h, "bash")
	}
	if r.belowCommit {
		fmt.Fprintln(h, "below a commit")
	}

	// A copy takes the place of the mount point, so one entry cannot serve copies and overlays.
	if !r.shared && c.cfg.Overlays() {
		fmt.Fprintln(h, "copy")
	}

	for _, name := range slices.Sorted(maps.Keys(r.work.Env)) {
		fmt.Fprintf(h, "host env %q %q\n", name, r.work.Env[name])
	}

	if u := r.work.User; u != nil {
		fmt.Fprintf(h, "user %d %d %d\n", u.UID, u.GID, slices.Sorted(slices.Values(u.Groups)))
	} else {
		fmt.Fprintf(h, "agent %d %d\n", os.Getuid(), os.Getgid())
	}

	if img := r.image; img != nil {
		fmt.Fprintf(h, "image %s %q\n", img.key, img.variant.Env)
		if img.login != "" {
			fmt.Fprintf(h, "login %q\n", img.login)
		}
		for _, d := range img.hostDirs {
			fmt.Fprintf(h, "mount %q %q\n", d.Source, d.Target)
		}
	} else {
		fmt.Fprintf(h, "host %s %s %q %q\n", runtime.GOOS, runtime.GOARCH, c.cfg.System(), os.Getenv("PATH"))
	}

	// A setup may write a secret to a file, so its entry serves only the owner of that secret. The
	// value is left out, or every new token would rerun the setup.
	for _, name := range slices.Sorted(maps.Keys(t.Env)) {
		if _, isSecret := t.SecretEnv[name]; isSecret {
			fmt.Fprintf(h, "secret %q of %q\n", name, r.owner)
		} else {
			fmt.Fprintf(h, "env %q %q\n", name, t.Env[name])
		}
	}

	if p := t.Project; p != nil {
		fmt.Fprintf(h, "project %q %q %q\n", p.Paths(), p.Start, p.Programs)
	}
	if r.image == nil && outside.ForeignWorkTrees(t) != nil { // another entry may have read the worker's checkout
		fmt.Fprintln(h, "hidden work tree")
	}

	trees, inputs := project.Divide(t)
	byName := func(a, b tasks.Input) int { return strings.Compare(a.Name, b.Name) }
	for _, in := range slices.SortedFunc(slices.Values(inputs), byName) {
		fmt.Fprintf(h, "input %q %o %s\n", in.Name, in.Mode, hashOf(&in.Content))
	}

	if t.Tree != nil {
		trees = append(trees, t.Tree)
	}
	for _, packed := range trees {
		summary, err := c.digests.of(ctx, &r.attempt, packed)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(h, "tree %x\n", summary.digest)
	}
	return hex.EncodeToString(h.Sum(nil))[:keyChars], nil
}

// hashOf returns the SHA-256 of c's data, in hex.
func hashOf(c *tasks.Content) string {
	if c.Blob != "" {
		return c.Blob
	}
	return fmt.Sprintf("%x", sha256.Sum256(c.Inline))
}

// maxDigests is the number of trees whose digests are remembered. All are forgotten when there are more.
const maxDigests = 1024

// treeDigests caches the digests of packed input directories (trees). Unlike a tree's hash, its
// digest doesn't depend on modification times.
type treeDigests struct {
	mu     sync.Mutex // guards byHash
	byHash map[string]*treeDigest
}

// treeSummary is the result of reading a tree.
type treeSummary struct {
	digest []byte
	dirs   []string // the directories that have their own entry in the tree
}

type treeDigest struct {
	turn chan struct{} // a lock: contains a token while an attempt computes or reads sum
	sum  *treeSummary  // nil until it has been computed
}

// of returns the summary, including the digest, of one of an attempt's trees. If several attempts
// need the same tree, one reads it and the others wait.
func (t *treeDigests) of(ctx context.Context, a *execution.Attempt, packed *tasks.Content) (*treeSummary, error) {
	d := t.lookUp(hashOf(packed))
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	if d.sum != nil {
		return d.sum, nil
	}

	sum, err := readDigest(ctx, a, packed)
	switch {
	case errors.Is(err, filetree.ErrBad):
		return nil, process.BadInput("input directory: %v", err)
	case err != nil:
		return nil, fmt.Errorf("fetch the input directory: %w", err)
	}

	d.sum = sum
	return sum, nil
}

func (t *treeDigests) lookUp(hash string) *treeDigest {
	t.mu.Lock()
	defer t.mu.Unlock()

	if d := t.byHash[hash]; d != nil {
		return d
	}
	if t.byHash == nil || len(t.byHash) >= maxDigests {
		t.byHash = map[string]*treeDigest{}
	}

	d := &treeDigest{turn: make(chan struct{}, 1)}
	t.byHash[hash] = d
	return d
}

func readDigest(ctx context.Context, a *execution.Attempt, packed *tasks.Content) (*treeSummary, error) {
	if packed.Blob == "" {
		return digestOf(ctx, bytes.NewReader(packed.Inline))
	}

	a.Preparing("is downloading the setup's files")
	f, err := a.Open(ctx, packed)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return digestOf(ctx, f)
}

// digestOf hashes the names, modes, link targets and contents in a tree.
func digestOf(ctx context.Context, from io.Reader) (*treeSummary, error) {
	h := sha256.New()
	buf := make([]byte, 64<<10)
	var dirs []string

	for r := filetree.NewReader(from); ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return &treeSummary{digest: h.Sum(nil), dirs: dirs}, nil
		case err != nil:
			return nil, err
		case note != "":
			continue
		case e.Mode.IsDir():
			dirs = append(dirs, e.Name)
		}

		fmt.Fprintf(h, "%q %o %q %q %t\n", e.Name, uint32(e.Mode), e.Target, e.Same, e.Apart)
		if hasContent := e.Mode.IsRegular() && e.Same == "" && !e.Apart; !hasContent {
			continue
		}

		fmt.Fprintf(h, "%d\n", e.Size)
		if _, err := io.CopyBuffer(h, contextReader{ctx, r.File(&e)}, buf); err != nil {
			return nil, err
		}
	}
	return nil, context.Cause(ctx)
}

// contextReader is a reader that fails once its context has ended. It keeps hashing cancellable,
// since the holes in a sparse file can be of any size.
type contextReader struct {
	ctx  context.Context
	from io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.from.Read(p)
}
