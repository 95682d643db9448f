package filetree

import (
	"io/fs"
	"os"
	"path/filepath"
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

func TestProgramsFromWindowsAreExecutable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")

	for content, want := range map[string]fs.FileMode{"#!/bin/sh\n": 0o755, "\x7fELF": 0o755, "#![no_std]": 0o644, "": 0o644} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}

		if got := inputMode("windows", file, 0o666); got != want {
			t.Errorf("%q from Windows has the mode %o, want %o", content, got, want)
		}
		if got := inputMode("linux", file, 0o600); got != 0o600 {
			t.Errorf("%q from Linux has the mode %o, want its own", content, got)
		}
	}
}
