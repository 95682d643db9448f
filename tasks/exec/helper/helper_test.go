package helper

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	helpers := map[string]func() int{"greet": func() int {
		fmt.Print("hello ", len(os.Environ()))
		return 7
	}, "files": func() int {
		// The helper starts a program that prints which files it has.
		c := exec.Command("/bin/sh", "-c", "ls /dev/fd")
		c.Stdout, c.Stderr = os.Stdout, os.Stderr
		if c.Run() != nil {
			return 1
		}
		return 0
	}}
	Serve(helpers)
	Offer(helpers)
	os.Exit(m.Run())
}

func TestHelperIsThisProgram(t *testing.T) {
	c, err := Command("greet")
	if err != nil {
		t.Fatal(err)
	}
	out, _ := c.Output()
	if string(out) != "hello 0" || c.ProcessState.ExitCode() != 7 {
		t.Errorf("the helper wrote %q and ended with %d; want %q and 7", out, c.ProcessState.ExitCode(), "hello 0")
	}
}

func TestUnknownHelper(t *testing.T) {
	_, err := Command("none")
	if !errors.Is(err, ErrUnavailable) || strings.Contains(err.Error(), "\n") {
		t.Errorf("Command(none) = %v, want ErrUnavailable", err)
	}
}

func TestInheritedFilesAreNotPassedOn(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("windows has no inherited files")
	}
	list := func(files ...*os.File) string {
		c, err := Command("files")
		if err != nil {
			t.Fatal(err)
		}
		c.ExtraFiles = files
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	f, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if without, with := list(), list(f, f, f, f, f); with != without {
		t.Errorf("a child process of a helper has the files %q if the helper was started with five more, and %q otherwise", with, without)
	}
}
