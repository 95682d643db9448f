package command

import (
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"flag"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// completionFiles contains the completion script for each shell. The scripts get their candidates
// by running "scagent completion words", so they always match the binary.
//
//go:embed completion/scagent.*
var completionFiles embed.FS

// runCompletion prints the completion script for a shell. As "completion words SHELL WORD…", which
// the scripts call, it prints the candidates for the last word instead.
func runCompletion(e *cmdutil.Env, args []string) (int, error) {
	if len(args) > 1 && args[0] == "words" {
		return cmdutil.ExitOK, e.Write(completeFor(e, args[1], args[2:]))
	}

	operands, err := cmdflag.New(cmdutil.NoFlags, nil).Parse(args)
	if err != nil {
		return 0, cmdutil.UsageError{Err: err}
	}

	script, err := completionFiles.ReadFile("completion/scagent." + strings.Join(operands, " "))
	if err != nil {
		return 0, cmdutil.UsageError{Err: errors.New("expected the name of one shell: bash, zsh or fish")}
	}
	return cmdutil.ExitOK, e.Write(string(script))
}

// candidate is one possible completion of the word at the cursor.
type candidate struct {
	word, about string
	open        bool // the word is incomplete, so no space follows it
	byShell     bool // word tells the shell to complete files or commands itself
}

var (
	shellFiles    = []candidate{{word: ":files", byShell: true}}
	shellCommands = []candidate{{word: ":commands", byShell: true}}
)

// candidatesOf returns a candidate for each word.
func candidatesOf(words ...string) []candidate {
	return lists.Map(words, func(w string) candidate { return candidate{word: w} })
}

// completeFor returns the completions of the last word, in the format that the shell scripts read.
// Each candidate is one line: the word, a tab and its description. If no space should follow the
// word, the line ends with a tab and "+" (except for fish).
func completeFor(e *cmdutil.Env, shell string, words []string) string {
	if shell == "bash" {
		words = rejoinWords(words)
	}
	if len(words) == 0 {
		words = []string{""}
	}
	last := words[len(words)-1]

	var b strings.Builder
	for _, k := range completeWords(e, words) {
		if k.byShell {
			b.WriteString(k.word + "\n")
			continue
		}

		isShowable := !strings.ContainsAny(k.word, "\t\n") && printable.Text(k.word) == k.word // another node may have chosen the word
		if !strings.HasPrefix(k.word, last) || !isShowable {
			continue
		}

		if i := strings.LastIndexAny(last, "="); shell == "bash" && i >= 0 {
			k.word = k.word[i+1:]
			if k.word == "" { // bash completes only the part after =
				continue
			}
		}

		b.WriteString(k.word + "\t" + printable.Text(k.about) + render.If(k.open && shell != "fish", "\t+") + "\n")
	}
	return b.String()
}

// rejoinWords joins words that bash has split at equal signs.
func rejoinWords(words []string) []string {
	var out []string
	for i, w := range words {
		n := len(out)
		continuesWord := n > 0 && (w == "=" || strings.HasSuffix(out[n-1], "=") && words[i-1] == "=")
		if continuesWord {
			out[n-1] += w
			continue
		}
		out = append(out, w)
	}
	return out
}

// completeWords returns the candidates for the last of words, which is the word being typed.
func completeWords(e *cmdutil.Env, words []string) []candidate {
	last := words[len(words)-1]
	if len(words) == 1 {
		return commandCandidates()
	}

	c, ok := findCommand(words[0])
	if !ok {
		return nil
	}
	if c.name == "config" && len(words) > 2 && words[1] == "show" {
		return completeWords(e, append([]string{"agent"}, words[2:]...)) // config show takes the agent's options
	}

	name := c.name
	page := c.manual()
	ask := &agentValues{env: e}
	before := words[1 : len(words)-1]
	operands, err := page.Flags.Scan(before, func(fl *flag.Flag, value string) error {
		if fl != nil && fl.Name == "addr" {
			ask.addr = value
		}
		return nil
	})

	takesCommand := strings.Contains(page.Usage, "COMMAND [ARG") // the operands are another command line
	afterDashes := slices.Contains(before, "--")
	isOption := strings.HasPrefix(last, "-")
	isOperand := afterDashes || !isOption

	open, isOpen := errors.AsType[cmdflag.NoValueError](err)
	switch {
	case isOpen: // the last word is the value of a flag
		return ask.completeValue(name, optionOf(open.Flag), "", last)
	case takesCommand && len(operands) == 0 && isOperand:
		return shellCommands
	case takesCommand && len(operands) > 0 || afterDashes:
		return shellFiles
	case !isOption:
		return ask.completeOperand(name, &page, len(operands), last)
	}

	head, value, joined := strings.Cut(last, "=")
	if !joined {
		return options(&page, last)
	}
	if fl := page.Flags.Std.Lookup(strings.TrimLeft(head, "-")); fl != nil {
		return ask.completeValue(name, optionOf(fl), head+"=", value)
	}
	return nil
}

func commandCandidates() []candidate {
	return lists.Map(commands(), func(c subcommand) candidate { return candidate{word: c.name, about: c.synopsis} })
}

// options returns the command's flags as candidates, with two dashes if last starts with two.
func options(m *manual, last string) []candidate {
	dash := "-" + render.If(strings.HasPrefix(last, "--"), "-")
	list := []candidate{{word: dash + "help", about: "print the help of the command"}}
	for _, g := range m.Flags.Groups {
		for _, fl := range g.Flags {
			list = append(list, candidate{word: dash + fl.Name, about: phrase.Shorten(optionOf(fl).Text, 80)})
		}
	}
	return list
}

// completionTimeout is how long completion waits for the agent. It is short because the user is
// waiting.
const completionTimeout = 700 * time.Millisecond

// listedIDs is how many of the newest jobs are offered when completing an ID.
const listedIDs = 50

// agentValues completes values that only the agent knows. Without an agent it offers none.
type agentValues struct {
	env  *cmdutil.Env
	addr string
}

func (a *agentValues) withClient(f func(ctx context.Context, c *client.Client)) {
	c, err := a.env.Connect(&cmdutil.Common{Addr: a.addr})
	if err != nil {
		return
	}
	defer c.Close()

	ctx, cancel := context.WithTimeout(context.Background(), completionTimeout)
	defer cancel()
	f(ctx, c)
}

// completeValue returns the candidates for the value of flag o of the command name. value is what
// has been typed so far, and head is the text before it in the same word, such as "-on=".
func (a *agentValues) completeValue(name string, o option, head, value string) []candidate {
	lastStart := strings.LastIndex(value, ",") + 1
	given, last := value[:lastStart], value[lastStart:]

	var list []candidate
	switch {
	case o.allowed != nil:
		list = candidatesOf(o.allowed...)
	case o.Name == "on" || o.Name == "except":
		var names []string
		for _, m := range a.members() {
			if m.Status == "alive" || m.Status == "suspect" {
				names = append(names, m.Name)
			}
		}
		slices.Sort(names)
		list = candidatesOf(slices.Compact(names)...)
	case o.Name == "after" || o.Name == "after-any":
		list = a.runIDs(false, last)
	case o.Name == "where" || o.Name == "prefer":
		return a.dataKeys(false, head+"data.", "")
	case o.Name == "data" && name == "agent":
		return a.dataKeys(false, head, "=")
	default:
		return filesFor(o.Value)
	}

	list = slices.DeleteFunc(list, func(k candidate) bool { return strings.Contains(","+given, ","+k.word+",") })
	for i := range list {
		list[i].word = head + given + list[i].word
	}
	return list
}

// filesFor asks the shell to complete file names if the description of a value or operand mentions
// FILE, DIR or PATH. Otherwise it returns nil.
func filesFor(description string) []candidate {
	for _, w := range []string{"FILE", "DIR", "PATH"} {
		if strings.Contains(description, w) {
			return shellFiles
		}
	}
	return nil
}

// completeOperand returns the candidates for an operand of the command name. n is the number of
// operands before it, and last is what has been typed of it so far.
func (a *agentValues) completeOperand(name string, m *manual, n int, last string) (list []candidate) {
	switch {
	case name == "help":
		about := func(t manual) candidate { return candidate{word: t.Name, about: t.Synopsis} }
		return append(commandCandidates(), lists.Map(topics(), about)...)
	case name == "force-leave":
		for _, m := range a.members() {
			if n == 0 && m.Status == "failed" {
				list = append(list, candidate{word: m.Name, about: "failed, " + m.ID})
			}
		}
		return list
	case name == "remove":
		for _, m := range a.members() {
			if !m.Self && !m.OfKeepers() {
				list = append(list, candidate{word: m.Name, about: m.Status + ", " + m.ID})
			}
		}
		return list
	case name == "data":
		return a.dataKeys(true, "", "=")
	case n == 0 && len(m.words()) > 0:
		return candidatesOf(m.words()...)
	case slices.ContainsFunc(strings.Fields(m.Usage), func(w string) bool { return w == "ID" || w == "ID…" }):
		return a.runIDs(name == "cancel" || name == "change" || name == "wait", last)
	}
	return filesFor(m.Usage)
}

func (a *agentValues) members() (list []api.Member) {
	a.withClient(func(ctx context.Context, c *client.Client) { list, _ = c.Members(ctx) })
	return list
}

// runIDs returns the IDs of the newest jobs as candidates. It uses the short form of an ID if that
// starts with typed, and the full form otherwise. If open is set, it skips jobs that have ended.
func (a *agentValues) runIDs(open bool, typed string) (list []candidate) {
	a.withClient(func(ctx context.Context, c *client.Client) {
		runs, _ := c.Runs(ctx, listedIDs)
		for _, r := range slices.Backward(runs) {
			if open && r.FinishedAt != nil {
				continue
			}

			id := r.Run
			if r.Task != nil && !r.Several {
				id = r.Task.ID
			}
			word := id.Short()
			if typed != "" && !strings.HasPrefix(word, typed) {
				word = id.String()
			}

			list = append(list, candidate{word: word, about: string(top.StateOf(&r)) + "  " + phrase.Shorten(cmp.Or(r.Name, r.Command), 60)})
		}
	})
	return list
}

// dataKeys returns the keys in the members' data as candidates, each with the prefix before and the
// suffix after. If own is set, it uses only this node's data.
func (a *agentValues) dataKeys(own bool, before, after string) (list []candidate) {
	keys := map[string]json.RawMessage{}
	for _, m := range a.members() {
		var data map[string]json.RawMessage
		if (!own || m.Self) && json.Unmarshal(m.Data, &data) == nil { // data isn't always a JSON object
			maps.Copy(keys, data)
		}
	}

	for _, k := range slices.Sorted(maps.Keys(keys)) {
		list = append(list, candidate{word: before + k + after, open: true})
	}
	return list
}
