//go:build !linux

package filetree

import "os"

// HasHoles reports false: holes are only detected on linux.
func HasHoles(os.FileInfo) bool { return false }

func dataSpans(openFile, int64) []span { return nil }
