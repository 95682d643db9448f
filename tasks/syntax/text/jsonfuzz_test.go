package text

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzJSONErrors checks that exactly the invalid texts get an error, in one line and with a line number of the text.
func FuzzJSONErrors(f *testing.F) {
	for _, s := range []string{"", "{\n\"a\":[1,],}", `{"a":[{"k\n":"x"}]}`, `// c`, `"\q"`, `tru`} {
		f.Add([]byte(s))
	}

	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()

		line, err := JSONSyntax(b)
		if (err == nil) != json.Valid(b) || line > bytes.Count(b, []byte("\n"))+1 {
			t.Errorf("JSONSyntax(%q) = %d, %v", b, line, err)
		}

		var v struct {
			A []map[string]int `json:"a"`
		}
		err = json.Unmarshal(b, &v)
		if err == nil {
			return
		}
		if said := JSONError(b, err, "the file").Error(); strings.ContainsAny(said, "\n\x00\x1b") {
			t.Errorf("the error for %q is not one line: %q", b, said)
		}
	})
}
