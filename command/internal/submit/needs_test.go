package submit

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestFlagsSetNeedsAndSlots(t *testing.T) {
	for args, want := range map[string]string{
		"-slots 0":                     `{"slots":0}`,
		"-slots all":                   `{"slots":0,"all_slots":true}`,
		"-need gpu=1 -need memory=8GB": `{"need":{"gpu":1,"memory":8000000000}}`,
	} {
		o, err := cmdtest.Parsed(Flags, strings.Fields(args+" x"))
		if err != nil {
			t.Fatal(err)
		}
		var spec api.OptionsSpec
		o.SetOptions(&spec)
		if got, _ := json.Marshal(spec); string(got) != want {
			t.Errorf("submit %s has the options %s, want %s", args, got, want)
		}
	}
}

func TestCommaInBracketsStaysInPattern(t *testing.T) {
	o, err := cmdtest.Parsed(Flags, []string{"-on", "web[1-3,7],db*", "x"})
	if err != nil || !slices.Equal(o.Target.On, []string{"web[1-3,7]", "db*"}) {
		t.Errorf("parsed = %+v, %v, want two patterns", o, err)
	}
}
