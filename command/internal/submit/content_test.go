package submit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestScriptsSavedOnWindows(t *testing.T) {
	dir := t.TempDir()
	const left = ", which its interpreter doesn't accept"
	for _, c := range []struct{ name, text, want, note string }{
		{"CRLF", "#!/bin/sh\r\nif true; then\r\n  echo yes\r\nfi\r\n", "#!/bin/sh\nif true; then\n  echo yes\nfi\n", "uploaded without CRLF line endings" + left},
		{"a mark", "\ufeff#!/usr/bin/env -S python3 -u\nx", "#!/usr/bin/env -S python3 -u\nx", "uploaded without the UTF-8 byte-order mark" + left},
		{"UTF-16", cmdtest.UTF16File("#!/bin/bash\r\nx\r\n"), "#!/bin/bash\nx\n", "uploaded without the UTF-16, little-endian byte-order mark and CRLF line endings" + left},
		{"old Macs", "#!/bin/sh\recho a\r", "#!/bin/sh\necho a\n", "uploaded without CR line endings" + left},
		{"of unix", "#!/bin/sh\necho '\r'\n", "#!/bin/sh\necho '\r'\n", ""},
		{"of another interpreter", "#!/usr/bin/node\r\nx\r\n", "#!/usr/bin/node\r\nx\r\n", ""},
		{"without #!", "x\r\n", "x\r\n", ""},
		{"a program", "\x7fELF\r\n\xff", "\x7fELF\r\n\xff", ""},
	} {
		file := filepath.Join(dir, "job.sh")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		o, err := cmdtest.Parsed(Flags, []string{"-file", file})
		if err != nil {
			t.Fatal(err)
		}
		var notes []string
		r, err := readRequest(o, nil, func(s string) { notes = append(notes, strings.TrimPrefix(s, file+": ")) })
		if err != nil {
			t.Fatal(err)
		}
		if got := string(r.Task.Content.Inline); got != c.want || strings.Join(notes, "|") != c.note {
			t.Errorf("%s: %q is sent as %q, with the notes %q; want %q, %q", c.name, c.text, got, notes, c.want, c.note)
		}
	}
}
