package tasks

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// Special values for Options.Slots and CallOptions.Slots.
const (
	NoSlot   = -1 // the task needs no slot, so it starts even if all are busy (see MaxBeside)
	AllSlots = -2 // the task occupies all of its worker's slots
)

// Names of the resources that scagent itself manages; see Resources.
const (
	GPU    = "gpu"
	Memory = "memory" // counted in bytes
)

// MaxBeside is how many tasks with NoSlot a worker runs at once.
const MaxBeside = 16

// maxUnits is the highest amount of any resource other than Memory.
const maxUnits = 4096

// isValidMemory reports whether bytes is a valid amount of Memory: 0, or from 1 MiB to 1 EiB.
func isValidMemory(bytes uint64) bool {
	return bytes == 0 || bytes >= 1<<20 && bytes <= 1<<60
}

// Resources maps resource names, such as GPU and Memory, to amounts. It describes either what a
// host offers or what a task needs.
type Resources map[string]int64

var resourceName = text.MustCompile(`^[a-z][a-z0-9_]{0,31}$`)

// ParseResources parses a list such as "gpu=1,memory=8GB", the format of Options.Need. It returns
// nil for an empty text.
//
// A name consists of up to 32 lower-case letters, digits and _, and begins with a letter. Memory
// must be 0 or from 1 MiB to 1 EiB, and other amounts range from 0 to 4096. Anything else is an
// error.
func ParseResources(text string) (r Resources, err error) {
	for part := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' }) {
		name, amount, _ := strings.Cut(part, "=")
		n, err := strconv.ParseUint(amount, 10, 64)
		if name == Memory {
			n, err = humanize.ParseBytes(amount)
		}

		switch {
		case !resourceName.MatchString(name):
			return nil, errors.New("expected NAME=N with a name of lowercase letters, digits and _, such as gpu=1")
		case name == Memory && (err != nil || !isValidMemory(n)):
			return nil, errors.New("expected at least 1MiB of memory, such as memory=8GB or memory=512MiB")
		case name == GPU && err != nil && strings.ContainsAny(amount, "./"):
			return nil, errors.New("expected a whole number of GPUs; hint: to run four tasks on one card, start its agent with -resource gpu=4, and give each task -need gpu=1")
		case name != Memory && (err != nil || n > maxUnits):
			return nil, fmt.Errorf("expected %s=N with a number from 0 to %d", name, maxUnits)
		}

		if r == nil {
			r = Resources{}
		}
		r[name] = int64(n)
	}
	return r, nil
}

// Lacks returns the name of a resource of which r has too little for needs, after subtracting what
// others take. It returns the alphabetically first such name, or "" if needs fits.
func (r Resources) Lacks(needs Resources, others ...Resources) (name string) {
	for n, amount := range needs {
		for _, o := range others {
			amount += o[n]
		}
		if amount > r[n] && (name == "" || n < name) {
			name = n
		}
	}
	return name
}

// Add adds n times the amounts in other to r. n may be negative.
func (r Resources) Add(other Resources, n int) {
	for name, amount := range other {
		r[name] += int64(n) * amount
	}
}

// Amount formats the amount of one resource for display. Memory is rounded, as in "32GB".
func (r Resources) Amount(name string) string {
	if name == Memory {
		return strings.ReplaceAll(humanize.Bytes(uint64(r[name])), " ", "")
	}
	return strconv.FormatInt(r[name], 10)
}

// String formats r with exact amounts, as ParseResources reads it.
func (r Resources) String() string {
	return r.join(func(name string) string { return strconv.FormatInt(r[name], 10) })
}

// Rounded formats r for display, with memory rounded, as in "gpu=2,memory=32GB".
func (r Resources) Rounded() string { return r.join(r.Amount) }

func (r Resources) join(amount func(name string) string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(r)) {
		parts = append(parts, name+"="+amount(name))
	}
	return strings.Join(parts, ",")
}
