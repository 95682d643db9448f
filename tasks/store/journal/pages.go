package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

// bbolt trusts its file, so the journal reads and verifies all pages before bbolt opens it. bbolt's
// own checks aren't enough:
//   - Open without a stored free list, and Tx.Check, panic in goroutines where nothing can recover.
//   - A cursor uses up all memory if a page refers to itself or to a page above it.
//   - A stored free list has no checksum. If it is corrupt, new records overwrite others.
//   - If page 0 or 1 is corrupt, bbolt uses the other, which may lack the last write.
//
// This is the layout of the pages, with integers in the machine's byte order:
//
//	page           id u64, flags u16, count u16, further pages u32; elements; keys and values
//	branch         flags 1; element: position u32 of the key from here, length u32, page u64
//	leaf           flags 2; element: flags u32, position u32, lengths u32 of key and value
//	bucket         a leaf's element with flags 1; value: root page u64, sequence u64; with root
//	               page 0 a leaf follows in the value
//	pages 0 and 1  flags 4; magic u32, version u32, page size u32, flags u32, root page u64,
//	               sequence u64, free list u64, end u64, transaction u64, FNV-1a u64 of these
const (
	pageHeader  = 16
	elementSize = 16
	metaSize    = 64

	branchPage = 1
	leafPage   = 2
	metaPage   = 4

	boltMagic   = 0xED0CDAED
	boltVersion = 2
)

// Offsets in the header of a page.
const (
	pageFlagsAt   = 8
	pageCountAt   = 10
	pageFurtherAt = 12
)

// Offsets in pages 0 and 1, after the header.
const (
	metaVersionAt  = 4
	metaPageSizeAt = 8
	metaRootAt     = 16
	metaEndAt      = 40
	metaTxAt       = 48
	metaSumAt      = 56
)

var native = binary.NativeEndian

// pages reads and verifies the pages of a bbolt file.
type pages struct {
	findings
	path string
	file *os.File
	size int64
	page int64 // the page size in bytes
	root uint64
	end  uint64   // pages from this number on are not in use
	seen []bool   // which pages have been reached from another page
	free [][]byte // buffers for pages

	// each is called with every key and value in the buckets, in order. The slices are valid until
	// it returns. An error of type damaged is recorded as a finding, and any other error ends the
	// reading.
	each func(bucket, key, value []byte) error
}

func (p *pages) note(page uint64, format string, a ...any) {
	p.findings.note("%s, page %d: %s", p.path, page, fmt.Sprintf(format, a...))
}

// readPages reads all intact pages of a bbolt file. It returns an error if the file cannot be read.
func readPages(path string, each func(bucket, key, value []byte) error) (*pages, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	st, err := f.Stat()
	if err != nil {
		return nil, err
	}

	p := &pages{path: path, file: f, size: st.Size(), each: each}
	if err := p.meta(); err != nil {
		return nil, err
	}
	if p.page == 0 {
		return p, nil
	}

	p.seen = make([]bool, p.end)
	return p, p.walk(p.root, bounds{}, p.bucket)
}

// meta reads pages 0 and 1, which locate the others. The fields of each are in one sector, which the
// disk writes completely or not at all. So a crash leaves both pages valid.
func (p *pages) meta() error {
	var newest uint64
	for n := range uint64(2) {
		b := make([]byte, pageHeader+metaSize)
		at := int64(n) * cmp.Or(p.page, int64(os.Getpagesize()))
		if _, err := p.file.ReadAt(b, at); err != nil && !errors.Is(err, io.EOF) {
			return err
		}

		m := b[pageHeader:]
		h := fnv.New64a()
		h.Write(m[:metaSumAt])
		switch {
		case native.Uint32(m) != boltMagic,
			native.Uint32(m[metaVersionAt:]) != boltVersion,
			h.Sum64() != native.Uint64(m[metaSumAt:]):
			p.note(n, "the page is corrupt")
			continue
		case native.Uint64(b) != n || native.Uint16(b[pageFlagsAt:]) != metaPage:
			p.note(n, "the header is corrupt")
		}

		if tx := native.Uint64(m[metaTxAt:]); p.page == 0 || tx > newest {
			newest = tx
			p.page = int64(native.Uint32(m[metaPageSizeAt:]))
			p.root = native.Uint64(m[metaRootAt:])
			p.end = native.Uint64(m[metaEndAt:])
		}
	}

	if most := uint64(p.size / max(p.page, 1)); p.end > most {
		p.note(most, "the file ends here, and %d pages are missing", p.end-most)
		p.end = most
	}
	return nil
}

// bounds is the range of keys that a page may contain: at least low, and below high unless high is
// nil.
type bounds struct{ low, high []byte }

func (b *bounds) contain(key []byte) bool {
	return bytes.Compare(key, b.low) >= 0 && (b.high == nil || bytes.Compare(key, b.high) < 0)
}

// element is an element of a page.
type element struct {
	key, value []byte
	flags      uint32
	page       uint64 // in a branch page
}

// leafElement is called for each element of a leaf page.
type leafElement func(page uint64, e *element) error

// walk reads a page and the pages below it.
func (p *pages) walk(id uint64, within bounds, leaf leafElement) error {
	b, err := p.read(id)
	if b == nil || err != nil {
		return err
	}

	defer func() { p.free = append(p.free, b[:p.page]) }()
	return p.visit(id, "", b, within, leaf)
}

// visit walks the elements of the page data b. b is either page id itself, or a page embedded in
// one of its elements. In the second case, prefix describes that element for messages.
func (p *pages) visit(id uint64, prefix string, b []byte, within bounds, leaf leafElement) error {
	es, corrupt := elements(b)
	if corrupt != "" {
		p.note(id, "%s%s", prefix, corrupt)
	}

	for i := range es {
		e := &es[i]
		if !within.contain(e.key) || i > 0 && bytes.Compare(es[i-1].key, e.key) >= 0 {
			p.note(id, "%skey %d of %d is not in order", prefix, i+1, len(es))
			continue
		}

		var err error
		if native.Uint16(b[pageFlagsAt:]) == branchPage {
			below := bounds{e.key, within.high}
			if i+1 < len(es) {
				below.high = es[i+1].key
			}
			err = p.walk(e.page, below, leaf)
		} else {
			err = leaf(id, e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// read returns a page together with its overflow pages, or nil if it is corrupt.
func (p *pages) read(id uint64) ([]byte, error) {
	if id < 2 || id >= p.end {
		p.note(id, "another page names this one, which does not exist")
		return nil, nil
	}

	var b []byte
	if n := len(p.free); n > 0 {
		b, p.free = p.free[n-1], p.free[:n-1]
	} else {
		b = make([]byte, p.page)
	}
	if _, err := p.file.ReadAt(b, int64(id)*p.page); err != nil {
		return nil, err
	}

	more := uint64(native.Uint32(b[pageFurtherAt:]))
	flags := native.Uint16(b[pageFlagsAt:])
	inTree := flags == branchPage || flags == leafPage
	if native.Uint64(b) != id || !inTree || more >= p.end-id {
		p.note(id, "the header is corrupt")
		return nil, nil
	}

	for n := id; n <= id+more; n++ {
		if p.seen[n] {
			p.note(n, "two pages name this one")
			return nil, nil
		}
		p.seen[n] = true
	}

	if more > 0 {
		b = append(b, make([]byte, int64(more)*p.page)...)
		if _, err := p.file.ReadAt(b[p.page:], int64(id+1)*p.page); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// elements parses the elements of a page, whose keys and values must follow each other without
// gaps. It stops at the first corrupt element, and returns a description of it in corrupt.
func elements(b []byte) (es []element, corrupt string) {
	count := int(native.Uint16(b[pageCountAt:]))
	next := pageHeader + count*elementSize
	if next > len(b) {
		return nil, "the header is corrupt"
	}

	es = make([]element, 0, count)
	for i := range count {
		at := pageHeader + i*elementSize
		var e element
		var position, keys, values uint64
		if native.Uint16(b[pageFlagsAt:]) == branchPage {
			position = uint64(native.Uint32(b[at:]))
			keys = uint64(native.Uint32(b[at+4:]))
			e.page = native.Uint64(b[at+8:])
		} else {
			e.flags = native.Uint32(b[at:])
			position = uint64(native.Uint32(b[at+4:]))
			keys = uint64(native.Uint32(b[at+8:]))
			values = uint64(native.Uint32(b[at+12:]))
		}

		if uint64(at)+position != uint64(next) || keys == 0 || uint64(next)+keys+values > uint64(len(b)) {
			return es, fmt.Sprintf("element %d of %d is corrupt", i+1, count)
		}

		e.key = b[next : next+int(keys)]
		next += int(keys)
		e.value = b[next : next+int(values)]
		next += int(values)
		es = append(es, e)
	}
	return es, ""
}

// bucket reads the bucket described by e, an element of the root bucket.
func (p *pages) bucket(page uint64, e *element) error {
	if e.flags != 1 || len(e.value) < 16 {
		p.note(page, "%q is not a bucket", e.key)
		return nil
	}

	leaf := func(page uint64, in *element) error {
		if in.flags != 0 {
			p.note(page, "a record has the mark of a bucket")
			return nil
		}
		if err := p.each(e.key, in.key, in.value); err != nil {
			var d damaged
			if !errors.As(err, &d) {
				return err
			}
			p.note(page, "%s", string(d))
		}
		return nil
	}

	if root := native.Uint64(e.value); root != 0 {
		return p.walk(root, bounds{}, leaf)
	}

	b := e.value[16:]
	if len(b) < pageHeader || native.Uint16(b[pageFlagsAt:]) != leafPage {
		p.note(page, "the bucket %q is corrupt", e.key)
		return nil
	}
	return p.visit(page, fmt.Sprintf("in the bucket %q ", e.key), b, bounds{}, leaf)
}
