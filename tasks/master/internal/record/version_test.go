package record

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

const fieldsFile = "testdata/fields.txt"

// readFields returns the fields in fieldsFile.
func readFields(t *testing.T) map[string]bool {
	text, err := os.ReadFile(fieldsFile)
	if err != nil {
		t.Fatal(err)
	}

	fields := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if field := strings.TrimSpace(line); field != "" && field[0] != '#' {
			fields[field] = true
		}
	}
	return fields
}

// eachField gives each field below v a value in turn, while the other fields are zero. It calls visit with the names of
// the field and of those that contain it.
func eachField(v reflect.Value, path []string, visit func(path []string)) {
	defer v.SetZero()

	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		eachField(v.Elem(), path, visit)
		return
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		eachField(v.Index(0), path, visit)
		return
	case reflect.Array:
		eachField(v.Index(0), path, visit)
		return
	case reflect.Map:
		if element := v.Type().Elem(); element.Kind() == reflect.Pointer {
			eachField(reflect.New(element).Elem(), path, visit)
			return
		}
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case reflect.Struct:
		if at, ok := v.Addr().Interface().(*time.Time); ok {
			*at = time.Unix(1, 0)
			break
		}
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				eachField(v.Field(i), append(path[:len(path):len(path)], v.Type().String()+"."+f.Name), visit)
			}
		}
		return
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
	visit(path)
}

func TestEachStoredFieldIsListed(t *testing.T) {
	fields := readFields(t)
	seen := map[string]bool{}

	for _, record := range []any{&tasks.Task{}, &tasks.Outcome{}, &Run{}, &Block{}, &Attempt{}, &PastOutput{}, &tasks.SetupLog{}, &Change{}, &Checkpoint{}, &Delivery{}, &Reusable{}, &Reservation{}, &LimitStart{}, &Note{}, &Trace{}, &Extremes{}, &Totals{}, &endRecord{}, &storedEnd{}} {
		eachField(reflect.ValueOf(record).Elem(), nil, func(path []string) {
			for _, name := range path {
				if !fields[name] && !seen[name] {
					t.Errorf("the stored field %s is new; read the rules in %s, and add it there", name, fieldsFile)
				}
				seen[name] = true
			}
		})
	}

	for name := range fields {
		if !seen[name] {
			t.Errorf("the field %s is gone; stored records have it, so it must stay", name)
		}
	}
}

func TestRunIsWrittenForOldestRelease(t *testing.T) {
	rec := Run{Stored: true, Options: tasks.Options{Name: "n", Timeout: time.Hour}}
	value := rec.Encode()
	if value[0] != release.Oldest {
		t.Errorf("the version is %d, want %d", value[0], release.Oldest)
	}

	var got Run
	if err := Decode(value, &got); err != nil || !reflect.DeepEqual(got, rec) {
		t.Errorf("Decode = %+v, %v; want %+v", got, err, rec)
	}
}

func TestBlockWithUnknownFieldIsLater(t *testing.T) {
	known := wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Interpreter: "bash"})

	for field, want := range map[byte]bool{63: true, 200: false} {
		block := Block{Specs: [][]byte{known, append(slices.Clone(known), field, 0)}}
		if got := block.IsLater(); got != want {
			t.Errorf("with field %d, IsLater = %t", field, got)
		}
	}
}
