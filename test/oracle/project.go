//go:build linux

package main

import "fmt"

// projectSituations has the situations of -project. Their output and files must not depend on the time or on chance.
var projectSituations = []situation{
	{name: "project/edits", steps: editsInTurn},
	{name: "project/edits-without-mounts", steps: editsInTurn, worker: withoutMounts},
	{name: "project/edits-of-map", steps: editsOfMap},
	{name: "project/failed-task", steps: failedTask},
	{name: "project/failed-task-with-always", steps: failedTaskWithAlways},
	{name: "project/map-over-files", steps: mapOverFiles},
	{name: "project/shell-lines", steps: shellLines},
	{name: "project/lines-of-sh", steps: shLines},
	{name: "project/lines-of-bash", steps: bashLines},
	{name: "project/subdirectory", steps: fromSubdirectory},
	{name: "project/make", steps: buildWithMake},
	{name: "project/git-checkout", steps: gitCheckout},
	{name: "project/rare-checkout", steps: rareCheckout},
	{name: "project/cloned-dependency", steps: clonedDependency},
	{name: "project/other-repository", steps: otherRepository},
}

func editsInTurn(d *dice) (steps []step) {
	for range 3 {
		steps = append(steps, local(d.edits("d", 5)), submit(d.edits("d", 12)))
	}
	return steps
}

func editsOfMap(d *dice) (steps []step) {
	dirs := []string{"x", "y", "z"}
	for range 2 {
		for _, dir := range dirs {
			steps = append(steps, local(fmt.Sprintf("echo %s >%s.sh", quote(d.edits(dir, 6)), dir)))
		}
		steps = append(steps, mapOver("sh {}.sh", dirs))
	}
	return steps
}

func failedTask(d *dice) []step {
	start := d.edits("d", 8)
	work := d.edits("d", 8)
	return []step{
		local(start),
		submitFailing(work + "; echo almost; " + d.oneOf("false", "exit 3", "no-such-program")),
		submit(work),
	}
}

func failedTaskWithAlways(d *dice) []step {
	return []step{
		local(d.edits("d", 8)),
		submit(d.edits("d", 8)+"; exit 2", "-always").failing(),
		submit(d.edits("d", 8)),
	}
}

func mapOverFiles(d *dice) []step {
	names := d.fileNames()
	return []step{
		local(fmt.Sprintf(`for name in %s; do seq 1000000 | head -c %s >"$name"; done`, quote(names...), d.size())),
		mapOver(d.oneOf("wc -c {}", "sed -i 1d {}", "mkdir -p out && cp {} out", "chmod +x {}"), names),
		local("echo broken >>" + quote(names[0])),
		mapOver("cksum {} | tee {}.sum && ! grep -q broken {}", names).failing(),
		mapOver(d.oneOf("gzip -1n {}", "mv {} {}.done", "rm {}"), names),
	}
}

// everydayLines work in any order, in a directory with the file data/rows.
var everydayLines = []step{
	submit(`sort -r data/rows | head -n 3 | tee top`),
	submit(`for f in data/*; do wc -l "$f"; done >counts`),
	submit(`awk '{ sum += $1 } END { print sum }' data/rows`),
	submit(`pwd; ln -s "$PWD/data/rows" latest`),
	submit(`t=$(mktemp) && tac data/rows >"$t" && mv "$t" data/rows`),
	submit(`mkdir copy && tar -c data | tar -x -C copy`),
	submit("cat >run <<'END'\n#!/bin/sh\necho \"$# words\"\nEND\nchmod +x run && ./run a 'b c'"),
	submit(`printf 'no newline\0\377'`),
	submit(`mkdir private && echo key >private/key`).after("umask 077"),
	submitWords(`cat data/*`),
	submitWords(`split -n 3 data/rows part-`),
	submitWords(`find data -type f -exec cksum {} +`),
	submitWords(`bash -c 'shopt -s globstar; all=(**/rows); echo "${all[@]}"; cat <(echo {1..3})'`),
	submitWords(`grep absent data/rows`).failing(),
}

func shellLines(d *dice) []step {
	steps := []step{local("mkdir data && seq " + d.oneOf("5", "30000") + " >data/rows")}
	for _, i := range d.Perm(len(everydayLines)) {
		steps = append(steps, everydayLines[i])
	}
	return steps
}

func fromSubdirectory(d *dice) []step {
	dir := quote(d.oneOf("src", "my code"))
	return []step{
		local("echo 7 >settings && mkdir " + dir),
		submit("cat ../settings && pwd >../place && "+d.edits("d", 6), "-project-root ..").after("cd " + dir),
		submit(d.edits("d", 6)).after("cd " + dir),
	}
}

func buildWithMake(d *dice) []step {
	const makefile = `all: a.o b.o\n\tcat $^ >$@\n%%.o: %%.c\n\tcksum $< >$@\nclean:\n\trm -f all *.o\n`

	steps := []step{local("printf " + quote(makefile) + " >Makefile && touch a.c b.c"), submitWords("make")}
	for range 2 {
		// make sees an edit only in a later tick of the disk's clock.
		edit := "sleep 0.02 && " + d.oneOf("echo more >>a.c", "touch b.c", "rm a.o", "make clean")
		steps = append(steps, local(edit), submitWords("make"), local("make"))
	}
	return append(steps, submitWords("make clean"))
}
