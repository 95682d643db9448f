package shell

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/bounds"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestLinesThatDashMisreadsNeedBash(t *testing.T) {
	for line, want := range map[string]string{
		`make &>log`:                     "&>",
		`make >&log`:                     ">&FILE",
		`a |& b <<<x`:                    "|& <<<",
		`flock 200 200>lock`:             "10>",
		`for i in {1..3}; do :; done`:    "{1..3}",
		`cp "$f"{,.old}`:                 "{a,b}",
		`echo -n -e "a\tb"`:              "echo -e",
		`[ "$a" == b ]`:                  "==",
		`[[ -f a ]]`:                     "[[",
		`source env && a`:                "source",
		`set -euo pipefail`:              "pipefail",
		`echo "$(diff <(a) b)"`:          "<(…)",
		`sort -t$'\t'`:                   "$'…'",
		`a=(1); echo ${a[0]}`:            "a=(…) ${a[…]}",
		`echo ${f/a/b} ${f:1} ${f^^}`:    "${x/a/b} ${x:1:2} ${x^^}",
		`((i++))`:                        "(( ++",
		`rm [^k]* $(<list) $((10#$n))`:   "[^a] $(<FILE) 10#",
		`read -r; printf '\x41'`:         `read printf \x`,
		`sim $RANDOM`:                    "$RANDOM",
		`read -r -d '' x`:                "read -d",
		`function f { :; }; export -f f`: "function export -f",
		"cat '\xff' &>log":               "&>",
	} {
		if got := strings.Join(BashSyntax(line), " "); got != want {
			t.Errorf("BashSyntax(%q) = %q, want %q", line, got, want)
		}
	}
}

func TestOtherLinesKeepSh(t *testing.T) {
	for _, line := range []string{
		`make >log 2>&1 & >b; echo >&2 >&$fd`,
		`time make; f() { local a=1; }; export A=1 "$b"`,
		`echo "a\tb" -e; echo -end; grep -e a == source pipefail`,
		`[ "$a" = == ]; echo $((a == 1))`,
		`echo '&>' "{a,b}" \{a,b} {a\,b} {} {a},{b} {%} ${a},${b} # [[`,
		`a={1,2}; echo ${a:-b} ${a%.*} ${#a} ${RANDOM:-1} $BASH_VERSION`,
		`UID=1; echo $UID; source() { :; }; source a`,
		"cat <<END\n{a,b} &>\nEND",
		`bash -c 'a &>b'`,
		`((cd a; b); c)`,
		`!(false)`,
		`a &>b; echo '`,
		strings.Repeat("(", 100_000),
	} {
		if got := BashSyntax(line); len(got) > 0 {
			t.Errorf("BashSyntax(%.80q) = %q, want none", line, got)
		}
	}
}

func TestProbesSucceedInBash(t *testing.T) {
	suite.Needs(t, "bash")

	for _, p := range probes {
		recorded := RecordedBashSyntax(p.line, func(string) bool { return false })
		if !slices.Contains(append(BashSyntax(p.line), recorded...), p.construct) {
			t.Errorf("the probe %q lacks its construct %s", p.line, p.construct)
		}
		if out, err := exec.Command("bash", "--norc", "-c", p.line).Output(); err != nil || len(out) > 0 {
			t.Errorf("the probe %q prints %q with the error %v", p.line, out, err)
		}
	}
}

func TestOnlyLinesThatCmdMisreadsNeedUnix(t *testing.T) {
	for want, lines := range map[bool][]string{
		true:  {`a; b`, "a\nb", `a & b`, `echo 'a'`, `echo "$A"`, "a `b`", `wc *.txt`, `A=1 a`, `./run`, `a ~/b`, `a >/dev/null`, `a # b`, `a b\ c`, `a &>b`},
		false: {`hostname`, `a "b; *" c/d | sort >out 2>&1`, `(a && b) || c <in`, `dir /b C:\data`, `echo %CD%`, `echo it's`, "a " + Placeholder},
	} {
		for _, line := range lines {
			if got := NeedsUnix(line); got != want {
				t.Errorf("NeedsUnix(%q) = %t, want %t", line, got, want)
			}
		}
	}
}

func TestArithmeticOfBashDoesNotProtectInputs(t *testing.T) {
	for line, want := range map[string]bool{
		`(({} > 1))`:       true,
		`[[ {} -gt 1 ]]`:   true,
		`echo ${a[{}]}`:    true,
		`[[ {} == a ]]`:    false,
		`(($(wc -l <{})))`: false,
	} {
		if got := ComputesPlaceholder(strings.ReplaceAll(line, "{}", Placeholder)); got != want {
			t.Errorf("ComputesPlaceholder(%q) = %t, want %t", line, got, want)
		}
	}
}

func TestPathsAreFoundInsideWords(t *testing.T) {
	for line, want := range map[string]Path{
		`cc -I/a`:                  {Name: "/a"},
		`a --data="/a b"`:          {Name: "/a b"},
		`python -c 'open("/a b")'`: {Name: "/a b"},
		`sh -c 'wc > "/a b"'`:      {Name: "/a b", IsOutput: true},
	} {
		if got := Paths(line); !slices.Contains(got, want) {
			t.Errorf("Paths(%q) = %v, want %v among them", line, got, want)
		}
	}
}

// FuzzLine reads any text as a line, and then as a quoted word, which means nothing.
func FuzzLine(f *testing.F) {
	f.Add("cat <<-'E' # it's\n{a,b}\n\tE\n")
	f.Add("export -f a; b=(1) && echo \"$(a `b`)\" ${c:1} $((1+(2))) <<<x >&y")

	f.Fuzz(func(t *testing.T, line string) {
		bounds.Input(t, line)
		defer bounds.Check(t)()

		BashSyntax(line)
		RecordedBashSyntax(line, func(string) bool { return false })
		EchoDiffersInBash(line)
		NeedsUnix(line)
		Programs(line)
		Commands(line)
		Paths(line)
		Places(strings.Split(line, "{}"))
		ReparsesPlaceholder(line)
		ComputesPlaceholder(line)
		MisreadByBash3(line)

		if got := BashSyntax("cat " + tasks.QuoteWord(line)); len(got) > 0 {
			t.Errorf("the quoted word %q needs bash for %q", line, got)
		}
	})
}
