package shell

// probes contains a test command for each bash construct that some other shells support too, such
// as the sh of BusyBox.
var probes = []struct{ construct, line string }{
	{"&>", `[ -z "$(echo a &>/dev/null)" ]`},
	{">&FILE", `: >&/dev/null`},
	{"10>", `[ "$(echo a 10>/dev/null)" = a ]`},
	{"<(…)", `: <(:)`},
	{">(…)", `: >(:)`},
	{"[[", `[[ ab == a* && a =~ a ]]`},
	{"==", `[ a == a ]`},
	{"$'…'", `[ $'a' = a ]`},
	{"${x:1:2}", `x=abc; [ ${x:1:2} = bc ]`},
	{"${x/a/b}", `x=a; [ ${x/a/b} = b ]`},
	{"**", `[ $((2**3)) = 8 ]`},
	{"++", `x=1; [ $((++x)) = 2 ]`},
	{"--", `x=1; [ $((--x)) = 0 ]`},
	{"$RANDOM", `[ "$RANDOM" ]`},
	{"$HOSTNAME", `[ "$HOSTNAME" ]`},
	{"$UID", `[ "$UID" ]`},
	{"echo -e", `[ "$(echo -e a)" = a ]`},
	{"function", `function f { :; }`},
	{"let", `let 1`},
	{"pipefail", `set -o pipefail`},
	{"read -d", `echo a | read -d a x`},
	{"read -n", `echo a | read -n 1 x`},
	{"read -t", `echo a | read -t 60 x`},
	{"source", `source /dev/null`},
	{"trap ERR", `trap : ERR`},
	{"trap SIG…", `trap : SIGTERM`},
	{"kill -SIG…", `kill -SIGCONT $$`},
}

// Probe returns a command without side effects that succeeds only in a shell that supports
// construct, a name returned by BashSyntax or RecordedBashSyntax.
func Probe(construct string) string {
	for _, p := range probes {
		if p.construct == construct {
			return p.line
		}
	}
	return `[ "$BASH_VERSION" ]`
}
