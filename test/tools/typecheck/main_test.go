package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestFindsFaultsOfTargetPlatformOnly(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, source := range map[string]string{
		"go.mod":     "module example\ngo 1.25\n",
		"field.go":   "package example\nimport \"syscall\"\nfunc peak(u *syscall.Rusage) int64 { return u.Maxrss }\n",
		"in_test.go": "package example\nvar large int = 1 << 40\n",
	} {
		if err := os.WriteFile(name, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("GOOS", "linux")
	t.Setenv("CGO_ENABLED", "0")

	t.Setenv("GOARCH", "amd64")
	if faults, err := check([]string{"."}); err != nil || len(faults) > 0 {
		t.Errorf("check for amd64 = %q, %v; want no faults", faults, err)
	}

	t.Setenv("GOARCH", "arm")
	faults, err := check([]string{"."})
	if err != nil || len(faults) != 2 || !strings.Contains(faults[0], "field.go:3") || !strings.Contains(faults[1], "in_test.go:2") {
		t.Errorf("check for arm = %q, %v; want one fault in each file", faults, err)
	}
}

func TestFindsFaultInFunctionOfDependency(t *testing.T) {
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod":     {Data: []byte("module example\ngo 1.25\n")},
		"user.go":    {Data: []byte("package example\nimport _ \"example/lib\"\n")},
		"lib/lib.go": {Data: []byte("package lib\nfunc Large() int { return 1 << 40 }\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOOS", "linux")
	t.Setenv("GOARCH", "arm")

	if faults, err := check([]string{"."}); err != nil || len(faults) != 1 || !strings.Contains(faults[0], "lib.go:2") {
		t.Errorf("check = %q, %v; want the fault in lib.go", faults, err)
	}
}
