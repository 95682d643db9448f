package cmdflag

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// ErrHelp is returned by Parse when the arguments ask for help.
var ErrHelp = errors.New("help was asked for")

// Set is the flags of one command, in the order in which help lists them.
type Set struct {
	Std    *flag.FlagSet
	Groups []Group
	seen   map[string]bool // the flags that were given
	// Mixed allows flags after operands. It is false where the operands are the
	// command line of another program.
	Mixed bool
	// Preset, if not nil, is called with the arguments before Parse reads them. It can set flags
	// from another source.
	Preset func(args []string) error
	// Finish checks the operands and the values after all flags were parsed. By default it accepts no operands.
	Finish func(operands []string) error
	// Rest, if not nil, receives the arguments after "--". Otherwise they are treated as operands.
	Rest *[]string
	// Others maps flags that this command lacks, but that users may try, to what they should use
	// instead. It supplies the hint for an unknown flag.
	Others map[string]string
	// ScriptFlag is the name of the flag whose value is a script, to which the operands are passed.
	// Double-dash options after that flag may be meant for the script (see scriptOptions).
	ScriptFlag string

	script     scriptOptions       // from the last Scan
	choosing   []string            // the flags passed to WarnIfRepeated
	conditions []string            // the values of -where on the command line
	typed      map[string][]string // their distinct values, in order, for RepeatWarnings
}

// Group is the flags that the help lists under one title.
type Group struct {
	Title string
	Flags []*flag.Flag
}

// New returns a Set with the flags that define adds. The flags store their values in o.
func New[O any](define func(*O, *Set), o *O) *Set {
	f := &Set{
		Std:    flag.NewFlagSet("", flag.ContinueOnError),
		seen:   map[string]bool{},
		Mixed:  true,
		Finish: NoOperands,
	}
	define(o, f)
	return f
}

// StartGroup starts a new group in the help.
func (f *Set) StartGroup(title string) { f.Groups = append(f.Groups, Group{Title: title}) }

// Add defines a flag. As in package flag, usage gives the name of the value in back quotes. A name
// that isn't a single word would garble the sentence, so put it in front: "`N|all`: use N slots, or
// all of them".
func (f *Set) Add(v flag.Value, name, usage string) {
	f.Std.Var(v, name, usage)

	if len(f.Groups) == 0 {
		f.StartGroup("Options")
	}
	g := &f.Groups[len(f.Groups)-1]
	g.Flags = append(g.Flags, f.Std.Lookup(name))
}

// Bool defines a switch.
func (f *Set) Bool(p *bool, name, usage string) { f.Add((*BoolValue)(p), name, usage) }

// Int defines a flag whose value is a whole number.
func (f *Set) Int(p *int, name, usage string) { f.Add((*IntValue)(p), name, usage) }

// Duration defines a flag whose value is a duration that is not negative.
func (f *Set) Duration(p *time.Duration, name, usage string) {
	f.Add((*durationValue)(p), name, usage)
}

// Text defines a flag that accepts any text.
func (f *Set) Text(p *string, name, usage string) { f.Add(&TextValue{p: p}, name, usage) }

// List defines a flag that can be repeated.
func (f *Set) List(p *[]string, name, usage string) { f.Add(&ListValue{Values: p}, name, usage) }

// Words defines a flag that can be repeated and whose values are separated by commas. If allowed is not empty, the flag
// accepts only these values.
func (f *Set) Words(p *[]string, name, usage string, allowed ...string) {
	f.Add(&ListValue{Values: p, split: true, Allowed: allowed}, name, usage)
}

// Hosts defines a repeatable flag that takes a list of hosts. The command must resolve the values
// with package hostlist.
func (f *Set) Hosts(p *[]string, name, usage string) {
	f.Add(&ListValue{Values: p, split: true, hosts: true}, name, usage)
}

// Choice defines a flag that allows only the words that usage lists, as in `on|off`.
func (f *Set) Choice(p *string, name, usage string) {
	words, _ := flag.UnquoteUsage(&flag.Flag{Usage: usage})
	f.Add(&TextValue{p: p, Allowed: strings.Split(words, "|")}, name, usage)
}

// IsSet reports whether the flag was given.
func (f *Set) IsSet(name string) bool { return f.seen[name] }

// Forget makes IsSet report that the flag was not given, without changing its value.
func (f *Set) Forget(name string) { delete(f.seen, name) }

// Given returns the flags among names that were given, each with a leading dash.
func (f *Set) Given(names ...string) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !f.IsSet(n) })
	return lists.Map(names, func(n string) string { return "-" + n })
}

// Names returns the names of all flags.
func (f *Set) Names() []string {
	var names []string
	f.Std.VisitAll(func(fl *flag.Flag) { names = append(names, fl.Name) })
	return names
}

// Parse parses args and returns the operands. It returns ErrHelp if the arguments ask for help. Its
// error messages are always a single line.
func (f *Set) Parse(args []string) (operands []string, err error) {
	if f.Preset != nil {
		if err := f.Preset(args); err != nil {
			return nil, err
		}
	}

	operands, err = f.Scan(args, func(fl *flag.Flag, value string) error {
		if fl == nil {
			return f.unknown(value)
		}
		if fl.Name == "where" {
			value = f.addCondition(value)
		}
		f.noteValue(fl.Name, value)
		return f.SetValue("-"+fl.Name, fl.Name, value)
	})
	if err == nil {
		err = f.Finish(operands)
	}
	return operands, err
}

// NoOperands returns an error if there are operands.
func NoOperands(operands []string) error {
	if len(operands) > 0 {
		return fmt.Errorf("unexpected argument %q", phrase.Shorten(operands[0], 80))
	}
	return nil
}

// NoValueError is the error for a flag that needs a value but is the last argument.
type NoValueError struct{ *flag.Flag }

func (e NoValueError) Error() string { return "-" + e.Name + " needs a value" }

// Scan calls set for each flag in args with its value, and returns the operands. For an unknown
// flag, fl is nil and value is the whole argument.
func (f *Set) Scan(args []string, set func(fl *flag.Flag, value string) error) (operands []string, err error) {
	f.script = scriptOptions{}

	for len(args) > 0 {
		arg := args[0]
		switch {
		case arg == "--" && f.Rest != nil:
			*f.Rest = args[1:]
			return operands, nil
		case arg == "--":
			f.script.taken = nil // the user has marked the boundary, so don't warn
			return append(operands, args[1:]...), nil
		case len(arg) < 2 || arg[0] != '-':
			if !f.Mixed {
				return args, nil
			}
			operands = append(operands, arg)
			args = args[1:]
			continue
		}

		args = args[1:]
		name, value, hasValue := strings.Cut(strings.TrimPrefix(arg[1:], "-"), "=")
		if name == "h" || name == "help" {
			return nil, ErrHelp
		}

		fl := f.Std.Lookup(name)
		if fl == nil && !hasValue {
			fl, value = f.joined(name)
			hasValue = fl != nil
		}

		if f.script.mayOwn(arg) {
			if fl == nil {
				f.script.first = arg
				return slices.Concat(operands, []string{arg}, args), nil
			}
			f.script.taken = append(f.script.taken, "--"+name)
		}

		switch {
		case fl == nil:
			value = arg
		case hasValue:
		case isSwitch(fl):
			value = "true"
		case len(args) == 0:
			return operands, NoValueError{fl}
		default:
			value, args = args[0], args[1:]
		}

		if err := set(fl, value); err != nil {
			return nil, err
		}
		if fl != nil && fl.Name == f.ScriptFlag {
			f.script.path = value
		}
	}
	return operands, nil
}

// isSwitch reports whether a flag needs no value.
func isSwitch(fl *flag.Flag) bool {
	_, ok := fl.Value.(interface{ IsBoolFlag() bool })
	return ok
}

// joined splits an argument such as j4 or I{} into a one-letter flag and its value, or returns nil.
// A value that starts with a letter isn't split off, because -jsno is more likely a misspelt flag.
func (f *Set) joined(arg string) (*flag.Flag, string) {
	if len(arg) < 2 || unicode.IsLetter(rune(arg[1])) {
		return nil, ""
	}

	fl := f.Std.Lookup(arg[:1])
	if fl == nil || isSwitch(fl) {
		return nil, ""
	}
	return fl, arg[1:]
}

// SetValue sets the flag name to value, and marks it as given. where describes the source of the
// value for the error message.
func (f *Set) SetValue(where, name, value string) error {
	if err := f.Std.Set(name, value); err != nil {
		return InvalidValue(where, value, err)
	}
	f.seen[name] = true
	return nil
}

// InvalidValue returns the error for a rejected value. where is a flag with its dash, an environment
// variable, or a position in a file.
func InvalidValue(where, value string, reason error) error {
	if strings.HasPrefix(where, "-") {
		return fmt.Errorf("invalid %s %q: %w", where, phrase.Shorten(value, 80), reason)
	}
	return fmt.Errorf("%s: invalid value %q: %w", where, phrase.Shorten(value, 80), reason)
}
