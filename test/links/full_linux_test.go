package links

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// sampleCheckout makes a checkout with the scripts of the full run. Its three suites record that they have run. Each then runs the
// line in the variable of its name.
const sampleCheckout = `
mkdir -p one/test/tools
cp -r "$SOURCE/.ci" one
cp "$SOURCE"/test/tools/*.sh one/test/tools
cd one

cat >.ci/suites.sh <<'END'
waiting=(a b) busy=() computed=(c) extra=()
choose_tmpdir() { :; }
install_and_compile() { :; }
prepare_c() { eval "${TOOLS-}"; }
suite_a() { echo a >>../ran && eval "${A-}"; }
suite_b() { echo b >>../ran && eval "${B-}"; }
suite_c() { echo c >>../ran && eval "${C-}"; }
END

git init -q -b main
git add .
git -c user.name=test -c user.email=test@example.com commit -q -m first
git clone -q . ../two
mkfifo ../meeting
`

func TestFullRunContinuesWhereItStopped(t *testing.T) {
	suite.Thorough(t)

	source, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}

	top := t.TempDir()
	run := func(dir, line string) (status int, output []byte) {
		cmd := exec.CommandContext(t.Context(), "bash", "-ec", line)
		cmd.Dir = filepath.Join(top, dir)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "SOURCE=" + source, "TMPDIR=" + top, "XDG_CACHE_HOME=" + top}

		output, _ = cmd.CombinedOutput() // the status tells
		return cmd.ProcessState.ExitCode(), output
	}
	if status, output := run(".", sampleCheckout); status != 0 {
		t.Fatalf("the checkout: %s", output)
	}

	for _, step := range []struct {
		name, line string
		status     int
		ran, row   string
	}{
		{"a failure stops no other suite", "B=false .ci/full", 1, "a b c", "b +FAILED"},
		{"an interrupted suite stays open", "B='kill $$; sleep 9999' .ci/full", 143, "b", "b +open"},
		{"the next run has the rest", ".ci/full", 0, "b", "a +ok, earlier"},
		{"another clone has the passes", "../two/.ci/full", 0, "", "b +ok, earlier"},
		{"a named suite runs again", "A=false .ci/full a", 1, "a", "a +FAILED"},
		{"its failure has removed the pass", "SCAGENT_PROGRAM=other .ci/full", 0, "a", "a +ok "},
		{"another program has proved nothing", "A='touch edit' .ci/full; rm edit", 0, "a", "a +ok "},
		{"neither has a run during an edit", ".ci/full", 0, "a", "a +ok "},
		{"a new file makes another tree", "touch new; TOOLS=false .ci/full", 1, "a b", "c +FAILED"},
		{"suites run side by side", "A='echo >../meeting' B='cat ../meeting' .ci/full a b", 0, "a b", "c +open"},
	} {
		status, output := run("one", ": >../ran; "+step.line)

		text, err := os.ReadFile(filepath.Join(top, "ran"))
		if err != nil {
			t.Fatal(err)
		}
		ran := strings.Join(slices.Sorted(strings.FieldsSeq(string(text))), " ")

		hasRow := regexp.MustCompile("(?m)^" + step.row).Match(output)
		if status != step.status || ran != step.ran || !hasRow {
			t.Fatalf("%s: %s = %d, ran %q; want %d, %q and the row %q\n%s", step.name, step.line, status, ran, step.status, step.ran, step.row, output)
		}
	}
}
