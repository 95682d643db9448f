package filetree

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"io"
	"iter"
)

// These limit the memory that a manifest takes. A larger directory is sent as a plain tree.
const (
	MaxManifestEntries = 1 << 20
	MaxManifestBytes   = 128 << 20
	maxTreeBytes       = 1 << 50
)

// usualEntryBytes is about what a file with a short name takes in a manifest.
const usualEntryBytes = 60

// Sum is the SHA-256 of a file's data. Holes don't count as data.
type Sum = [sha256.Size]byte

// Manifest describes a tree without containing the data of its files. That data is stored in blobs,
// the manifest's members. A member is either one file, or a pack: the data of several consecutive
// files, with nothing in between. So it doesn't depend on names, modes or times, and two versions
// of a directory share the members that contain no changed file. A Manifest must not be modified.
type Manifest struct {
	Size    int64 // of the tree
	Members []Member
	Entries []Listed
}

// Member is a blob with data of a manifest's files.
type Member struct {
	Hash string
	Size int64
}

// Listed is an entry of a manifest.
type Listed struct {
	Head
	Extent // in the tree

	// The remaining fields are set only if DataBytes is above 0.
	Sum    Sum
	Member int   // an index into Manifest.Members
	Offset int64 // of the data in that member

	Encoded []byte // the head
}

// FilesByMember yields each member with the files that it contains.
func (m *Manifest) FilesByMember() iter.Seq2[Member, []*Listed] {
	return func(yield func(Member, []*Listed) bool) {
		var files []*Listed
		for i := range m.Entries {
			e := &m.Entries[i]
			if e.DataBytes == 0 {
				continue
			}

			files = append(files, e)
			if member := m.Members[e.Member]; e.Offset+e.DataBytes == member.Size {
				if !yield(member, files) {
					return
				}
				files = nil
			}
		}
	}
}

// ParseManifest decodes a manifest, and keeps referring to encoded. The fields are:
//
//	size     the size of the tree, as a uvarint
//	count    the number of members, as a uvarint
//	members  for each one, its SHA-256 and its size as a uvarint
//	tree     the tree, with the data of each file replaced by its Sum
//
// The members contain the data of all files in the order of the tree. No file spans two members.
func ParseManifest(encoded []byte) (*Manifest, error) {
	rest := bytes.NewReader(encoded)
	r := bufio.NewReader(rest)
	position := func() int { return len(encoded) - rest.Len() - r.Buffered() }

	m, err := ReadMembers(r)
	if err != nil {
		return nil, err
	}

	m.Entries = make([]Listed, 0, min(len(encoded)/usualEntryBytes, MaxManifestEntries))

	var e Listed // describes the end of the previous entry
	for buf := make([]byte, minBufBytes); len(m.Entries) <= MaxManifestEntries; {
		begin := position()
		head, err := ReadHead(r, buf)
		if err == io.EOF {
			if e.End+1 != m.Size || e.Member != len(m.Members) || position() != len(encoded) {
				return nil, badTree("its manifest has the wrong sizes")
			}
			return m, nil
		}
		if err != nil {
			return nil, err
		}

		if e.Head, err = ParseHead(head); err != nil {
			return nil, err
		}
		e.Encoded = encoded[begin:position()]
		e.Extent = Extent{At: e.End, End: e.End + int64(len(e.Encoded)) + e.DataBytes}
		if e.DataBytes == 0 {
			m.Entries = append(m.Entries, Listed{Head: e.Head, Extent: e.Extent, Encoded: e.Encoded})
			continue
		}

		if e.Member == len(m.Members) || e.DataBytes > m.Members[e.Member].Size-e.Offset {
			return nil, badTree("no member of its manifest contains %.80q", e.Name)
		}
		if _, err := io.ReadFull(r, buf[:sha256.Size]); err != nil {
			return nil, badTree("it has no end")
		}
		e.Sum = Sum(buf)
		m.Entries = append(m.Entries, e)

		if e.Offset += e.DataBytes; e.Offset == m.Members[e.Member].Size {
			e.Member++
			e.Offset = 0
		}
	}
	return nil, badTree("its manifest has more than %d entries", MaxManifestEntries)
}

// ReadMembers reads only the beginning of a manifest. The result has no Entries.
func ReadMembers(r *bufio.Reader) (*Manifest, error) {
	size, sizeErr := binary.ReadUvarint(r)
	count, err := binary.ReadUvarint(r)
	if sizeErr != nil || err != nil || size > maxTreeBytes || count > MaxManifestEntries {
		return nil, badTree("its manifest is too large, or incomplete")
	}

	m := &Manifest{Size: int64(size)}
	var hash Sum
	for range count {
		_, hashErr := io.ReadFull(r, hash[:])
		n, err := binary.ReadUvarint(r)
		if hashErr != nil || err != nil || n == 0 || n > size {
			return nil, badTree("its manifest has an invalid member")
		}

		size -= n
		m.Members = append(m.Members, Member{hex.EncodeToString(hash[:]), int64(n)})
	}
	return m, nil
}

// ManifestWriter encodes a manifest.
type ManifestWriter struct {
	w       *Writer
	tree    bytes.Buffer
	members []byte
	count   uint64
	growth  int64 // how much larger than tree the real tree is
}

// NewManifestWriter returns a writer of an empty manifest.
func NewManifestWriter() *ManifestWriter {
	m := &ManifestWriter{}
	m.w = NewWriter(&m.tree)
	return m
}

// Add adds an entry that has no data.
func (m *ManifestWriter) Add(e *Entry) error { return m.w.Add(e) }

// AddFile adds a file whose data has the given layout and sum.
func (m *ManifestWriter) AddFile(e *Entry, l Layout, sum Sum) error {
	err := m.w.headWithLayout(e, l)
	m.addData(l.Bytes(), sum)
	return err
}

// AddListed adds an entry of another manifest.
func (m *ManifestWriter) AddListed(e *Listed) {
	m.tree.Write(e.Encoded)
	m.addData(e.DataBytes, e.Sum)
}

func (m *ManifestWriter) addData(bytes int64, sum Sum) {
	if bytes > 0 {
		m.tree.Write(sum[:])
		m.growth += bytes - sha256.Size
	}
}

// AddMember adds the blob that contains the next data.
func (m *ManifestWriter) AddMember(member Member) {
	m.members, _ = hex.AppendDecode(m.members, []byte(member.Hash)) // ParseManifest rejects the result of an invalid hash
	m.members = binary.AppendUvarint(m.members, uint64(member.Size))
	m.count++
}

// Encode ends the manifest, and returns it.
func (m *ManifestWriter) Encode() []byte {
	m.w.Close() // writing to a buffer can't fail

	b := binary.AppendUvarint(nil, uint64(int64(m.tree.Len())+m.growth))
	b = binary.AppendUvarint(b, m.count)
	return append(append(b, m.members...), m.tree.Bytes()...)
}

// Describe returns the manifest of a plain tree. It has at most one member, whose hash is zero.
func Describe(ctx context.Context, tree *io.SectionReader) ([]byte, error) {
	m := NewManifestWriter()
	r := NewReaderOfSize(tree, tree.Size())
	data := Member{Hash: hex.EncodeToString(make([]byte, sha256.Size))}

	for sum := sha256.New(); ctx.Err() == nil; sum.Reset() {
		h, err := r.nextInTree()
		if err == io.EOF && r.extent.End+1 == tree.Size() {
			if data.Size > 0 {
				m.AddMember(data)
			}
			return m.Encode(), nil
		}
		if err != nil {
			return nil, err
		}

		m.tree.Write(r.head)
		r.left = h.DataBytes
		if _, err := io.CopyBuffer(sum, r, r.buf); err != nil {
			return nil, err
		}
		m.addData(h.DataBytes, Sum(sum.Sum(nil)))
		data.Size += h.DataBytes
	}
	return nil, context.Cause(ctx)
}
