package transfer

import (
	"bytes"
	"cmp"
	"context"
	"io/fs"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// SumOfFile returns the sum of a regular file on this host.
type SumOfFile func(path string) (digest.Sum, error)

// deferredUpload is content for which the task has a placeholder.
type deferredUpload struct {
	upload
	mayBeInline bool

	sum      digest.Sum
	describe func() (digest.Sum, error)
}

// packOrDescribe packs u. If p.Describe is set, it stores a placeholder with the checksum from
// describe instead, and leaves u for SendDescribed.
func (p *Packer) packOrDescribe(u upload, describe func() (digest.Sum, error)) error {
	if p.Describe == nil {
		return p.pack(u)
	}

	sum, err := describe()
	*u.To = digest.Placeholder(sum)
	p.deferred = append(p.deferred, deferredUpload{u, p.InlineLeft > 0, sum, describe})
	return err
}

// describeTree returns the sum of the tree that add would fill.
func (p *Packer) describeTree(add func(*filetree.Packer) error) (none digest.Sum, _ error) {
	var listing bytes.Buffer
	var unread error
	sums := map[string]digest.Sum{}

	w := filetree.NewWriter(&listing)
	to := filetree.NewPacker(w)
	to.Note = func(string) {}
	to.OutsideLink = p.OutsideLink
	to.Apart = func(path, name string, _ fs.FileInfo) bool {
		if unread == nil {
			sums[name], unread = p.Describe(path)
		}
		return unread == nil // after an error, let the packer read the file and report it
	}

	if err := cmp.Or(add(to), w.Close()); err != nil {
		return none, err
	}

	described, err := digest.ReadTree(context.Background(), &listing, sums)
	if err != nil {
		return none, err
	}

	sum, _ := described.Sum(nil)
	return sum, nil
}

// SendDescribed replaces the placeholders by their contents, and uploads the large ones. It may be called again after an error.
func (p *Packer) SendDescribed(ctx context.Context, c Store) error {
	for ; p.undeferred < len(p.deferred); p.undeferred++ {
		u := p.deferred[p.undeferred]
		*u.To = tasks.Content{}

		if !u.mayBeInline {
			p.Uploads = append(p.Uploads, u.upload)
		} else if err := p.pack(u.upload); err != nil {
			return err
		}
	}
	return p.SendUploads(ctx, c)
}

// Outdated returns the name of the first content that has changed since its placeholder was
// computed, or "".
func (p *Packer) Outdated() string {
	for _, u := range p.deferred {
		if sum, err := u.describe(); err != nil || sum != u.sum {
			return u.what
		}
	}
	return ""
}
