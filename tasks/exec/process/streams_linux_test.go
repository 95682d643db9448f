package process

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestAnotherUserOpensItsStreamsByName(t *testing.T) {
	suite.Requires(t, suite.OtherUsers)

	path := filepath.Join(t.TempDir(), "private")
	if err := os.WriteFile(path, []byte("in"), 0o600); err != nil {
		t.Fatal(err)
	}
	private, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer private.Close()

	for _, stdin := range []io.Reader{strings.NewReader("in"), private} {
		var stdout, stderr strings.Builder
		_, err := Run(t.Context(), &Spec{
			Argv:   Shell("/bin/cat /dev/stdin >/dev/stdout; echo err >/dev/stderr"),
			Dir:    "/",
			Stdin:  stdin,
			Stdout: &stdout,
			Stderr: &stderr,
			User:   &User{UID: 65534, GID: 65534},
		})
		if err != nil || stdout.String() != "in" || stderr.String() != "err\n" {
			t.Errorf("with a %T: %q, %q, %v; want in and err", stdin, &stdout, &stderr, err)
		}
	}
}
