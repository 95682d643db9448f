package shell

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// UsesHome reports whether a shell would expand ~ or $HOME in a command line.
func UsesHome(line string) (uses bool) {
	if !strings.Contains(line, "~") && !strings.Contains(line, "HOME") {
		return false
	}

	parse(line).walk(func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.ParamExp:
			uses = uses || n.Param != nil && n.Param.Value == "HOME"
		case *syntax.Word:
			if len(n.Parts) == 0 {
				break
			}
			if first, isBare := n.Parts[0].(*syntax.Lit); isBare {
				uses = uses || first.Value == "~" || strings.HasPrefix(first.Value, "~/")
			}
		}
		return !uses
	})
	return uses
}
