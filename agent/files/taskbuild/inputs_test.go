package taskbuild

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
)

func TestExpandRejectsDotDotAfterLink(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows removes \"..\" from a path before it follows links")
	}
	t.Chdir(t.TempDir())
	for _, dir := range []string{"disk/work", "disk/data", "data"} {
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/a", nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("disk/work", "work"); err != nil {
		t.Fatal(err)
	}

	b := New(Shared{Filter: omit.New(nil, omit.Record{})})
	expand := func(in transfer.InputFile) error {
		_, err := b.Expand([]transfer.InputFile{in})
		return err
	}

	for _, in := range []transfer.InputFile{{Pattern: "work/../data/*", Name: "."}, {Path: "work/../data", Name: "data"}} {
		if err := expand(in); err == nil || !strings.Contains(err.Error(), "use disk/data instead") {
			t.Errorf("%+v: got %v, want an error that gives the real path", in, err)
		}
	}
	for _, in := range []transfer.InputFile{{Pattern: "disk/work/../data/*", Name: "."}, {Path: "work/../data/a", Name: "a"}} {
		if err := expand(in); err != nil {
			t.Errorf("%+v: %v", in, err)
		}
	}
}
