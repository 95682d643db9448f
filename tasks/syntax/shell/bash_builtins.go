package shell

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// bashNames lists the builtins and variables that dash lacks. $BASH_VERSION is left out, because
// portable scripts test it.
var bashNames = []string{
	"source", "shopt", "pushd", "popd", "mapfile", "readarray", "disown", "builtin", "compgen", "declare", "typeset",
	"$RANDOM", "$SRANDOM", "$PIPESTATUS", "$BASHPID", "$EPOCHSECONDS", "$EPOCHREALTIME", "$UID", "$EUID", "$HOSTNAME", "$OSTYPE",
}

func isBashName(name string) bool { return slices.Contains(bashNames, name) }

// bashCall returns the name of the builtin or option in call that dash lacks, or "".
func bashCall(call *syntax.CallExpr) string {
	name, args := literalCall(call)
	switch name {
	case "echo":
		return bashOption(name, args, "n", "eE")
	case "read":
		if len(args) == 0 || slices.Equal(args, []string{"-r"}) {
			return "read"
		}
		return bashOption(name, args, "rp", "adnNstu")
	case "wait":
		return bashOption(name, args, "", "n")
	case "exec":
		return bashOption(name, args, "", "acl")
	case "type":
		return bashOption(name, args, "", "apPt")
	case "printf":
		if len(args) > 0 && strings.Contains(strings.ReplaceAll(args[0], "%%", ""), "%q") {
			return "printf %q"
		}
		if len(args) > 0 && strings.Contains(strings.ReplaceAll(args[0], `\\`, ""), `\x`) {
			return `printf \x`
		}
		return bashOption(name, args, "", "v")
	case "set":
		return nameIf(slices.Contains(args, "pipefail") && args[0] != "--", "pipefail")
	case "trap":
		return nameIf(slices.Index(args, "ERR") > 0, "trap ERR")
	case "test", "[":
		at := slices.Index(args, "==")
		isOperator := at > 0 && at < len(args)-1 && args[at+1] != "]"
		return nameIf(isOperator, "==")
	}
	return nameIf(isBashName(name), name)
}

// bashOption returns the first bash-only option in args together with the builtin's name, as in
// "echo -e", or "" if there is none. common lists the option letters that dash also has, and ofBash
// lists the ones that only bash has.
func bashOption(builtin string, args []string, common, ofBash string) string {
	for _, arg := range args {
		letters, isOption := strings.CutPrefix(arg, "-")
		if builtin == "read" { // as in -n1
			letters = strings.TrimRight(letters, "0123456789.,:")
		}
		if !isOption || letters == "" || strings.Trim(letters, common+ofBash) != "" {
			return ""
		}

		if at := strings.IndexAny(letters, ofBash); at >= 0 {
			return builtin + " -" + letters[at:at+1]
		}
	}
	return ""
}

func bashDeclaration(d *syntax.DeclClause) string {
	name := d.Variant.Value
	if name == "export" && len(d.Args) > 0 && d.Args[0].Name == nil {
		return bashOption(name, []string{d.Args[0].Value.Lit()}, "p", "fn")
	}
	return nameIf(isBashName(name), name)
}
