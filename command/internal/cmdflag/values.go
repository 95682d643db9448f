package cmdflag

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// The types below implement flag.Value. The errors from their Set methods leave out the flag's name
// and value, because Set.SetValue adds those.

type BoolValue bool

func (v *BoolValue) String() string { return strconv.FormatBool(bool(*v)) }

func (v *BoolValue) IsBoolFlag() bool { return true }

func (v *BoolValue) Set(s string) error {
	b, err := strconv.ParseBool(s)
	if err != nil {
		return errors.New("expected true or false")
	}
	*v = BoolValue(b)
	return nil
}

type IntValue int

func (v *IntValue) String() string { return strconv.Itoa(int(*v)) }

func (v *IntValue) Set(s string) error {
	n, err := strconv.ParseInt(s, 10, 32)
	if err != nil {
		return errors.New("expected a whole number")
	}
	*v = IntValue(n)
	return nil
}

// ShareValue is a flag that takes a count, such as 4, or a percentage, such as 25%. Setting one
// resets the other to 0.
type ShareValue struct{ Count, Percent *int }

func (v *ShareValue) String() string { return "" }

func (v *ShareValue) Set(s string) (err error) {
	*v.Count, *v.Percent, err = text.ParseShare(s)
	return err
}

// ResourcesValue is a repeatable flag for NAME=N.
type ResourcesValue struct{ To *tasks.Resources }

func (v ResourcesValue) String() string { return v.To.String() }

func (v ResourcesValue) Set(s string) error {
	r, err := tasks.ParseResources(cmp.Or(s, "="))
	if *v.To == nil {
		*v.To = tasks.Resources{}
	}
	maps.Copy(*v.To, r)
	return err
}

type durationValue time.Duration

func (v *durationValue) String() string { return render.Duration(time.Duration(*v)) }

func (v *durationValue) Set(s string) error {
	d, err := time.ParseDuration(s)
	if err != nil || d < 0 {
		return errors.New("expected a duration such as 500ms, 10s, 5m or 24h")
	}
	*v = durationValue(d)
	return nil
}

// SizeValue is a number of bytes.
type SizeValue int64

// sizeUnits has the largest unit first.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"", 1}}

func (v *SizeValue) String() string {
	for _, u := range sizeUnits {
		if n := int64(*v); n != 0 && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return "0"
}

func (v *SizeValue) Set(s string) error {
	for _, u := range sizeUnits {
		digits, ok := strings.CutSuffix(s, u.name)
		if !ok {
			continue
		}

		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || n > (1<<62)/u.bytes || n < -(1<<62)/u.bytes {
			break
		}
		*v = SizeValue(n * u.bytes)
		return nil
	}
	return errors.New("expected a size such as 1000000, 64KiB, 64MiB or 1GiB")
}

// TextValue is a string flag. If Allowed is not nil, it accepts only those words, ignoring case.
type TextValue struct {
	p       *string
	Allowed []string
}

func (v *TextValue) String() string { return *v.p }

func (v *TextValue) Set(s string) error {
	i := slices.IndexFunc(v.Allowed, func(w string) bool { return strings.EqualFold(w, s) })
	if i >= 0 {
		s = v.Allowed[i]
	} else if v.Allowed != nil {
		return WantOneOf(v.Allowed)
	}
	*v.p = s
	return nil
}

func WantOneOf(words []string) error {
	if len(words) == 1 {
		return fmt.Errorf("expected %q", words[0])
	}
	return errors.New("expected one of " + strings.Join(words, ", "))
}

// ListValue collects the values of a flag that can be repeated.
type ListValue struct {
	Values  *[]string
	split   bool     // commas separate values
	hosts   bool     // commas in brackets don't, as in web[1-3,7]
	Allowed []string // the permitted values, or nil if any is allowed
}

func (v *ListValue) String() string { return strings.Join(*v.Values, ",") }

func (v *ListValue) Set(s string) error {
	isText := v.hosts && strings.Contains(s, "\n") // a multi-line list may have commas in comments
	if !v.split || isText {
		*v.Values = append(*v.Values, s)
		return nil
	}

	words := strings.Split(s, ",")
	if v.hosts {
		words = tasks.SplitNames(strings.ReplaceAll(s, ", ", ","))
	}

	for i, w := range words {
		words[i] = strings.TrimSpace(w)
		switch {
		case words[i] == "":
			return errors.New("expected names separated by commas")
		case v.Allowed != nil && !slices.Contains(v.Allowed, words[i]):
			return WantOneOf(v.Allowed)
		}
	}

	*v.Values = append(*v.Values, words...)
	return nil
}

// FuncValue calls a function with each value of the flag.
type FuncValue func(string) error

func (v FuncValue) String() string { return "" }

func (v FuncValue) Set(s string) error { return v(s) }
