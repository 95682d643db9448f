package catalog

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// version is the version of the snapshot format.
const version = 1

// MaxSections is the maximum number of sections in a snapshot. It is below the number of layers that an
// overlay file system supports.
const MaxSections = 400

// Listing describes a snapshot.
type Listing struct {
	Sections []Section `json:"parts"`
	Largest  []DirSize `json:"largest,omitempty"` // the largest directories, for messages
}

// Section is one piece of a snapshot, such as /usr or one installation. Its tree starts at the root
// directory.
type Section struct {
	Path  string       `json:"path"` // the directory that contains all its files
	Top   []byte       `json:"top"`  // the catalog of the root directory
	Packs map[int]Pack `json:"packs,omitempty"`
	Bytes int64        `json:"bytes"` // the total size of its files
}

// Pack is a blob that contains the compressed files and catalogs of a section.
type Pack struct {
	Hash string `json:"hash"`
	Size int64  `json:"size"`
}

// DirSize is the size of the files below a directory.
type DirSize struct {
	Path  string `json:"path"`
	Bytes int64  `json:"bytes"`
}

// Packed locates a Content by its pack's hash instead of its number, for hosts that don't have the
// listing.
type Packed struct {
	Hash string `json:"hash"`
	Size int64  `json:"size"`

	Pack   string `json:"pack"` // the pack's hash; empty if the section lacks that pack
	At     int64  `json:"at"`
	Stored int64  `json:"stored"`
}

// Locate converts one of the section's contents to a Packed, by looking up the hash of its pack.
func (p *Section) Locate(c *Content) Packed {
	return Packed{Hash: hex.EncodeToString(c.Sum[:]), Size: c.Size, Pack: p.Packs[c.Pack].Hash, At: c.At, Stored: c.Stored}
}

type versioned struct {
	Version int `json:"version"`
	*Listing
}

// Encode returns the blob of the listing.
func (l *Listing) Encode() []byte {
	b, _ := json.Marshal(versioned{version, l}) // the types cause no error
	return b
}

// ReadListing reads the result of Listing.Encode.
func ReadListing(r io.Reader) (*Listing, error) {
	b, err := io.ReadAll(io.LimitReader(r, MaxBytes))
	if err != nil {
		return nil, err
	}

	v := versioned{Listing: &Listing{}}
	switch err := json.Unmarshal(b, &v); {
	case err != nil:
		return nil, fmt.Errorf("%w: %v", ErrBad, err)
	case v.Version != version:
		return nil, fmt.Errorf("%w: it has version %d, and this agent reads version %d", ErrBad, v.Version, version)
	case len(v.Sections) == 0 || len(v.Sections) > MaxSections:
		return nil, fmt.Errorf("%w: it has %d parts, expected 1 to %d", ErrBad, len(v.Sections), MaxSections)
	}

	for _, pack := range v.Packs() {
		if !tasks.IsHash(pack.Blob) || pack.Size <= 0 {
			return nil, fmt.Errorf("%w: a pack has no hash or no size", ErrBad)
		}
	}
	return v.Listing, nil
}

// Packs returns the blob of each pack.
func (l *Listing) Packs() (packs []tasks.Content) {
	for _, p := range l.Sections {
		for _, number := range slices.Sorted(maps.Keys(p.Packs)) {
			packs = append(packs, tasks.Content{Blob: p.Packs[number].Hash, Size: p.Packs[number].Size})
		}
	}
	return packs
}

// Sizes returns the total size of the snapshot's packs, and the total uncompressed size of its
// files.
func (l *Listing) Sizes() (packed, unpacked int64) {
	for _, pack := range l.Packs() {
		packed += pack.Size
	}
	for _, p := range l.Sections {
		unpacked += p.Bytes
	}
	return packed, unpacked
}

// Remedy returns advice for the user on making a snapshot smaller, given its largest directories.
func Remedy(largest []DirSize) string {
	var dirs []string
	for _, d := range largest {
		dirs = append(dirs, fmt.Sprintf("%s (%s)", phrase.OneLine(d.Path, 80), humanize.Bytes(uint64(d.Bytes))))
	}
	return "leave out directories with -image-exclude; note: the largest " + phrase.Plural(len(dirs), "is ", "are ") + strings.Join(dirs, ", ")
}
