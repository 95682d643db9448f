package submit

import (
	"reflect"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestFlagsNeverConflictWithTargetOfTaskFile(t *testing.T) {
	const replaced = "replace the workers listed in the -task file"

	for _, c := range []struct {
		target, flags string
		want          tasks.Target
		said          string
	}{
		{`{"on":["a"],"force":true}`, "-one", tasks.Target{N: 1}, replaced},
		{`{"on":["a"],"except":["b"]}`, "-n 2", tasks.Target{N: 2, Except: []string{"b"}}, replaced},
		{`{"on":["a","b"]}`, "-prefer true", tasks.Target{Prefer: "true"}, replaced},
		{`{"on":["a"]}`, "-except a", tasks.Target{Except: []string{"a"}}, replaced},
		{`{"on":["a","b","c"]}`, "-except a", tasks.Target{On: []string{"b", "c"}, Except: []string{"a"}}, ""},
		{`{"on":["web*"]}`, "-except web1", tasks.Target{On: []string{"web*"}, Except: []string{"web1"}}, ""},
		{`{"on":["a"],"force":true}`, "", tasks.Target{On: []string{"a"}, Force: true}, ""},
		{`{"all":true}`, "-prefer true", tasks.Target{All: true, N: 1, Prefer: "true"}, ""},
		{`{"where":"true"}`, "-prefer true", tasks.Target{Where: "true", N: 1, Prefer: "true"}, ""},
		{`{"where":"true","n":3}`, "-prefer true", tasks.Target{Where: "true", N: 3, Prefer: "true"}, ""},
	} {
		t.Run(c.target+c.flags, func(t *testing.T) {
			o, err := cmdtest.Parsed(Flags, strings.Fields("-task - "+c.flags))
			if err != nil {
				t.Fatal(err)
			}

			said := ""
			file := `{"task":{"kind":"command","argv":["x"]},"target":` + c.target + "}"
			r, err := readRequest(o, strings.NewReader(file), func(text string) { said += text })
			if err != nil {
				t.Fatal(err)
			}

			if !reflect.DeepEqual(r.Target, c.want) {
				t.Errorf("the target is %+v, want %+v", r.Target, c.want)
			}
			cmdtest.WantMessage(t, said, c.said)
		})
	}
}
