package agentcmd

import "testing"

func TestOnlyFreshCodeExcusesMissingSecret(t *testing.T) {
	for from, want := range map[string]bool{"flag -code": true, "environment SCAGENT_CODE": true, "file config.json": false} {
		o := &Options{code: "scg1-…", from: map[string]string{"code": from}}
		if got := o.secretSource(func(string) string { return "" }).IsInvited; got != want {
			t.Errorf("with a code from the %s, IsInvited = %t, want %t", from, got, want)
		}
	}
}
