//go:build unix

package process_test

import (
	"os"
	"strings"
	"testing"
)

func TestTextFileWithoutInterpreterRunsWithSh(t *testing.T) {
	for _, name := range []string{"./build", "build"} {
		s := shell(t, "")
		if err := os.WriteFile(s.Dir+"/build", []byte("echo \"$# $1\"; exit 3\n\x00archive"), 0o755); err != nil {
			t.Fatal(err)
		}

		var printed strings.Builder
		s.Argv = []string{name, "a b", "c"}
		s.Env = append(s.Env, "PATH="+s.Dir)
		s.Stdout = &printed

		if exit := mustRun(t, t.Context(), s); exit.Status != 3 || printed.String() != "2 a b\n" {
			t.Errorf("%s prints %q and ends with %d, want its arguments and 3", name, &printed, exit.Status)
		}
	}
}
