package text

import "testing"

func TestPatternIsCompiledOnceAtFirstUse(t *testing.T) {
	digits := MustCompile(`\d+`)
	if first := digits(); digits.ReplaceAllString("a12", "#") != "a#" || first != digits() {
		t.Error("the expression does not match, or is compiled twice")
	}
	invalid := MustCompile(`(`) // would panic if it were compiled here
	defer func() {
		if recover() == nil {
			t.Error("the first use of an invalid pattern has not panicked")
		}
	}()
	invalid.MatchString("")
}
