package tree

import (
	"io/fs"
	"testing"
)

func TestFilesOfWindowsAreNotWritableForAll(t *testing.T) {
	tests := []struct {
		goos       string
		mode, want fs.FileMode
	}{
		{"windows", 0o666, 0o644 | noPermissions},
		{"windows", 0o444, 0o444 | noPermissions},
		{"windows", fs.ModeDir | 0o555, fs.ModeDir | 0o755 | noPermissions},
		{"linux", 0o666, 0o666},
	}
	for _, tt := range tests {
		e := &Entry{Mode: tt.mode}
		if got := e.headMode(tt.goos); got != uint32(tt.want) {
			t.Errorf("headMode(%s) of %v = %o, want %o", tt.goos, tt.mode, got, uint32(tt.want))
		}
	}
}
