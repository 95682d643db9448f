package dirsend

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"os"
	"path"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Each pack costs a request and a file on every host, while an edit costs the whole pack that it is in.
const (
	minPackBytes   = 128 << 10
	usualPackBytes = 512 << 10
	maxPackBytes   = 1 << 20 // before its last file

	// aloneBytes is the size from which a file is a blob of its own, which it may share with a result or an input.
	aloneBytes = 1 << 20

	// bytesPerFile counts toward the size of a pack, so that tiny files don't make it slow to read.
	bytesPerFile = 1 << 10
)

// pack is a run of files whose data is uploaded as one blob.
type pack struct {
	files []*File
	bytes int64 // as listed
	key   string

	sent  sentPack // zero until it is known
	notes []string
	isPut bool // the agent counts an upload of it
}

// sentPack describes the blob that the files of a pack have yielded.
type sentPack struct {
	Hash string // empty if they have no data
	Size int64
	Sums []byte // a filetree.Sum for each file

	// These are keyed by the index of a file. Most packs have neither.
	Layouts map[int]filetree.Layout // of files that have holes, or another size than listed
	Gone    map[int]bool
}

func (f *File) listedBytes() int64 {
	if f.Content != nil {
		return int64(len(f.Content))
	}
	return f.Stamp.Size
}

// divide puts the files that have data into packs. Whether a pack ends after a file depends mostly on
// that file's base name. So an edit, a new file or a renamed directory leaves the other packs alone.
func (t *Tree) divide() (packs []*pack) {
	current := &pack{}
	end := func() {
		if len(current.files) > 0 {
			packs = append(packs, current)
			current = &pack{}
		}
	}

	for i := range t.Files {
		f := &t.Files[i]
		size := f.listedBytes()
		if size == 0 {
			continue
		}
		if size >= aloneBytes {
			end()
		}

		current.files = append(current.files, f)
		current.bytes += size

		weight := current.bytes + int64(len(current.files))*bytesPerFile
		isDrawn := int64(xxhash.Sum64String(path.Base(f.Name))%usualPackBytes) < size+bytesPerFile
		isFull := size >= aloneBytes || weight >= maxPackBytes
		if isFull || isDrawn && weight >= minPackBytes {
			end()
		}
	}

	end()
	return packs
}

// fingerprint returns a hash that changes whenever one of the pack's files does.
func (p *pack) fingerprint() string {
	sum := sha256.New()
	var record []byte

	for _, f := range p.files {
		record = record[:0]
		for _, n := range []int64{f.listedBytes(), f.Stamp.Modified, f.Stamp.Changed, int64(f.Stamp.Device), int64(f.Stamp.Inode)} {
			record = binary.AppendVarint(record, n)
		}
		sum.Write(record)
		sum.Write(f.Content)
	}
	return string(sum.Sum(nil))
}

// packBuffer is the memory for writing one pack.
type packBuffer struct {
	in  []byte
	out *bufio.Writer
}

var packBuffers = sync.Pool{New: func() any {
	return &packBuffer{in: make([]byte, bufferBytes), out: bufio.NewWriterSize(nil, bufferBytes)}
}}

// write writes the data of the pack's files, and describes them in p.sent. It leaves the sum of a
// lone file to the agent, which hashes the blob anyway.
func (p *pack) write(to io.Writer, r *reading) error {
	buffers := packBuffers.Get().(*packBuffer)
	defer packBuffers.Put(buffers)
	buffered := buffers.out
	buffered.Reset(to)

	p.sent = sentPack{Layouts: map[int]filetree.Layout{}, Gone: map[int]bool{}}

	sum := sha256.New()
	data := io.Writer(buffered)
	if len(p.files) > 1 {
		data = io.MultiWriter(buffered, sum)
	}

	for i, f := range p.files {
		var err error
		if f.Content != nil {
			_, err = data.Write(f.Content)
		} else {
			p.sent.Gone[i] = true
			err = r.read(f, func(from *os.File, size int64) (bool, error) {
				delete(p.sent.Gone, i)
				layout := filetree.LayoutOf(from, size)
				if layout.HasHoles || size != f.Stamp.Size {
					p.sent.Layouts[i] = layout
				}
				return layout.Copy(data, from, buffers.in)
			})
		}
		if err != nil {
			return err
		}

		p.sent.Sums = sum.Sum(p.sent.Sums)
		sum.Reset()
	}
	return buffered.Flush()
}

// setBlob completes p.sent.
func (p *pack) setBlob(hash string, size int64) {
	p.sent.Hash = hash
	p.sent.Size = size
	if len(p.files) == 1 {
		sum := digest.OfContent(&tasks.Content{Blob: hash})
		p.sent.Sums = sum[:]
	}
}

// encode adds a tree whose packs are all known to w, and returns the manifest.
func (t *Tree) encode(w *filetree.ManifestWriter, packs []*pack) ([]byte, error) {
	for _, p := range packs {
		if p.sent.Size > 0 {
			w.AddMember(filetree.Member{Hash: p.sent.Hash, Size: p.sent.Size})
		}
	}

	inPack := 0 // the index of the next file in packs[0]
	for i := range t.Files {
		f := &t.Files[i]
		if f.listedBytes() == 0 {
			if err := w.Add(&f.Entry); err != nil {
				return nil, err
			}
			continue
		}

		if sent := &packs[0].sent; !sent.Gone[inPack] {
			layout, isIrregular := sent.Layouts[inPack]
			if !isIrregular {
				layout.Size = f.listedBytes()
			}
			if err := w.AddFile(&f.Entry, layout, filetree.Sum(sent.Sums[inPack*sha256.Size:])); err != nil {
				return nil, err
			}
		}

		if inPack++; inPack == len(packs[0].files) {
			packs = packs[1:]
			inPack = 0
		}
	}
	return w.Encode(), nil
}
