package mapcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// pipeOptions say how -pipe cuts standard input.
type pipeOptions struct {
	on         bool
	blockBytes int
	lines      int  // lines per block; if 0, blockBytes applies
	header     bool // each block begins with the first line
}

func (p *pipeOptions) define(f *cmdflag.Set) {
	p.blockBytes = 1 << 20

	f.Bool(&p.on, "pipe", "split standard input into blocks of whole lines, and give each task one block as its standard input. -N then sets the number of lines per block, and -header repeats the first line in every block")
	f.Add(cmdflag.FuncValue(p.setBlock), "block", "with -pipe and without -N, limit each block to `SIZE`, such as 64K or 10M; the limit grows if a single line is longer (default: 1M)")
}

// parallelUnits translates the suffixes that GNU parallel has for sizes.
var parallelUnits = map[string]string{"K": "KiB", "M": "MiB", "G": "GiB", "k": "000", "m": "000000", "g": "000000000"}

func (p *pipeOptions) setBlock(s string) error {
	suffix := strings.TrimLeft(s, "0123456789")
	if unit, found := parallelUnits[suffix]; found {
		s = strings.TrimSuffix(s, suffix) + unit
	}

	var size cmdflag.SizeValue
	if err := size.Set(s); err != nil || size < 1 || size > maxBlockBytes {
		return errors.New("expected a size from 1 to 1G, such as 500000, 64K or 10M")
	}
	p.blockBytes = int(size)
	return nil
}

// notOfPipe lists the flags that can't be used with -pipe, and why.
var notOfPipe = []struct {
	flags []string
	why   string
}{
	{[]string{"array", "stdin"}, "each task reads a block of standard input"},
	{[]string{"0", "r", "colsep", "no-quotes"}, "lines are passed on unchanged"},
	{[]string{"tag"}, "a block has no name"},
	{[]string{"py", "node", "js", "func"}, "a function has no standard input"},
	{[]string{"detach", "at", "every", "key", "limit", "out-temp"}, "blocks aren't stored; hint: split the data into files, and use -stdin {}"},
}

// checkPipe validates the flags for -pipe. It moves the values of -N and -header to o.pipe, because
// with -pipe they describe blocks and not a table.
func (o *mapOptions) checkPipe() error {
	if !o.pipe.on {
		if o.Flags.IsSet("block") {
			return errors.New("-block needs -pipe")
		}
		return nil
	}

	for _, excluded := range notOfPipe {
		if given := o.Flags.Given(excluded.flags...); len(given) > 0 {
			return fmt.Errorf("-pipe can't be used with %s, because %s", given[0], excluded.why)
		}
	}

	switch mark := o.sources[0].mark; {
	case mark != "":
		return fmt.Errorf("-pipe can't be used with %s, because it reads standard input; hint: redirect a file with <FILE", mark)
	case o.grouped && o.perTask < 1:
		return fmt.Errorf("invalid -N %d: expected at least 1 line with -pipe", o.perTask)
	case o.Halt.Percent > 0:
		return errors.New("-halt can't use a percentage with -pipe, because the number of blocks is unknown; hint: give a number instead")
	}

	o.pipe.lines = o.perTask
	o.pipe.header = o.header
	o.perTask = 0
	o.grouped = false
	o.header = false
	return o.checkNoInputUsed()
}

// checkNoInputUsed rejects {} and its variants, which have no value for a block.
func (o *mapOptions) checkNoInputUsed() error {
	one := &replacement.Input{Text: "a/a"}
	other := &replacement.Input{Text: "b/b"}

	for _, text := range o.replacedTexts() {
		if w := o.parseWord(text); w.Fill(one, asIs) != w.Fill(other, asIs) {
			return fmt.Errorf("%q refers to an input, but -pipe supports only {#} and {%%}; hint: if the braces are plain text, add -I ,,", phrase.Shorten(text, 80))
		}
	}
	return nil
}

// replacedTexts returns the arguments in which replacement strings work. It is called before readRaw.
func (o *mapOptions) replacedTexts() []string {
	texts := slices.Concat(o.Operands, []string{o.Shell}, o.Target.On)
	for _, flag := range o.raw {
		texts = append(texts, flag.value)
	}
	return texts
}
