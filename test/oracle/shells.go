//go:build linux

package main

// linesOfSh resemble lines of bash. Each gets an echo with a backslash, which shows the shell that has run it.
var linesOfSh = []string{
	`sort words >sorted 2>&1`,
	`f() { local n=1; echo $n; }; f`,
	`echo '{1..3}' "a &>b" \{a,b} {}`,
	`grep -e a words; echo source == pipefail`,
	`((echo a; echo b); echo c)`,
	`name=a.txt; echo ${name%.*} ${other:-none} $((1 == 1))`,
	`bash -c 'echo {1..3}'`,
}

// linesOfBash mean something else for dash.
var linesOfBash = []string{
	`sort words &>sorted`,
	`for i in {1..3}; do echo $i >part$i; done`,
	`echo -e "a\tb" >head.tsv`,
	`if [ a == a ]; then touch equal; fi`,
	`[[ b > a ]] && echo later`,
	`echo n=7 >settings; source ./settings; echo $n`,
	`set -o pipefail; false | cat; echo $?`,
	`paste <(sort words) - <<<first`,
	`all=(w*); cp ${all[0]}{,.old}`,
}

const writeWords = `printf 'b\na\n' >words`

func shLines(d *dice) []step {
	const showShell = `; echo 'a\tb'`

	steps := []step{local(writeWords)}
	for _, i := range d.Perm(len(linesOfSh))[:4] {
		steps = append(steps, submit(linesOfSh[i]+showShell))
	}
	return append(steps, mapOver("echo {} a"+showShell, []string{"-e", "{1..3}", "&>log"}))
}

func bashLines(d *dice) []step {
	steps := []step{local(writeWords)}
	for _, i := range d.Perm(len(linesOfBash))[:5] {
		line := linesOfBash[i]
		steps = append(steps, step{here: "bash -c " + quote(line), pool: submit(line).pool})
	}
	return steps
}
