//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
)

// The project of a build loop is built as Cargo builds one. Its objects have more than 4 MiB and change
// in a few bytes. Each has several hard links, and is in a directory whose name changes with its source.
const (
	loopMakefile = `target/app: target/deps/a.o target/deps/b.o
	cat $^ >target/deps/app.new && chmod +x target/deps/app.new
	mv target/deps/app.new target/deps/app && ln -f target/deps/app $@
target/deps/%%.o: %%.c
	sh compile $* %s
`

	// loopCompiler may be interrupted anywhere. It takes the file base from its last run, so damage to
	// that file shows in all later programs.
	loopCompiler = `set -e
if grep error $1.c; then exit 1; fi
sum=$(cksum <$1.c | cut -d ' ' -f 1)
unit=target/incremental/$1

rm -rf $unit/working
mkdir -p $unit/working target/deps
for old in $unit/s-*/base; do test ! -f $old || ln -f $old $unit/working/base; done
test -f $unit/working/base || seq -f "$1 %.0f" 2000000 | head -c $2 >$unit/working/base

{ head -c $((sum % $2)) $unit/working/base; cat $1.c; tail -c +$((sum % $2 + 1)) $unit/working/base; } >$unit/working/object
rm -rf $unit/s-*
mv $unit/working $unit/s-$sum
ln -f $unit/s-$sum/object target/deps/$1.o
`

	// listProducts shows what the task has, even if that isn't downloaded.
	listProducts = " && find target -type f | sort | xargs cksum"
)

// buildLoop is a way to submit the builds of that project.
type buildLoop struct {
	flags []string
	stays []string // see situation.staysOnWorker
}

var buildLoops = map[string]buildLoop{
	"copied": {},
	"cache-dir": {
		flags: []string{"-cache-dir target -out target/app"},
		stays: []string{"target/deps", "target/incremental"},
	},
}

// buildSituations returns each of buildLoops on both kinds of worker, and with each of faults.
func buildSituations() (all []situation) {
	for name, loop := range buildLoops {
		s := situation{name: "build/" + name, steps: loop.undisturbed, staysOnWorker: loop.stays}

		unmounted := s
		unmounted.name += "-without-mounts"
		unmounted.worker = withoutMounts
		all = append(all, s, unmounted)

		for name, f := range faults {
			disturbed := s
			disturbed.name += "-" + name
			disturbed.steps = func(d *dice) []step { return loop.disturbed(d, f) }
			all = append(all, disturbed)
		}
	}

	slices.SortFunc(all, func(a, b situation) int { return strings.Compare(a.name, b.name) })
	return all
}

// build prints make's commands, so a needless rebuild is a difference too.
func (l buildLoop) build() step { return submit("make"+listProducts, l.flags...) }

func (l buildLoop) begin(d *dice) []step {
	makefile := fmt.Sprintf(loopMakefile, d.oneOf("4300000", "6000000", "9000000"))
	create := fmt.Sprintf("printf %%s %s >Makefile && printf %%s %s >compile && echo 0 | tee a.c >b.c", quote(makefile), quote(loopCompiler))
	return []step{saved(create), l.build()}
}

// saved runs a local edit in a later tick of the disk's clock, and makes it outlast a power cut.
func saved(edit string) step {
	return local("sleep 0.02 && " + edit + " && sync . *.c Makefile compile")
}

func (d *dice) sourceEdit() step {
	edit := d.oneOf("echo N >>a.c", "echo N >b.c", "echo N | tee a.c >b.c", "echo 0 >a.c", "touch b.c", "mv a.c c && cat b.c >a.c && cat c >b.c && rm c")
	return saved(strings.ReplaceAll(edit, "N", fmt.Sprint(d.IntN(10))))
}

func (l buildLoop) undisturbed(d *dice) []step {
	steps := l.begin(d)
	for range 3 {
		steps = append(steps, d.sourceEdit(), l.build())
	}

	return append(steps,
		l.build(), // nothing has changed
		saved("echo error >>a.c"), l.build().failing(),
		saved("echo mended >a.c"), l.build(),
		submit("rm -r target/deps && make"+listProducts, l.flags...),
	)
}

// disturbed lets a fault strike each host at a random point of a build, and at its telling one.
func (l buildLoop) disturbed(d *dice, f fault) []step {
	mishaps := []mishap{
		{fault: f, onWorker: true, at: d.Float64()},
		{fault: f, onWorker: true, at: f.telling},
		{fault: f, at: d.Float64()},
		{fault: f, at: f.telling},
	}

	steps := append(l.begin(d), d.sourceEdit(), l.build())
	for _, i := range d.Perm(len(mishaps)) {
		build := submit("make -s"+listProducts, l.flags...) // a fault may cost a rebuild
		build.mishap = &mishaps[i]
		steps = append(steps, d.sourceEdit(), build, d.sourceEdit(), l.build())
	}
	return steps
}
