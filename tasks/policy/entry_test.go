package policy

import (
	"errors"
	"strings"
	"testing"
)

func TestPolicyDecidesOnExecAndForward(t *testing.T) {
	for _, c := range []struct {
		policy        string
		exec, forward string // a part of the refusal; empty: allowed
	}{
		{`{}`, "", ""},
		{`{"kinds": ["command"], "images": "refuse"}`, "", ""},
		{`{"exec": "refuse"}`, `"exec": "allow"`, ""},
		{`{"forward": "refuse"}`, "", `"forward": "allow"`},
		{`{"images": "require"}`, "requires images", "requires images"},
		{`{"images": "require", "exec": "allow"}`, "", "requires images"},
		{`{"slot_required": true}`, "requires a slot", "requires a slot"},
		{`{"slot_required": true, "forward": "allow"}`, "requires a slot", ""},
		{`{"kinds": ["file", "git"], "exec": "allow"}`, "no commands", "no commands"},
	} {
		t.Run(c.policy, func(t *testing.T) {
			p, err := Parse([]byte(c.policy))
			if err != nil {
				t.Fatal(err)
			}

			wantEntry(t, p.CheckExec(), ExecNotAllowed, c.exec)
			wantEntry(t, p.CheckForward(), ForwardNotAllowed, c.forward)
		})
	}
}

func wantEntry(t *testing.T, err error, code, text string) {
	t.Helper()
	if text == "" {
		if err != nil {
			t.Errorf("got %v, want no refusal", err)
		}
		return
	}

	var refusal *Refusal
	if !errors.As(err, &refusal) || refusal.Code != code || !strings.Contains(refusal.Text, text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func TestUnknownValueOfExecOrForwardIsRejected(t *testing.T) {
	for _, key := range []string{"exec", "forward"} {
		_, err := Parse([]byte(`{"` + key + `": "deny"}`))
		if want := key + ` is "deny", expected allow or refuse`; err == nil || err.Error() != want {
			t.Errorf("Parse = %v, want %s", err, want)
		}
	}
}
