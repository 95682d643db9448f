package mapcmd

import (
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// identity matches the command lines in a joblog to the inputs that produced them.
type identity struct {
	template *taskTemplate
	seed     maphash.Seed
	count    int                  // the number of words in a command line
	fixed    map[int]string       // words that are the same for all inputs
	numbered map[int]numberedWord // words that contain the input's number, which can differ between runs
}

// numberedWord describes the beginning and the end of a word as far as they contain only fixed text
// and the input's number, for which sampleNumber stands. In {#}-{}.png, that is only the number.
type numberedWord struct{ prefix, suffix string }

// sampleNumber is a number that no command contains by chance.
const sampleNumber = "1987654321"

// numberedWordOf compares a word for two inputs that both have sampleNumber.
func numberedWordOf(a, b string) (w numberedWord) {
	parts, others := strings.SplitAfter(a, sampleNumber), strings.SplitAfter(b, sampleNumber)
	for len(parts) > 0 && parts[0] == others[0] {
		w.prefix += parts[0]
		parts, others = parts[1:], others[1:]
	}

	for last := len(parts) - 1; last > 0 && parts[last] == others[last]; last-- {
		w.suffix = sampleNumber + strings.TrimSuffix(parts[last], sampleNumber) + w.suffix
	}
	return w
}

// without returns word without the number seq. A number between two parts of the input stays, since
// it can't be told from them, so such an input counts as done only under the same number.
func (w numberedWord) without(word string, seq int) string {
	if w == (numberedWord{}) {
		return word
	}

	number := strconv.Itoa(seq)
	word = strings.TrimPrefix(word, strings.ReplaceAll(w.prefix, sampleNumber, number))
	return strings.TrimSuffix(word, strings.ReplaceAll(w.suffix, sampleNumber, number))
}

// sampleInput returns a made-up input with width values and the number seq. For different n, every
// replacement string that depends on the input expands differently.
func sampleInput(width, n, seq int) *replacement.Input {
	in := &replacement.Input{Text: fmt.Sprintf("dir%d/name%d.ext%d", n, n, n), Seq: seq}
	if width == 0 {
		return in
	}

	for i := range width {
		in.Values = append(in.Values, fmt.Sprintf("dir%d.%d/name%d.%d.ext%d", i, n, i, n, n))
		in.Columns = append(in.Columns, in.Values[i:])
	}
	in.Text = strings.Join(in.Values, "\t")
	return in
}

func newIdentity(t *taskTemplate) *identity {
	id := &identity{template: t, seed: maphash.MakeSeed(), fixed: map[int]string{}, numbered: map[int]numberedWord{}}
	seq, _ := strconv.Atoi(sampleNumber)
	words := id.words(sampleInput(t.width, 1, seq))
	other := id.words(sampleInput(t.width, 2, seq))

	id.count = len(words)
	for i, w := range words {
		switch {
		case strings.Contains(w, sampleNumber):
			id.numbered[i] = numberedWordOf(w, other[i])
		case w == other[i]:
			id.fixed[i] = w
		}
	}
	return id
}

func (id *identity) words(in *replacement.Input) []string {
	return shellwords.Split(id.template.line(in))
}

// hasCommand reports whether words could be the current command, filled in for some input.
func (id *identity) hasCommand(words []string) bool {
	if len(words) != id.count {
		return false
	}
	for i, w := range id.fixed {
		if words[i] != w {
			return false
		}
	}
	return true
}

// inputKey returns a hash that identifies the input of a command line. It leaves out seq, the
// input's number in that line.
func (id *identity) inputKey(words []string, seq int) uint64 {
	var h maphash.Hash
	h.SetSeed(id.seed)
	for i, w := range words {
		h.WriteString(id.numbered[i].without(w, seq))
		h.WriteByte(0)
	}
	return h.Sum64()
}

// doneJobs records the inputs that a joblog lists, so that -resume can skip them. As in GNU
// parallel, a "job" here is a single task.
type doneJobs struct {
	id        *identity
	failedToo bool              // failed inputs count as done too
	jobs      map[jobID]bool    // whether each exited with 0; finish keeps only those to run again
	counts    map[uint64]int    // the number of done rows for each inputKey, since inputs can repeat
	short     map[uint64]int    // like counts, for rows with fewer words than the command
	numbers   map[int]bool      // by number, whether an input is done, for rows that don't contain it
	edited    *editedCommand    // nil if all rows have the current command
	foreign   *foreignLines     // nil without -resume-failed
	note      func(string)      // receives one message about another command's rows; may be nil
	owners    map[int]uint64    // the key of the input that uses each number
	last      int               // the highest input number
	cut       map[uint64]string // the last row by its key, if it had no newline

	evidence     *evidence
	otherSkipped int    // how many inputs were skipped because of another command's row
	otherCommand string // one such command, for the message
}

// jobID identifies a job in the log. If there are several lines for it, the last one counts.
type jobID struct {
	seq int
	key uint64
}

func newDoneJobs(t *taskTemplate, failedToo bool) *doneJobs {
	d := &doneJobs{
		id:        newIdentity(t),
		failedToo: failedToo,
		jobs:      map[jobID]bool{},
		counts:    map[uint64]int{},
		short:     map[uint64]int{},
		numbers:   map[int]bool{},
		owners:    map[int]uint64{},
		evidence:  newEvidence(t),
	}
	if !failedToo {
		d.foreign = newForeignLines(t)
	}
	return d
}

// add records a joblog row: the input's number, whether its task exited with 0, and the command.
func (d *doneJobs) add(seq int, ok bool, command string) {
	words := shellwords.Split(command)
	key := d.id.inputKey(words, seq)
	d.owners[seq] = key
	d.last = max(d.last, seq)
	if d.foreign != nil {
		d.foreign.add(seq, ok, words)
	}

	mayBeShortRow := d.id.template.width > 0 && len(words) < d.id.count
	if mayBeShortRow && (ok || d.failedToo) {
		d.short[key]++
	}

	switch {
	case d.id.hasCommand(words):
		d.jobs[jobID{seq, key}] = ok
		if d.edited != nil {
			delete(d.edited.lines, seq) // the last row for a number wins
		}
	case d.id.template.named && len(words) == d.id.count-2 && d.id.hasCommand(append(slices.Clip(words), "#", "")):
		d.numbers[seq] = ok || d.failedToo
	default:
		if d.edited == nil {
			d.edited = &editedCommand{evidence: d.evidence, first: command, words: map[int]*column{}, lines: map[int]loggedLine{}}
		}
		d.edited.add(words, ok || d.failedToo)
		if !d.failedToo {
			d.edited.lines[seq] = loggedLine{command, ok}
		}
	}
}

// addCut records a final row that has no newline, and so may be truncated. The row counts only if
// an input produces exactly this command, and is then written to the joblog again.
func (d *doneJobs) addCut(line string, seq int, command string, ok bool) {
	if ok || d.failedToo {
		d.cut = map[uint64]string{d.id.inputKey(shellwords.Split(command), seq): line + "\n"}
	}
}

// finish tallies the inputs that are done. Call it after the last row.
func (d *doneJobs) finish() {
	for id, ok := range d.jobs {
		if ok || d.failedToo {
			d.counts[id.key]++
			delete(d.jobs, id)
		}
	}
	if d.edited != nil {
		d.edited.finish()
	}
}

// skipOrNumber reports whether an input is already done and should be skipped. If not, it sets
// in.Seq to the input's number, which is its position in the list unless an earlier run gave that
// number to another input. If line isn't empty, the caller must append it to the joblog.
func (d *doneJobs) skipOrNumber(in *replacement.Input) (skip bool, line string) {
	if d.numbers[in.Seq] {
		return true, ""
	}
	if len(d.owners)+len(d.cut) == 0 {
		return false, ""
	}

	// First look among the rows that have the current command.
	k := d.id.inputKey(d.id.words(in), in.Seq)
	if _, again := d.jobs[jobID{in.Seq, k}]; again {
		return false, ""
	}
	if d.counts[k] > 0 {
		d.counts[k]--
		return true, ""
	}
	if line, ok := d.cut[k]; ok {
		d.cut = nil
		return true, line
	}

	if found, moved := d.takeShortLine(in); found {
		if moved { // that row ran with shifted arguments, so its result is wrong
			in.Seq = d.freeNumber(in, k)
		}
		return !moved, ""
	}

	// Then look among the rows that have a different command.
	if d.edited != nil {
		if same, done := d.edited.sameNumber(in); same {
			d.countOther(done, d.edited.first)
			return done, ""
		}
	}
	if same, done := d.findForeign(in); same {
		return done, ""
	}
	if d.edited != nil && d.edited.isLogged(in) {
		d.countOther(true, d.edited.first)
		return true, ""
	}

	in.Seq = d.freeNumber(in, k)
	return false, ""
}

// takeShortLine finds and removes a joblog row for a short table row that wasn't padded with empty
// cells. moved reports that later arguments had shifted into the place of a missing cell.
func (d *doneJobs) takeShortLine(in *replacement.Input) (found, moved bool) {
	if in.Short == nil {
		return false, false
	}

	short := *in
	short.Values = in.Short.Values
	short.Columns = in.Short.Columns

	key := d.id.inputKey(d.id.words(&short), in.Seq)
	if d.short[key] == 0 {
		return false, false
	}
	d.short[key]--

	had := shellwords.Split(d.id.template.command(&short))
	has := shellwords.Split(d.id.template.command(in))
	isPrefix := len(had) <= len(has) && slices.Equal(had, has[:len(had)])
	return true, !isPrefix
}

// findForeign reports whether a different command has run this input under the same number, and if
// so, whether the input is done.
func (d *doneJobs) findForeign(in *replacement.Input) (same, done bool) {
	if d.foreign == nil {
		return false, false
	}

	line, same := d.foreign.find(in)
	if line == nil {
		return false, false
	}

	if same && d.evidence.shows(line.text, in) {
		d.countOther(line.done, line.text)
		return true, line.done
	}

	if d.note != nil {
		d.note(line.describe(in.Seq))
		d.note = nil
	}
	return false, false
}

// countOther counts an input that is skipped because a different command has run it. It does
// nothing unless done is set.
func (d *doneJobs) countOther(done bool, command string) {
	if !done {
		return
	}

	if d.otherSkipped == 0 {
		d.otherCommand = command
	}
	d.otherSkipped++
}

// freeNumber returns a number for the input with the given key that no other input in the joblog
// uses. Numbers must be unique, because result directories are named after them.
func (d *doneJobs) freeNumber(in *replacement.Input, key uint64) int {
	if owner, taken := d.owners[in.Seq]; !taken || owner == key {
		return in.Seq
	}
	d.last = max(d.last, in.Seq) + 1
	d.owners[d.last] = key
	return d.last
}

// editedCommand finds inputs in joblog rows that were written before the user edited the command.
// It assumes that text which is the same in all rows didn't come from the input.
type editedCommand struct {
	first string             // the first logged command, for the message
	words map[int]*column    // by their place in the command
	lines map[int]loggedLine // by number, for -resume-failed
	found *affixes           // where the input is in the rows; nil until it has been found
	tries int

	evidence *evidence
}

// loggedLine is the latest joblog row for an input number.
type loggedLine struct {
	command string
	done    bool
}

// column collects the words at one position of the logged commands.
type column struct {
	counts         map[string]int // how many done rows have each word; nil if all words are equal
	prefix, suffix string         // common to all the words

	lines map[string]string // the last command that contains each word, without shell quotes
}

// shows reports whether word is text, apart from some of the prefix and suffix that all words in
// the column share.
func (c *column) shows(word, text string) bool {
	for i := range min(len(c.prefix), len(word)) + 1 {
		if strings.HasPrefix(word[i:], text) && len(word)-i-len(text) <= len(c.suffix) {
			return text != "" || word == ""
		}
	}
	return false
}

// affixes describes where the input appears in the logged commands, and the text around it.
type affixes struct {
	at             int // the index of the word
	of             func(string) string
	prefix, suffix string
}

// maxTries limits how many inputs are tried with findAffixes.
const maxTries = 1000

// add records the words of a logged command. done means that its input shouldn't run again.
func (c *editedCommand) add(words []string, done bool) {
	line := strings.Join(words, " ")
	for i, w := range words {
		col := c.words[i]
		if col == nil {
			col = &column{counts: map[string]int{}, lines: map[string]string{}, prefix: w, suffix: w}
			c.words[i] = col
		}

		col.lines[w] = line
		col.counts[w] += 0
		if done {
			col.counts[w]++
		}

		for !strings.HasPrefix(w, col.prefix) {
			col.prefix = col.prefix[:len(col.prefix)-1]
		}
		for !strings.HasSuffix(w, col.suffix) {
			col.suffix = col.suffix[1:]
		}
	}
}

// finish works out which words differ between the rows. Call it after the last row.
func (c *editedCommand) finish() {
	varied := slices.ContainsFunc(slices.Collect(maps.Values(c.words)), func(col *column) bool { return len(col.counts) > 1 })
	for _, col := range c.words {
		switch {
		case !varied: // identical rows don't reveal which text came from the input
			col.prefix = ""
			col.suffix = ""
		case len(col.counts) == 1:
			col.counts = nil
		}
	}
}

// sameNumber reports whether the row with the input's number is about this input, and if so,
// whether it is done. As in GNU parallel, rows are matched by number, so it doesn't matter how the
// command was edited.
func (c *editedCommand) sameNumber(in *replacement.Input) (same, done bool) {
	line, logged := c.lines[in.Seq]
	words := shellwords.Split(line.command)
	if !logged || !c.showsInput(words, in) || !c.evidence.shows(strings.Join(words, " "), in) {
		return false, false
	}

	done = line.done
	for i, w := range words { // use up this row, so that it doesn't also skip an equal input
		if counts := c.words[i].counts; line.done && counts != nil {
			done = done && counts[w] > 0
			counts[w]--
		}
	}
	return true, done
}

// showsInput reports whether the words of a logged command match an input. They do if they contain
// all of its values, even if other words vary too, as they may after several edits. They also match
// if each word that varies is the input's number or a part of a value, such as {.}.
func (c *editedCommand) showsInput(words []string, in *replacement.Input) bool {
	values := allValues(in)
	whole := map[string]bool{}
	differ, parts := 0, 0
	for i, w := range words {
		col := c.words[i]
		if col.counts == nil {
			continue
		}

		part := false
		for _, v := range values {
			for _, m := range replacement.Modifiers {
				if col.shows(w, m.Of(v)) {
					part = true
					whole[v] = whole[v] || m.Suffix == ""
				}
			}
		}

		if part {
			parts++
		}
		if part || !col.shows(w, strconv.Itoa(in.Seq)) {
			differ++
		}
	}
	return parts > 0 && parts == differ || !slices.ContainsFunc(values, func(v string) bool { return !whole[v] })
}

func (c *editedCommand) isLogged(in *replacement.Input) bool {
	if c.found == nil && c.tries < maxTries {
		c.tries++
		c.found = c.findAffixes(in)
	}
	if c.found == nil {
		return false
	}

	counts := c.words[c.found.at].counts
	w := c.found.prefix + c.found.of(in.Text) + c.found.suffix
	if counts[w] == 0 || !c.evidence.shows(c.words[c.found.at].lines[w], in) {
		return false
	}
	counts[w]--
	return true
}

// findAffixes looks for the input in the lines, first unchanged and then as {.}, {/} and so on.
func (c *editedCommand) findAffixes(in *replacement.Input) *affixes {
	for _, m := range replacement.Modifiers {
		text := m.Of(in.Text)
		for _, at := range slices.Sorted(maps.Keys(c.words)) {
			col := c.words[at]
			for i := range len(col.prefix) + 1 {
				for j := range len(col.suffix) + 1 {
					a := &affixes{at, m.Of, col.prefix[:i], col.suffix[len(col.suffix)-j:]}
					if text != "" && col.counts[a.prefix+text+a.suffix] > 0 {
						return a
					}
				}
			}
		}
	}
	return nil
}
