package command

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// errHelp is returned by parse when the arguments ask for help.
var errHelp = errors.New("help was asked for")

// flagSet is the flags of one command, in the order in which help lists them.
type flagSet struct {
	fs     *flag.FlagSet
	Groups []flagGroup
	seen   map[string]bool // the flags that were given
	// mixed allows flags after operands. It is false where the operands are the
	// command line of another program.
	mixed bool
	// finish checks the operands and the values after all flags were parsed. By default it accepts no operands.
	finish func(operands []string) error
	// rest gets the arguments after "--". If it is nil, they are operands.
	rest *[]string
	// others maps flag names of other programs to the flags of this command.
	others map[string]string
}

type flagGroup struct {
	Title string
	Flags []*flag.Flag
}

// newFlags returns the flags that define adds for the options o.
func newFlags[O any](define func(*O, *flagSet), o *O) *flagSet {
	f := &flagSet{fs: flag.NewFlagSet("", flag.ContinueOnError), seen: map[string]bool{}, mixed: true, finish: noOperands}
	define(o, f)
	return f
}

// group starts a new group in the help.
func (f *flagSet) group(title string) { f.Groups = append(f.Groups, flagGroup{Title: title}) }

// add defines a flag. Usage names the value in back quotes, as in package flag.
func (f *flagSet) add(v flag.Value, name, usage string) {
	f.fs.Var(v, name, usage)
	if len(f.Groups) == 0 {
		f.group("Options")
	}
	g := &f.Groups[len(f.Groups)-1]
	g.Flags = append(g.Flags, f.fs.Lookup(name))
}

func (f *flagSet) boolean(p *bool, name, usage string) { f.add((*boolValue)(p), name, usage) }
func (f *flagSet) integer(p *int, name, usage string)  { f.add((*intValue)(p), name, usage) }
func (f *flagSet) duration(p *time.Duration, name, usage string) {
	f.add((*durationValue)(p), name, usage)
}

func (f *flagSet) str(p *string, name, usage string) { f.add(&textValue{p: p}, name, usage) }

// list defines a flag that can be repeated.
func (f *flagSet) list(p *[]string, name, usage string) { f.add(&listValue{p: p}, name, usage) }

// words defines a flag that can be repeated and whose values are separated by commas. If allowed is not empty, the flag
// accepts only these values.
func (f *flagSet) words(p *[]string, name, usage string, allowed ...string) {
	f.add(&listValue{p, true, allowed}, name, usage)
}

// choice defines a flag that allows only the words that usage lists, as in `on|off`.
func (f *flagSet) choice(p *string, name, usage string) {
	words, _ := flag.UnquoteUsage(&flag.Flag{Usage: usage})
	f.add(&textValue{p, strings.Split(words, "|")}, name, usage)
}

// isSet reports whether the flag was given.
func (f *flagSet) isSet(name string) bool { return f.seen[name] }

// given returns which of names were given, with their dashes.
func (f *flagSet) given(names ...string) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !f.isSet(n) })
	return each(names, func(n string) string { return "-" + n })
}

// names returns the names of all flags.
func (f *flagSet) names() []string {
	var names []string
	f.fs.VisitAll(func(fl *flag.Flag) { names = append(names, fl.Name) })
	return names
}

// parse parses args and returns the operands. The text of an error has one line. The error is errHelp if the arguments ask for help.
func (f *flagSet) parse(args []string) (operands []string, err error) {
	operands, err = f.scan(args, func(fl *flag.Flag, value string) error {
		if fl == nil {
			return f.unknown(value)
		}
		return f.set("-"+fl.Name, fl.Name, value)
	})
	if err == nil {
		err = f.finish(operands)
	}
	return operands, err
}

// noOperands returns an error if there are operands.
func noOperands(operands []string) error {
	if len(operands) > 0 {
		return fmt.Errorf("unexpected argument %q; want none", shorten(operands[0], 80))
	}
	return nil
}

// noValueError is the error for a flag whose value is missing at the end.
type noValueError struct{ *flag.Flag }

func (e noValueError) Error() string { return "flag -" + e.Name + " needs a value" }

// scan returns the operands of args, and calls set with each flag and its value. An unknown flag is nil, and its
// value is the whole argument.
func (f *flagSet) scan(args []string, set func(fl *flag.Flag, value string) error) (operands []string, err error) {
	for len(args) > 0 {
		arg := args[0]
		switch {
		case arg == "--" && f.rest != nil:
			*f.rest = args[1:]
			return operands, nil
		case arg == "--":
			return append(operands, args[1:]...), nil
		case len(arg) < 2 || arg[0] != '-':
			if !f.mixed {
				return args, nil
			}
			operands, args = append(operands, arg), args[1:]
			continue
		}
		args = args[1:]
		name, value, ok := strings.Cut(strings.TrimPrefix(arg[1:], "-"), "=")
		if name == "h" || name == "help" {
			return nil, errHelp
		}
		fl := f.fs.Lookup(name)
		if fl == nil && !ok {
			fl, value = f.joined(name)
			ok = fl != nil
		}
		switch {
		case fl == nil:
			value = arg
		case ok:
		case isSwitch(fl):
			value = "true"
		case len(args) == 0:
			return operands, noValueError{fl}
		default:
			value, args = args[0], args[1:]
		}
		if err := set(fl, value); err != nil {
			return nil, err
		}
	}
	return operands, nil
}

// isSwitch reports whether a flag needs no value.
func isSwitch(fl *flag.Flag) bool {
	_, ok := fl.Value.(interface{ IsBoolFlag() bool })
	return ok
}

// joined splits a flag of one letter from the value behind it, as in -j4 and -I{}. A value that begins with a
// letter needs a space, because -jsno is a misspelt flag.
func (f *flagSet) joined(arg string) (*flag.Flag, string) {
	if len(arg) < 2 || unicode.IsLetter(rune(arg[1])) {
		return nil, ""
	}
	fl := f.fs.Lookup(arg[:1])
	if fl == nil || isSwitch(fl) {
		return nil, ""
	}
	return fl, arg[1:]
}

// set gives the flag a value. An error begins with where, the source of the value.
func (f *flagSet) set(where, name, value string) error {
	if err := f.fs.Set(name, value); err != nil {
		return fmt.Errorf("%s is %q; %w", where, shorten(value, 80), err)
	}
	f.seen[name] = true
	return nil
}

func (f *flagSet) unknown(arg string) error {
	message, _, _ := strings.Cut(arg, "=")
	name := strings.TrimPrefix(message[1:], "-")
	message = "unknown flag " + shorten(message, 40)
	switch near := text.Nearest(name, f.names()); {
	case f.others[name] != "":
		message += "; here it is " + f.others[name]
	case near != "":
		message += "; did you mean -" + near + "?"
	case !f.mixed:
		message += "; if it is not an option of scagent, write -- before it"
	}
	return errors.New(message)
}

// common are the options of all commands that talk to an agent.
type common struct {
	addr  string
	json  bool
	quiet bool
	flags *flagSet // all flags of the command
}

func (o *common) shared() *common { return o }

func (o *common) define(f *flagSet) {
	o.defineAddr(f)
	f.boolean(&o.json, "json", "print JSON")
	f.boolean(&o.quiet, "q", "print no messages except errors")
}

// defineAddr defines -addr alone, for commands without -json and -q.
func (o *common) defineAddr(f *flagSet) {
	o.flags = f
	f.group("Common")
	f.str(&o.addr, "addr", "`ADDRESS` of the agent's API, unix:///PATH or http://127.0.0.1:PORT (default: SCAGENT_ADDR, else this user's agent, else the system's)")
}

// The types below implement flag.Value. An error of Set does not contain the name and the value of the flag,
// because flagSet.set writes them before it.

type boolValue bool

func (v *boolValue) String() string   { return strconv.FormatBool(bool(*v)) }
func (v *boolValue) IsBoolFlag() bool { return true }
func (v *boolValue) Set(s string) error {
	b, err := strconv.ParseBool(s)
	if err != nil {
		return errors.New("want true or false")
	}
	*v = boolValue(b)
	return nil
}

type intValue int

func (v *intValue) String() string { return strconv.Itoa(int(*v)) }
func (v *intValue) Set(s string) error {
	n, err := strconv.ParseInt(s, 10, 32)
	if err != nil {
		return errors.New("want a whole number")
	}
	*v = intValue(n)
	return nil
}

// shareValue is a count or, with a percent sign, a share. Set sets one of the two and makes the other 0.
type shareValue struct{ count, percent *int }

func (v *shareValue) String() string { return "" }
func (v *shareValue) Set(s string) (err error) {
	*v.count, *v.percent, err = tasks.ParseShare(s)
	return err
}

// resourcesValue is a repeatable flag for NAME=N.
type resourcesValue struct{ to *tasks.Resources }

func (v resourcesValue) String() string { return v.to.String() }
func (v resourcesValue) Set(s string) error {
	r, err := tasks.ParseResources(cmp.Or(s, "="))
	if *v.to == nil {
		*v.to = tasks.Resources{}
	}
	maps.Copy(*v.to, r)
	return err
}

type durationValue time.Duration

func (v *durationValue) String() string { return shortDuration(time.Duration(*v)) }
func (v *durationValue) Set(s string) error {
	d, err := time.ParseDuration(s)
	if err != nil || d < 0 {
		return errors.New("want a duration such as 500ms, 10s, 5m or 24h")
	}
	*v = durationValue(d)
	return nil
}

// shortDuration returns the text of d without zeros at the end, such as 5m instead of 5m0s.
func shortDuration(d time.Duration) string { return lastZeros.ReplaceAllString(d.String(), "$1") }

var lastZeros = text.MustCompile(`([hm])(0m)?0s$`)

// sizeValue is a number of bytes.
type sizeValue int64

// sizeUnits has the largest unit first.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"", 1}}

func (v *sizeValue) String() string {
	for _, u := range sizeUnits {
		if n := int64(*v); n != 0 && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return "0"
}

func (v *sizeValue) Set(s string) error {
	for _, u := range sizeUnits {
		digits, ok := strings.CutSuffix(s, u.name)
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || n > (1<<62)/u.bytes || n < -(1<<62)/u.bytes {
			break
		}
		*v = sizeValue(n * u.bytes)
		return nil
	}
	return errors.New("want bytes, such as 1000000, 64KiB, 64MiB or 1GiB")
}

// textValue is any text or, if allowed is not nil, one of these words, whose case does not matter.
type textValue struct {
	p       *string
	allowed []string
}

func (v *textValue) String() string { return *v.p }
func (v *textValue) Set(s string) error {
	i := slices.IndexFunc(v.allowed, func(w string) bool { return strings.EqualFold(w, s) })
	if i >= 0 {
		s = v.allowed[i]
	} else if v.allowed != nil {
		return wantOneOf(v.allowed)
	}
	*v.p = s
	return nil
}

func wantOneOf(words []string) error {
	return errors.New("want " + plural(len(words), "", "one of ") + strings.Join(words, ", "))
}

// listValue collects the values of a flag that can be repeated.
type listValue struct {
	p       *[]string
	split   bool     // commas separate values
	allowed []string // nil: every word
}

func (v *listValue) String() string { return strings.Join(*v.p, ",") }

func (v *listValue) Set(s string) error {
	if !v.split {
		*v.p = append(*v.p, s)
		return nil
	}
	words := strings.Split(s, ",")
	for i, w := range words {
		words[i] = strings.TrimSpace(w)
		switch {
		case words[i] == "":
			return errors.New("want names separated by commas")
		case v.allowed != nil && !slices.Contains(v.allowed, words[i]):
			return wantOneOf(v.allowed)
		}
	}
	*v.p = append(*v.p, words...)
	return nil
}

// funcValue calls a function with each value of the flag.
type funcValue func(string) error

func (v funcValue) String() string     { return "" }
func (v funcValue) Set(s string) error { return v(s) }
