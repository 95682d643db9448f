package agentcmd

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/syntax/text"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzData changes the data of a node. The result must be JSON and have each key that was set, with its
// value. A rejected argument must change nothing.
func FuzzData(f *testing.F) {
	for _, s := range [][2]string{{"gpu=a100", "n=1"}, {`{"a":1}`, `b={"c":[1e999]}`}, {"null", "a=null"}, {"[1]", "a=1"}, {"@/dev/null", "a"}, {"=x", `"a"=1`}, {"a==b", "a= 1 "},
		{"__proto__=1", "ü=\xff"}, {`{"a":1,"a":2}`, "a=9007199254740993"}, {"{", "{a=1"}, {`"x"`, "\x1b=\x1b"}} {
		f.Add(s[0], s[1])
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		bounds.Input(t, first, second)
		if strings.HasPrefix(first, "@") && first != "@/dev/null" || strings.HasPrefix(second, "@") {
			t.Skip("a file")
		}
		defer bounds.Check(t)()
		d := &DataValue{}
		for _, s := range []string{first, second} {
			before := bytes.Clone(d.Raw)
			if err := d.Apply([]string{s}); err != nil {
				cmdtest.CheckMessage(t, s, err)
				if !bytes.Equal(before, d.Raw) {
					t.Errorf("%q was refused (%v), and made of %s %s", s, err, before, d.Raw)
				}
				continue
			}
			if !json.Valid(d.Raw) {
				t.Errorf("%q makes %q", s, d.Raw)
			}
			key, value, ok := strings.Cut(s, "=")
			if !ok || json.Valid([]byte(s)) || !utf8.ValidString(s) {
				continue
			}
			var object map[string]json.RawMessage
			if err := json.Unmarshal(d.Raw, &object); err != nil || object[key] == nil {
				t.Errorf("%q: %q is not in %s", s, key, d.Raw)
			}
			var text string
			if json.Unmarshal(object[key], &text) == nil && !json.Valid([]byte(value)) && text != value {
				t.Errorf("%q makes %q of %q", s, text, value)
			}
		}
	})
}

// FuzzConfig reads a configuration file. It must have valid options or cause an error.
func FuzzConfig(f *testing.F) {
	seeds := []string{`{"name":"n1","join":["a","b"],"slots":3,"data":{"a":1},"no_multicast":true,"lease":"5s"}`, `{"nam":"x"}`, `{"name":"a","name":"b"}`, "{\n\t\"slots\": \"x\"}",
		`{"config":"x"}`, `{"join":"a,b","role":["worker","tracker"]}`, `[]`, ``, `{} {}`, `{"slots":1e9}`, `{"lease":"-5s"}`, `{"lease":"1e9h"}`, `{"lease":"1d"}`, `{"data":"@x"}`,
		`{"name":null}`, `{"join":[["a"]]}`, `{"name":{}}`, "\ufeff{}", `{"no-multicast":1}`, `{"data":[1,2]}`, `{"\u001b":1}`, strings.Repeat(`{"data":`, 8_000), `{"join":` + strings.Repeat("[", 9_000)}
	for _, s := range seeds {
		f.Add([]byte(s))
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		if bytes.Contains(b, []byte("@")) && !slices.Contains(seeds, string(b)) {
			t.Skip("a file, perhaps")
		}
		file := filepath.Join(dir, "config.json")
		if err := os.WriteFile(file, b, 0o600); err != nil {
			t.Fatal(err)
		}
		defer bounds.Check(t)()
		o, err := ParseAgent([]string{"-config", file}, func(string) string { return "" })
		if err != nil {
			cmdtest.CheckMessage(t, string(b), err)
			return
		}
		if text, _ := text.Decode(b); !json.Valid(text) || o.Slots < 0 || o.Lease < 0 || o.drainTimeout < 0 || len(o.data.Raw) > 0 && !json.Valid(o.data.Raw) {
			t.Errorf("%q makes %+v", b, o)
		}
	})
}

// FuzzAgentFlags parses arguments of agent, one on each line, with one environment variable.
func FuzzAgentFlags(f *testing.F) {
	for _, s := range []string{"-name\nx", "-bind=:65536", "-slots\n-1", "--role=worker,\n-no-multicast=maybe", "-h", "--\n-x", "-lease\n9223372036854775807ns", "-nam\nx", "-", "-=", "x", "--name",
		"-on-event\na=b", "-log-level=\x1b", "-data\n{\n-data\na=1", "-cache-size\n20GiB", "-task-env\nA=b"} {
		f.Add(s, "SCAGENT_SLOTS", "0x10")
	}
	missingConfig := [3]string{"", "SCAGENT_CONFIG", "/no/such"}
	f.Add(missingConfig[0], missingConfig[1], missingConfig[2])
	f.Fuzz(func(t *testing.T, args, name, value string) {
		bounds.Input(t, args, name, value)
		mayNameFile := strings.Contains(args+name+value, "@") || strings.Contains(strings.ToLower(args+name), "config")
		if mayNameFile && [3]string{args, name, value} != missingConfig {
			t.Skip("a file")
		}
		defer bounds.Check(t)()
		o, err := ParseAgent(strings.Split(args, "\n"), func(k string) string {
			if k == name {
				return value
			}
			return ""
		})
		if err != nil {
			cmdtest.CheckMessage(t, args, err)
			return
		}
		if o.Slots < 0 || o.Lease < 0 || len(o.data.Raw) > 0 && !json.Valid(o.data.Raw) {
			t.Errorf("%q makes %+v", args, o)
		}
	})
}
