package interpreter

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Task.Tree contains both the shared directories and the call's own, so the hash of the whole tree
// cannot be part of a process's key. This file computes a hash of only the shared entries.

// maxIndexedNames bounds the names in all remembered indexes. All are forgotten when there are more.
const maxIndexedNames = 100_000

// treeIndex maps each name in a tree to the sum of the hashes of that entry and everything below
// it. The hashes ignore modification times.
type treeIndex map[string]uint64

// sharedSum returns the sum of the hashes of the entries that all calls share, leaving out
// c.OwnInputs. hasOwn reports whether the tree contains any of c.OwnInputs.
func (x treeIndex) sharedSum(c *tasks.Callee) (sum uint64, hasOwn bool) {
	var names []string
	for _, name := range c.OwnInputs {
		names = append(names, path.Clean(name)+"/")
	}
	slices.Sort(names)

	sum = x["."]
	outer := "/"
	for _, name := range names {
		own, found := x[strings.TrimSuffix(name, "/")]
		if found && !strings.HasPrefix(name, outer) {
			sum -= own
			hasOwn = true
			outer = name
		}
	}
	return sum, hasOwn
}

// treeIndexes remembers the indexes of trees, so that a tree is not read for each call.
type treeIndexes struct {
	mu        sync.Mutex
	byContent map[string]treeIndex
	names     int
}

// of returns the index of the tree of an attempt.
func (t *treeIndexes) of(ctx context.Context, a *execution.Attempt) (treeIndex, error) {
	var content key
	content.addContent(a.Task.Tree)

	t.mu.Lock()
	index := t.byContent[string(content)]
	t.mu.Unlock()
	if index != nil {
		return index, nil
	}

	index, err := readIndex(ctx, a)
	switch {
	case errors.Is(err, filetree.ErrBad) && ctx.Err() == nil:
		return nil, process.BadInput("input directory: %v", err)
	case err != nil:
		return nil, fmt.Errorf("fetch the input directory: %w", err)
	}

	t.remember(string(content), index)
	return index, nil
}

func (t *treeIndexes) remember(content string, index treeIndex) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.byContent == nil || t.names > maxIndexedNames {
		t.byContent = map[string]treeIndex{}
		t.names = 0
	}
	t.byContent[content] = index
	t.names += len(index)
}

func readIndex(ctx context.Context, a *execution.Attempt) (treeIndex, error) {
	if a.Preparing != nil {
		a.Preparing("is downloading the task's files")
	}

	from, err := a.Open(ctx, a.Task.Tree)
	if err != nil {
		return nil, err
	}
	defer from.Close()

	index := treeIndex{".": 0}
	for r := filetree.NewReader(from); ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return index, nil
		case err != nil:
			return nil, err
		case note != "":
			continue
		}

		hash, err := hashEntry(ctx, r, &e)
		if err != nil {
			return nil, err
		}

		index["."] += hash
		for name := path.Clean(e.Name); name != path.Dir(name); name = path.Dir(name) {
			index[name] += hash
		}
	}
	return nil, context.Cause(ctx)
}

// hashEntry returns the hash of the current entry of r with its content.
func hashEntry(ctx context.Context, r *filetree.Reader, e *filetree.Entry) (uint64, error) {
	const pieceBytes = 1 << 20 // a sparse file can be of any size, so check ctx between pieces

	var h maphash.Hash
	h.SetSeed(seed)
	fmt.Fprintf(&h, "%q %o %q %q %t\n", e.Name, uint32(e.Mode), e.Target, e.Same, e.Apart)
	if hasContent := e.Mode.IsRegular() && e.Same == "" && !e.Apart; !hasContent {
		return h.Sum64(), nil
	}

	content := r.File(e)
	for left := e.Size; left > 0 && ctx.Err() == nil; left -= pieceBytes {
		if _, err := io.CopyN(&h, content, min(left, pieceBytes)); err != nil {
			return 0, err
		}
	}
	return h.Sum64(), ctx.Err()
}
