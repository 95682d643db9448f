package once

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdutil"
)

func envWithCache(dir string) *cmdutil.Env {
	return &cmdutil.Env{Getenv: func(string) string { return dir }}
}

func TestEachConditionIsNewOnce(t *testing.T) {
	e := envWithCache(t.TempDir())

	conditions := [][]string{{"a", "bc"}, {"ab", "c"}, {"a"}}
	for _, want := range []bool{true, false} {
		for _, parts := range conditions {
			if got := IsNew(e, parts...); got != want {
				t.Errorf("IsNew(%q) = %t, want %t", parts, got, want)
			}
		}
	}
}

func TestConditionStaysNewWithoutWritableCache(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	e := envWithCache(file)

	for i := range 2 {
		if !IsNew(e, "a") {
			t.Errorf("call %d of IsNew = false, want true", i+1)
		}
	}
}

func TestDiscardedNoteStaysNew(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the null device of Windows has no identity")
	}

	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()

	dir := t.TempDir()
	silenced := envWithCache(dir)
	silenced.Stderr = null
	IsNew(silenced, "a")

	if !IsNew(envWithCache(dir), "a") {
		t.Error("a note that went to the null device counts as shown")
	}
}
