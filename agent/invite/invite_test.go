package invite

import (
	"os"
	"strings"
	"testing"
)

func testCode() *Code {
	return &Code{Node: "chgsk6etf2bbyr24gh4f2efloz", Key: [keyBytes]byte{1, 2, 3}, Worker: true, Cluster: "Lab 2",
		Addrs: []string{"192.168.1.11:44201", "[fd00::1]:44201"}}
}

func TestCodeRoundTrip(t *testing.T) {
	want := testCode()
	got, err := Parse(" " + strings.ToUpper(want.Text()) + "\n")
	if err != nil || got.Text() != want.Text() || got.Node != want.Node || got.Key != want.Key || !got.Worker || got.Cluster != want.Cluster || len(got.Addrs) != 2 {
		t.Errorf("Parse(Text()) = %+v, %v; want %+v", got, err, want)
	}
}

func TestParseRejectsChangedAndCutCodes(t *testing.T) {
	text := testCode().Text()
	for i, c := range text {
		to := "x"
		if c == 'x' {
			to = "y"
		}
		if _, err := Parse(text[:i] + to + text[i+1:]); err == nil {
			t.Errorf("a code with another letter at %d was accepted", i)
		}
		if _, err := Parse(text[:i]); err == nil {
			t.Errorf("a code that is cut at %d was accepted", i)
		}
	}
}

// An agent without a secret must not read a file ".join" in its working directory.
func TestNoSecretHasNoSeeds(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile(seedsSuffix, []byte("10.0.0.1:44201\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if seeds := Seeds(nil, ""); len(seeds) != 0 {
		t.Errorf("seeds without a secret: %q, want none", seeds)
	}
}
