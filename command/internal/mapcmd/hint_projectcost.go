package mapcmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

const (
	// minCostlyInputBytes is the total size at which the inputs inside a project are worth a note.
	// Sending this much takes 7 s at 20 Mbit/s.
	minCostlyInputBytes = 16 << 20

	// maxCheckedInputs limits how long the check can delay the first task. A longer list gets no
	// note.
	maxCheckedInputs = 500_000
)

// fileColumn is a replacement string, such as {1}, that expands to a file or directory in the
// project for every input.
type fileColumn struct {
	text  string
	word  replacement.Word
	names map[string]bool
}

// noteProjectCost prints a note if the inputs make up most of a large project, because every worker
// then receives all of them. Call it before the upload. stdin comes from secondReader.
func (o *mapOptions) noteProjectCost(e *cmdutil.Env, stdin io.Reader) {
	listing := o.builder.Listing
	if listing == nil || listing.Size.Bytes < minCostlyInputBytes || o.Local.Private || e.Quiet {
		return
	}

	columns := o.findFileColumns(stdin)
	inputs := hints.NewProjectInputs(listing, o.namesOfSingleTasks(columns))
	inputBytes := inputs.Bytes()
	if inputBytes < minCostlyInputBytes || inputBytes <= listing.Size.Bytes/2 {
		return
	}

	cost := fmt.Sprintf("each worker must receive the whole project (%s, including %s of inputs) before it starts",
		humanize.IBytes(uint64(listing.Size.Bytes+listing.RepositoryBytes)), humanize.IBytes(uint64(inputBytes)))
	e.Note("%s; hint: if each task reads only its own input, %s", cost, o.adviceOnInputs(e, inputs, columns))
}

// findFileColumns reads the inputs in advance, and returns the columns whose values are all in the
// project. It returns nil if the inputs can't be read twice.
func (o *mapOptions) findFileColumns(stdin io.Reader) []*fileColumn {
	if o.array != nil || !o.hasFiniteList() {
		return nil
	}

	// Discard notes and errors here. They are printed when the inputs are read again for the tasks.
	table, err := newTable(o, stdin, func(string) {})
	defer table.closeUnread()
	if err != nil {
		return nil
	}
	table.command = o.table.command

	listing := o.builder.Listing
	here := filepath.Join(filepath.FromSlash(listing.Project.Path), filepath.FromSlash(listing.Project.Start))
	columns := o.allColumns()

	for in, err := range table.inputs {
		if err != nil || in.Seq > maxCheckedInputs {
			return nil
		}

		// Drop a column as soon as one of its values isn't in the project, because -in would fail
		// that task.
		var left []*fileColumn
		for _, c := range columns {
			if areSent := c.add(&in, listing, here); areSent {
				left = append(left, c)
			}
		}

		columns = left
		if len(columns) == 0 {
			return nil
		}
	}
	return columns
}

// allColumns returns the replacement string for the whole input, and then one for each of its values.
func (o *mapOptions) allColumns() (columns []*fileColumn) {
	texts := []string{o.wholeInput()}
	if p := o.syntax().Parser(); p.Left != "" {
		for i := range o.width() {
			texts = append(texts, p.Left+strconv.Itoa(i+1)+p.Right)
		}
	}

	for _, text := range texts {
		columns = append(columns, &fileColumn{text: text, word: o.parseWord(text), names: map[string]bool{}})
	}
	return columns
}

func (o *mapOptions) wholeInput() string { return cmp.Or(o.standIn, "{}") }

// add records the column's values for one input, and reports whether they are all in the project.
// Relative paths are resolved against here.
func (c *fileColumn) add(in *replacement.Input, listing *projectdir.Listing, here string) (areSent bool) {
	for _, value := range c.word.Arguments(in) {
		file := value
		if !filepath.IsAbs(file) {
			file = filepath.Join(here, file)
		}

		name, isInside := projectdir.NameOf(listing.Project, file)
		if value == "" || !isInside || name == "." || !listing.Sends(name) {
			return false
		}
		c.names[name] = true
	}
	return true
}

// namesOfSingleTasks returns the project files in the columns, except those that the command
// mentions literally, which every task needs.
func (o *mapOptions) namesOfSingleTasks(columns []*fileColumn) map[string]bool {
	names := map[string]bool{}
	for _, c := range columns {
		maps.Copy(names, c.names)
	}

	for _, word := range slices.Concat(o.Operands, shellwords.Split(o.Shell), []string{o.Script}) {
		_, valueOfOption, _ := strings.Cut(word, "=")
		for _, file := range []string{word, valueOfOption} {
			name, _ := projectdir.NameOf(o.builder.Listing.Project, file)
			delete(names, name)
		}
	}
	return names
}

// adviceOnInputs returns advice on how to upload each input only with its own task.
func (o *mapOptions) adviceOnInputs(e *cmdutil.Env, inputs *hints.ProjectInputs, columns []*fileColumn) string {
	if columns[0].text == o.wholeInput() { // it covers the others
		columns = columns[:1]
	}

	var sendOwn []string
	for _, c := range columns {
		isGiven := slices.ContainsFunc(o.each.files, func(f jobflags.InputPath) bool { return f.Flag == c.text })
		if !isGiven {
			sendOwn = append(sendOwn, "-in", c.text)
		}
	}

	// If only a flag uses the input so far, adding another -in would make map append the input to
	// the command.
	changesCommand := len(sendOwn) > 0 && o.each.passesInput(o.width())

	exclude := inputs.ExcludeFlags(o.flagsToSend)
	if exclude == nil || changesCommand {
		return fmt.Sprintf("skip the inputs with -exclude, and upload each one with -in %s", hints.QuoteFlag(columns[0].text))
	}

	advice := "upload the inputs separately with this command"
	if slices.ContainsFunc(o.sources, source.isStdin) {
		advice += " and the same standard input"
	}
	return advice + ":\n  " + lineWithInputs(e, slices.Concat(exclude, sendOwn))
}

// flagsToSend returns the flags that send a file of the project to all tasks.
func (o *mapOptions) flagsToSend(name string) []string {
	project := o.builder.Listing.Project

	// The -file script is uploaded separately, and a worker refuses a second file with the same
	// name.
	if script, _ := projectdir.NameOf(project, o.Script); script == name {
		return nil
	}

	start := cmp.Or(project.Start, ".")
	file, _ := filepath.Rel(filepath.FromSlash(start), filepath.FromSlash(name)) // both are relative
	return []string{"-in", file}
}

// lineWithInputs returns the user's command line with flags added, like Env.LineWith. It also turns
// long lists of inputs back into the globs that the shell may have expanded.
func lineWithInputs(e *cmdutil.Env, flags []string) string {
	isMark := func(word string) bool { return slices.Contains(sourceMarks, word) }
	untilMark := func(words []string) int {
		if i := slices.IndexFunc(words, isMark); i >= 0 {
			return i
		}
		return len(words)
	}

	command := e.Args[:untilMark(e.Args)]

	var lists []string
	for rest := e.Args[len(command):]; len(rest) > 0; {
		values := rest[1:][:untilMark(rest[1:])]
		lists = append(lists, rest[0])
		lists = append(lists, hints.AsShellWords(values)...)
		rest = rest[1+len(values):]
	}
	return e.LineOf(flags, command, lists)
}
