package dirsend

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"golang.org/x/sync/errgroup"
)

// maxUploads is how many packs are read and uploaded at once.
const maxUploads = 4

// Agent is the part of client.Client that stores a manifest and its members.
type Agent interface {
	PutCachedBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error)
	PutBlobAgain(ctx context.Context, hash string) (size int64, err error)
	// PutManifest returns errors.ErrUnsupported if the agent, or one of its keepers, needs plain trees.
	PutManifest(ctx context.Context, manifest []byte) (tree string, size int64, err error)
	DropBlob(ctx context.Context, hash string) error
}

// SuitsManifest reports whether the tree is large enough to gain from a manifest, and within the
// limits of one.
func (t *Tree) SuitsManifest() bool {
	const maxHeadBytes = 80 // without its names

	var weight, encoded int64
	for i := range t.Files {
		f := &t.Files[i]
		weight += f.listedBytes() + bytesPerFile
		encoded += int64(len(f.Name)+len(f.Target)+len(f.Same)) + maxHeadBytes
	}
	return weight >= usualPackBytes && len(t.Files) <= filetree.MaxManifestEntries && encoded <= filetree.MaxManifestBytes/8*7
}

// Send stores the tree in the agent as a manifest, which counts as one upload. It reads only the
// packs that the record or the agent lacks. It uploads nothing if the tree is among present. It
// returns warnings like Write.
func (t *Tree) Send(ctx context.Context, to Agent, record *Record, present []*tasks.Content) (_ tasks.Content, notes []string, err error) {
	packs := t.divide()
	isKnown := true
	for _, p := range packs {
		isKnown = record.recall(p) && isKnown
	}

	if isKnown {
		if stored, isStored := t.sendAgain(ctx, to, packs, present); isStored {
			return stored, nil, nil
		}
	}
	return t.sendPacks(ctx, to, record, packs, filetree.NewManifestWriter())
}

// sendPacks uploads the packs of the tree, and then the manifest that results from adding it to w.
func (t *Tree) sendPacks(ctx context.Context, to Agent, record *Record, packs []*pack, w *filetree.ManifestWriter) (_ tasks.Content, notes []string, err error) {
	defer func() {
		if err != nil {
			withdraw(ctx, to, packs)
		}
	}()

	uploads, running := errgroup.WithContext(ctx)
	uploads.SetLimit(maxUploads)
	for i := 0; i < len(packs) && running.Err() == nil; i++ {
		uploads.Go(func() error { return t.sendPack(running, to, packs[i], record) })
	}
	if err := cmp.Or(uploads.Wait(), context.Cause(ctx)); err != nil {
		return tasks.Content{}, nil, err
	}

	manifest, err := t.encode(w, packs)
	if err != nil {
		return tasks.Content{}, nil, err
	}
	for _, p := range packs {
		notes = append(notes, p.notes...)
	}

	name, size, err := to.PutManifest(ctx, manifest)
	return tasks.Content{Blob: name, Size: size}, notes, err
}

// sendAgain repeats the upload of an unchanged tree without any data, if the agent still has all of it.
func (t *Tree) sendAgain(ctx context.Context, to Agent, packs []*pack, present []*tasks.Content) (_ tasks.Content, isStored bool) {
	manifest, err := t.encode(filetree.NewManifestWriter(), packs)
	if err != nil {
		return tasks.Content{}, false
	}

	name := filetree.TreeNameOf(manifest)
	if i := slices.IndexFunc(present, func(c *tasks.Content) bool { return c.Blob == name }); i >= 0 {
		return *present[i], true
	}

	size, err := to.PutBlobAgain(ctx, name)
	return tasks.Content{Blob: name, Size: size}, err == nil
}

func (t *Tree) sendPack(ctx context.Context, to Agent, p *pack, record *Record) error {
	if p.sent.Hash != "" {
		_, err := to.PutBlobAgain(ctx, p.sent.Hash)
		if p.isPut = err == nil; p.isPut {
			return nil
		}
	}

	r := &reading{Tree: t}
	from, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := p.write(w, r)
		w.CloseWithError(err)
		written <- err
	}()

	hash, size, err := to.PutCachedBlob(ctx, sizedReader{from, p.bytes})
	p.isPut = err == nil
	from.Close()
	writeErr := <-written

	p.setBlob(hash, size)
	if err := cmp.Or(err, writeErr); err != nil {
		return err
	}
	if size == 0 { // no manifest lists it
		withdraw(ctx, to, []*pack{p})
	}

	p.notes = r.notes
	if !r.isUnsettled {
		record.remember(p, t.ListedAt)
	}
	return nil
}

// sizedReader lets an upload announce its size.
type sizedReader struct {
	io.Reader
	size int64
}

func (r sizedReader) Size() int64 { return r.size }

// withdraw cancels the uploads of packs. After an error, the agent does so later by itself.
func withdraw(ctx context.Context, to Agent, packs []*pack) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()

	for _, p := range packs {
		if p.isPut && to.DropBlob(ctx, p.sent.Hash) != nil {
			return
		}
		p.isPut = false
	}
}
