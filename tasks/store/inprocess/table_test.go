package inprocess

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

// fakeProcess has values whose contents are their names.
type fakeProcess struct{ freed []string }

func (p *fakeProcess) Read(name string, _ int64, use func(io.Reader) error) error {
	return use(strings.NewReader(name))
}

func (p *fakeProcess) Free(name string) { p.freed = append(p.freed, name) }

type fakeFiles struct {
	written []string
	err     error
	free    int64
}

func (f *fakeFiles) FreeDiskBytes() int64 { return f.free }

func (f *fakeFiles) KeepUnhashed(_ string, r io.Reader, _ int64) error {
	data, _ := io.ReadAll(r)
	f.written = append(f.written, string(data))
	return f.err
}

// newFilled returns a table in which one process has the values a, b and c.
func newFilled() (*Table, *fakeProcess, *fakeFiles) {
	files := &fakeFiles{free: 1 << 40}
	p := &fakeProcess{}

	table := NewTable(files, files.FreeDiskBytes)
	for _, name := range []string{"a", "b", "c"} {
		table.Add(name, 1, p)
	}
	return table, p, files
}

func TestOnlyItsProcessTakesValueOnce(t *testing.T) {
	table, p, _ := newFilled()
	table.WriteOut("b")

	got := []bool{table.Take("a", &fakeProcess{}), table.Take("a", p), table.Take("a", p), table.Take("b", p)}
	if want := []bool{false, true, false, false}; !slices.Equal(got, want) {
		t.Errorf("Take by another process, by its own, again, and after WriteOut = %v, want %v", got, want)
	}
}

func TestEndingProcessWritesOnlyNeededValues(t *testing.T) {
	table, p, files := newFilled()
	table.Take("a", p)
	table.Drop([]string{"b", "unknown"})
	table.WriteOutAll(p)

	if !slices.Equal(files.written, []string{"c"}) || !slices.Equal(p.freed, []string{"b", "c"}) {
		t.Errorf("written: %q, freed: %q; want c, and b and c", files.written, p.freed)
	}
	if !table.IsEmpty() {
		t.Error("the table still has a value")
	}
}

func TestValueWithoutRoomOnDiskIsLostAndFreed(t *testing.T) {
	table, p, files := newFilled()
	files.err = errors.New("disk full")

	if err := table.WriteOut("a"); !errors.Is(err, files.err) {
		t.Errorf("WriteOut = %v, want %v", err, files.err)
	}
	if used := maxBytesPerProcess - table.FreeBytes(p); used != 2 {
		t.Errorf("the process uses %d bytes, want 2", used)
	}
}

func TestAllValuesFitIntoHalfOfFreeDisk(t *testing.T) {
	table, _, files := newFilled()
	files.free = 10

	if free := table.FreeBytes(&fakeProcess{}); free != 2 {
		t.Errorf("FreeBytes beside 3 kept bytes = %d, want 2", free)
	}
}
