package cmdutil

import (
	"strings"
	"testing"
)

func TestRejectedOptionIsNamedByItsOwnFlag(t *testing.T) {
	for _, option := range JobOptions() {
		if got, _, _ := strings.Cut(optionOf(option.Field).What, " "); got != "-"+option.Flag {
			t.Errorf("the field %s is named %s, want -%s", option.Field, got, option.Flag)
		}
	}
}
