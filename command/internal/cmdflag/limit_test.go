package cmdflag

import "testing"

func TestSizeLimitTellsZeroFromTheDefault(t *testing.T) {
	v := SizeLimitValue(-1)
	for _, bad := range []string{"-1", "much", ""} {
		if err := v.Set(bad); err == nil || v.String() != "" {
			t.Errorf("Set(%q) = %v with the value %q, want an error and no value", bad, err, v.String())
		}
	}
	for _, good := range []string{"0", "20GiB"} {
		if err := v.Set(good); err != nil || v.String() != good {
			t.Errorf("Set(%q) = %v with the value %q", good, err, v.String())
		}
	}
}
