package filetree

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// A manifest has two names, which look like hashes. Both contain the first 144 bits of its SHA-256.
// One is the name of its own file. The other stands for the tree that it describes, and is the one
// that tasks use. That one starts like the name of a blob without a hash, so a worker that doesn't
// know manifests downloads the tree as a plain blob, and compares it only with checksums.
const (
	digitsInName = 36
	treePrefix   = "ba5e0000000000000000"
	treeSuffix   = "7ee5ffff"
	fileSuffix   = "7ee5ffff00000000000000000000"
)

// TreeNameOf returns the name of the tree that an encoded manifest describes.
func TreeNameOf(manifest []byte) string {
	sum := sha256.Sum256(manifest)
	return TreeName(hex.EncodeToString(sum[:]))
}

// TreeName returns the name of a tree, given the hash or the name of its manifest.
func TreeName(manifest string) string { return treePrefix + manifest[:digitsInName] + treeSuffix }

// IsTreeName reports whether a blob's name comes from TreeName.
func IsTreeName(name string) bool {
	return len(name) == 2*sha256.Size && strings.HasPrefix(name, treePrefix) && strings.HasSuffix(name, treeSuffix)
}

// ManifestName returns the name of the file that contains a tree's manifest.
func ManifestName(tree string) string { return tree[len(treePrefix):][:digitsInName] + fileSuffix }

// IsManifestName reports whether a blob's name comes from ManifestName.
func IsManifestName(name string) bool {
	return len(name) == 2*sha256.Size && strings.HasSuffix(name, fileSuffix)
}
