package dirsend

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// ReadableAgent is an Agent whose blobs can be read back.
type ReadableAgent interface {
	Agent
	GetBlob(ctx context.Context, hash string) (io.ReadCloser, error)
}

// Amend is like Send, but the new tree begins with the entries of the stored tree base for which keeps
// returns true. It reads only those packs of base that lose some of their files.
//
// It returns errors.ErrUnsupported if the caller has to write a plain tree instead.
func (t *Tree) Amend(ctx context.Context, to ReadableAgent, base string, keeps func(name string) bool) (tasks.Content, []string, error) {
	if !filetree.IsTreeName(base) {
		return tasks.Content{}, nil, errors.ErrUnsupported
	}

	encoded, err := readBlob(ctx, to, filetree.ManifestName(base))
	if err != nil {
		return tasks.Content{}, nil, err
	}
	m, err := filetree.ParseManifest(encoded)
	if err != nil {
		return tasks.Content{}, nil, err
	}

	w := filetree.NewManifestWriter()
	for i := range m.Entries {
		e := &m.Entries[i]
		if !keeps(e.Name) {
			continue
		}
		if e.Same != "" && !keeps(e.Same) { // filetree.CopyEntries explains this
			return tasks.Content{}, nil, errors.ErrUnsupported
		}
		w.AddListed(e)
	}

	if err := keepMembers(ctx, to, base, m, keeps, w); err != nil {
		return tasks.Content{}, nil, err
	}
	return t.sendPacks(ctx, to, OpenRecord(""), t.divide(), w)
}

// keepMembers adds the blobs with the data of the kept files to w. Each counts as an upload.
func keepMembers(ctx context.Context, to ReadableAgent, base string, m *filetree.Manifest, keeps func(string) bool, w *filetree.ManifestWriter) error {
	if _, err := to.PutBlobAgain(ctx, base); err != nil {
		return errors.ErrUnsupported
	}
	to.DropBlob(ctx, filetree.ManifestName(base)) // after an error, the agent does so later by itself

	for member, files := range m.FilesByMember() {
		kept := slices.DeleteFunc(slices.Clone(files), func(e *filetree.Listed) bool { return !keeps(e.Name) })
		if len(kept) == len(files) {
			w.AddMember(member)
			continue
		}

		if len(kept) > 0 {
			smaller, err := repack(ctx, to, member, kept)
			if err != nil {
				return err
			}
			w.AddMember(smaller)
		}
		to.DropBlob(ctx, member.Hash)
	}
	return nil
}

// repack uploads a pack with some of the files of another.
func repack(ctx context.Context, to ReadableAgent, old filetree.Member, files []*filetree.Listed) (m filetree.Member, _ error) {
	data, err := readBlob(ctx, to, old.Hash)
	if err != nil {
		return m, err
	}

	var kept []io.Reader
	for _, e := range files {
		kept = append(kept, io.NewSectionReader(bytes.NewReader(data), e.Offset, e.DataBytes))
	}
	m.Hash, m.Size, err = to.PutCachedBlob(ctx, io.MultiReader(kept...))
	return m, err
}

func readBlob(ctx context.Context, from ReadableAgent, hash string) ([]byte, error) {
	r, err := from.GetBlob(ctx, hash)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}
