package shell

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// unixWord matches a word that cmd.exe would treat differently from sh: a glob pattern, a home
// directory, a device, or a word with either shell's escape character. A backslash before a letter
// doesn't match, because it is more likely part of a Windows path.
var unixWord = text.MustCompile(`[*?^]|\[.*\]|^\[$|^~|^/dev/|\\[^\w\\.]`)

// NeedsUnix reports whether the cmd of Windows would read a line differently from sh. Both agree on words, double quotes,
// pipes, && and ||, and redirections to files.
func NeedsUnix(line string) bool {
	s := parse(line)
	if s.file == nil {
		return false
	}

	hasSeveralLines := strings.Contains(strings.TrimSpace(line), "\n")
	return hasSeveralLines || s.has(differsInCmd) || len(BashSyntax(line)) > 0
}

func differsInCmd(n syntax.Node) bool {
	switch n := n.(type) {
	case *syntax.File, *syntax.BinaryCmd, *syntax.Subshell, *syntax.DblQuoted, *syntax.Lit:
		return false
	case *syntax.Stmt:
		return n.Negated || n.Semicolon.IsValid() // Semicolon is also set for a trailing &
	case *syntax.Redirect:
		return n.Op == syntax.RdrInOut || n.Op == syntax.RdrClob
	case *syntax.CallExpr: // for cmd, the slash in ./run begins an option
		return len(n.Args) == 0 || n.Args[0].Lit() == "." || strings.Contains(bare(n.Args[0]), "/")
	case *syntax.Word:
		return unixWord.MatchString(bare(n))
	}
	return true
}
