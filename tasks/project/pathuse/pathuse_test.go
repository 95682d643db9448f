package pathuse

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"strings"
	"testing"
)

const top = "/home/me/sim"

// program returns a minimal ELF file that has the given rpath, and top in its debug information.
func program(rpath string) string {
	const headerBytes, sectionBytes, entryBytes = 64, 64, 16

	names := "\x00" + rpath + "\x00"
	const dataAt = headerBytes + 3*sectionBytes

	header := elf.Header64{Version: 1, Shoff: headerBytes, Shentsize: sectionBytes, Shnum: 3}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")

	var b bytes.Buffer
	for _, part := range []any{
		header,
		elf.Section64{},
		elf.Section64{Type: uint32(elf.SHT_DYNAMIC), Off: dataAt, Size: entryBytes, Link: 2},
		elf.Section64{Type: uint32(elf.SHT_STRTAB), Off: dataAt + entryBytes, Size: uint64(len(names))},
		elf.Dyn64{Tag: int64(elf.DT_RUNPATH), Val: 1},
	} {
		binary.Write(&b, binary.LittleEndian, part)
	}
	return b.String() + names + top + "/main.c"
}

func TestPathIsInUse(t *testing.T) {
	large := top + strings.Repeat(" ", MaxTextBytes)

	for _, c := range []struct {
		file     File
		contents string
		want     bool
	}{
		{File{Name: "count.py"}, top, true},
		{File{Name: "files.txt"}, strings.Repeat("x", 2*headBytes) + top, true},
		{File{Name: "table.csv"}, large, false},
		{File{Name: "build/build.ninja"}, large, true},
		{File{Name: "docs/setup.md"}, top, false},
		{File{Name: "README"}, top, false},
		{File{Name: "slurm-1.out"}, top, false},
		{File{Name: "run/logs/first.json"}, top, false},
		{File{Name: "catalog/first.json"}, top, true},
		{File{Name: "build/main.c.o.d"}, top, false},
		{File{Name: ".vscode/settings.json"}, top, false},
		{File{Name: "sim/.idea/workspace.xml"}, top, false},
		{File{Name: "sim.code-workspace"}, top, false},
		{File{Name: "a.ipynb"}, `{"cells": [{"cell_type": "code", "source": ["pwd"], "outputs": ["` + top + `"]}]}`, false},
		{File{Name: "a.ipynb"}, `{"cells": [{"cell_type": "code", "source": ["cd ` + top + `"]}]}`, true},
		{File{Name: ".git/config"}, top, false},
		{File{Name: "target/info.json", InCache: true}, top, false},
		{File{Name: ".venv/bin/activate", InCache: true}, top, true},
		{File{Name: "model.pickle"}, "\x00" + top, false},
		{File{Name: "app", Mode: 0o755}, program("$ORIGIN"), false},
		{File{Name: "a.out", Mode: 0o755}, program(top + "/lib"), true},
		{File{Name: "target/libsim.so.1", InCache: true}, program(top + "/lib"), true},
	} {
		c.file.Size = int64(len(c.contents))
		text := c.file.UsedText(strings.NewReader(c.contents), make([]byte, MaxTextBytes))
		if got := bytes.Contains(text, []byte(top)); got != c.want {
			t.Errorf("in %+v, the path is in use: %v, want %v", c.file, got, c.want)
		}
	}
}

func TestReportsAreNotCode(t *testing.T) {
	for _, c := range []struct {
		file     File
		contents string
		want     bool
	}{
		{File{Name: "report.json"}, top, false},
		{File{Name: "coverage.xml", Mode: 0o755}, top, false},
		{File{Name: "run.sh"}, top, true},
		{File{Name: "bin/run"}, "#!" + top + "/python", true},
		{File{Name: "a/b/c/d/Makefile"}, top, true},
		{File{Name: ".venv/lib/python3/site-packages/sim.pth"}, top, true},
		{File{Name: "app", Mode: 0o755}, program(top), true},
	} {
		if got := c.file.IsCode(strings.NewReader(c.contents)); got != c.want {
			t.Errorf("IsCode of %+v = %t, want %t", c.file, got, c.want)
		}
	}
}

func TestCachesContainOnlyTheirFiles(t *testing.T) {
	caches := Caches{}
	caches.Note("target/CACHEDIR.TAG")
	caches.Note("src/main.rs")

	for name, want := range map[string]bool{"target/debug/app": true, "targets/app": false, "src/main.rs": false} {
		if got := caches.Contain(name); got != want {
			t.Errorf("Contain(%q) = %v, want %v", name, got, want)
		}
	}
}
