package submit

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestJSONErrorsNameTheirLine(t *testing.T) {
	for _, c := range []struct{ name, text, line string }{
		{"inside a value", "{\n\"data\": {\n\"a\": 1,\n\"b\": x\n}\n}\n", "4"},
		{"missing comma", "{\n\"name\": \"a\"\n\n\"slots\": 1\n}\n", "4"},
		{"key without quotes", "{\r\n\"name\": \"a\",\r\n\r\nslots: 1\r\n}\r\n", "4"},
		{"string without an end", "{\n\"name\":\n\"a\n}\n", "3"},
		{"object without an end", "{\n\"data\": [\n1\n\n\n", "3"},
		{"text after the object", "{}\n\n}\n", "3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := cmdtest.WriteFile(t, "c.json", c.text)
			want := func(flag string, err error, text string) {
				if err == nil || !strings.Contains(err.Error(), text) {
					t.Errorf("%s: %v, want %q", flag, err, text)
				}
			}

			_, err := agentcmd.ParseAgent([]string{"-config", path}, cmdtest.Getenv())
			want("-config", err, "c.json:"+c.line+": ")

			want("-data", new(agentcmd.DataValue).Set("@"+path), "line "+c.line+": ")

			_, _, err = requestOf(t, "", "-task", path)
			want("-task", err, "line "+c.line+": ")
		})
	}
}
