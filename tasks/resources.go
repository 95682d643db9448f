package tasks

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// Values of Options.Slots and CallOptions.Slots beside a number.
const (
	NoSlot   = -1 // the task runs at once, beside all others
	AllSlots = -2 // no other task holds a slot of the worker meanwhile
)

// Names of resources that scagent knows.
const (
	GPU    = "gpu"
	Memory = "memory" // in bytes
	// Beside is what a task with NoSlot needs. Each worker that knows resources announces it, with 0 if its policy forbids
	// such tasks.
	Beside = "-slots 0"
)

// OutOfMemoryText begins the error of a task that the kernel has killed for lack of memory.
const OutOfMemoryText = "killed for lack of memory: "

// MaxBeside is how many tasks with NoSlot a worker runs at once.
const MaxBeside = 16

// maxUnits bounds a resource other than Memory.
const maxUnits = 4096

// isValidMemory reports whether bytes is an amount of Memory: 0, or from 1 MiB to 1 EiB.
func isValidMemory(bytes uint64) bool {
	return bytes == 0 || bytes >= 1<<20 && bytes <= 1<<60
}

// Resources has amounts by name: those that a host has, or that a task needs.
type Resources map[string]int64

var resourceName = text.MustCompile(`^[a-z][a-z0-9_]{0,31}$`)

// ParseResources reads a text such as gpu=1,memory=8GB. The empty text is nil.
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

// NeedsOf returns what a task with valid Options.Need and Slots takes beside slots, or nil.
func NeedsOf(need string, slots int) Resources {
	r, _ := ParseResources(need)
	maps.DeleteFunc(r, func(_ string, n int64) bool { return n == 0 })
	if len(r) == 0 {
		r = nil
	}

	if slots == NoSlot {
		with := Resources{Beside: 1}
		with.Add(r, 1)
		return with
	}
	return r
}

// Lacks returns the first name of which r has less than others take together, or "".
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

// Add adds n times the other amounts.
func (r Resources) Add(other Resources, n int) {
	for name, amount := range other {
		r[name] += int64(n) * amount
	}
}

// Amount returns the amount of a resource for people. It rounds Memory.
func (r Resources) Amount(name string) string {
	if name == Memory {
		return strings.ReplaceAll(humanize.Bytes(uint64(r[name])), " ", "")
	}
	return strconv.FormatInt(r[name], 10)
}

// String returns the text that ParseResources reads.
func (r Resources) String() string {
	return r.join(func(name string) string { return strconv.FormatInt(r[name], 10) })
}

// Rounded is String for people, such as "gpu=2,memory=32GB".
func (r Resources) Rounded() string { return r.join(r.Amount) }

func (r Resources) join(amount func(name string) string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(r)) {
		parts = append(parts, name+"="+amount(name))
	}
	return strings.Join(parts, ",")
}

// SlotMark stands for the number of the slot in a task with UsesSlot.
const SlotMark = "{%}"

// WithSlot returns t with the number of a slot in place of SlotMark: in its command, arguments, variables and directory.
// changed reports whether it has one.
func (t Task) WithSlot(slot int) (_ Task, changed bool) {
	number := strconv.Itoa(slot)
	fill := func(s string) string {
		changed = changed || strings.Contains(s, SlotMark)
		return strings.ReplaceAll(s, SlotMark, number)
	}

	t.changeShell(fill)
	t.Dir = fill(t.Dir)

	// Other copies of the task share the lists and the map.
	t.Argv = slices.Clone(t.Argv)
	t.Args = slices.Clone(t.Args)
	t.Env = maps.Clone(t.Env)

	for i, s := range t.Argv {
		t.Argv[i] = fill(s)
	}

	for i, arg := range t.Args {
		if string(arg) == `"`+SlotMark+`"` && t.Kind != File {
			t.Args[i] = json.RawMessage(fill(SlotMark))
		}
	}

	for name, s := range t.Env {
		if _, isSecret := t.SecretEnv[name]; !isSecret { // a worker has added these to Env
			t.Env[name] = fill(s)
		}
	}

	return t, changed
}
