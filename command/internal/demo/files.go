package demo

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// sampleFiles are the files that the checks use, by their paths in the demo's directory.
var sampleFiles = map[string]string{
	"in.txt":           "spread the work\n",
	"greet.sh":         "#!/bin/sh\necho hello $1, says a file on $SCAGENT_NODE\n",
	"greet.bat":        "@echo hello %1, says a file on %SCAGENT_NODE%\r\n",
	"fruit/fruit.txt":  "cherry\napple\nbanana\n",
	"project/page.txt": "a page\n",
}

// writeTexts writes files below dir, and creates their parent directories.
func writeTexts(dir string, files map[string]string) error {
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// makeRepository creates the demo's git repository in parent/repository, with the tags v1.1 and
// v1.2.
func makeRepository(ctx context.Context, parent string) error {
	dir := filepath.Join(parent, "repository")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := gitIn(ctx, dir, "init", "-q"); err != nil {
		return err
	}

	for _, version := range []string{"1.1", "1.2"} {
		if err := commitVersion(ctx, dir, version); err != nil {
			return err
		}
	}

	// If the agent runs as root, its tasks run as nobody, and must still be able to read the
	// repository.
	if err := os.Chmod(parent, 0o755); err != nil {
		return err
	}
	return makeReadable(dir)
}

// commitVersion commits and tags scripts that print a version.
func commitVersion(ctx context.Context, dir, version string) error {
	err := writeTexts(dir, map[string]string{
		"hello.sh":  "echo hello $1, this is " + version + "\n",
		"hello.bat": "@echo hello %1, this is " + version + "\r\n",
	})
	if err != nil {
		return err
	}

	commands := [][]string{
		{"add", "hello.sh", "hello.bat"},
		{"-c", "user.name=demo", "-c", "user.email=demo@localhost", "commit", "-q", "-m", version},
		{"tag", "v" + version},
	}
	for _, args := range commands {
		if err := gitIn(ctx, dir, args...); err != nil {
			return err
		}
	}
	return nil
}

func gitIn(ctx context.Context, dir string, args ...string) error {
	c := exec.CommandContext(ctx, "git", args...)
	c.Dir = dir

	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// makeReadable lets every user read a directory and its contents.
func makeReadable(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		switch {
		case os.IsNotExist(err): // git's maintenance has just removed its lock file
			return nil
		case err != nil:
			return err
		}

		mode := fs.FileMode(0o644)
		if e.IsDir() {
			mode = 0o755
		}
		if err := os.Chmod(path, mode); !os.IsNotExist(err) {
			return err
		}
		return nil
	})
}
