package jobflags

import (
	"maps"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdflag"
)

// plainVariables returns the variables that the -env flags of a command line set.
func plainVariables(line string) (map[string]string, error) {
	var o Job
	o.Defaults()
	_, err := cmdflag.New((*Environment).EnvFlags, &o.Environment).Parse(strings.Fields(line))

	plain, _ := o.Variables()
	return plain, err
}

func TestEnvPatternPassesMatchingVariables(t *testing.T) {
	t.Setenv("OX_LOG", "a=b")
	t.Setenv("OX_TRACE", "1")
	t.Setenv("OX_PROGRAMS(x86)", "invalid name")
	t.Setenv("FOX_LOG", "other prefix")
	t.Setenv("SCAGENT_OX", "reserved")

	for line, want := range map[string]map[string]string{
		"-env OX_*":                      {"OX_LOG": "a=b", "OX_TRACE": "1"},
		"-env OX_?OG -env OX_[S-U]*":     {"OX_LOG": "a=b", "OX_TRACE": "1"},
		"-env OX_NONE_*":                 nil,
		"-env SCAGENT_O*":                nil,
		"-env OX_LOG=2 -env OX_*":        {"OX_LOG": "2", "OX_TRACE": "1"},
		"-env OX_* -env OX_LOG=2":        {"OX_LOG": "2", "OX_TRACE": "1"},
		"-env OX_* -secret-env OX_TRACE": {"OX_LOG": "a=b"},
		"-env GLOB=OX_*":                 {"GLOB": "OX_*"},
	} {
		if got, err := plainVariables(line); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s sets %v, %v; want %v", line, got, err, want)
		}
	}
}

func TestInvalidEnvPatternError(t *testing.T) {
	for value, want := range map[string]string{
		"*":         "start it with a prefix",
		"*_TOKEN":   "start it with a prefix",
		"[A-Z]*":    "start it with a prefix",
		"OX_[":      "expected one pattern",
		"OX_*,GO*":  "repeat -env",
		"OX_UNSET_": "isn't set",
	} {
		if _, err := plainVariables("-env " + value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("-env %s = %v, want %q", value, err, want)
		}
	}
}

func TestEnvPatternIgnoresCaseAsOnWindows(t *testing.T) {
	defer func(before bool) { namesIgnoreCase = before }(namesIgnoreCase)
	namesIgnoreCase = true
	t.Setenv("Ox_Log", "1")
	t.Setenv("Ox_Token", "secret")

	got, err := plainVariables("-env oX_* -secret-env OX_TOKEN")
	if want := map[string]string{"Ox_Log": "1"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("the variables are %v, %v; want %v", got, err, want)
	}
}
