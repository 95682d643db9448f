package submit

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzSubmitFlags parses arguments of submit, one on each line. Accepted arguments must have a valid target
// and valid options. They must result in a request that can be encoded, or in an error.
func FuzzSubmitFlags(f *testing.F) {
	seeds := []string{"-on\na,b\ndf\n-h", "-in\na:b\n-in\n./b\nx", "-in\na:b:c/d\nx", "-in\n:x\nx", "-in\na:.\nx", "-in\na:../x\nx", "-all\n-where\ntrue\nx", "-n\n0\nx", "-where\n((((\nx",
		"-js\n(a)=>a\n{\"a\":1}\nx", "-func\nf\n1\nnull", "-git\nuser/repo\n-pre\na\n--\nx", "-env\nA\nx", "-env\nA=\x00\nx", "-out\n../x\nx", "-out-dir\nd\nx", "-dir\nrel\nx", "-timeout\n-1s\nx",
		"-timeout\n2562048h\nx", "-priority\n99999999999\nx", "-attempts\n0\nx", "-shell\nx\ny", "-one\n-n\n2\nx", "-prefer\n\"x\"\nx", "--\n-x", "-stdin\n-task\n-", "-task\n/no/such", "-expect\n-1\nx",
		"-mount\n/a:/b\nx", "-python\na.py:f", "-setup\nmake\nx", "-exclude\n*.o\nx", "-checkpoint\nstate\nx"}
	for _, s := range seeds {
		f.Add(s)
	}
	fileFlag := regexp.MustCompile(`-(in|js|file|task|python|node|options)`)
	f.Chdir(f.TempDir())
	f.Fuzz(func(t *testing.T, args string) {
		bounds.Input(t, args)
		mayNameFile := strings.ContainsAny(args, "@/") && fileFlag.MatchString(args)
		if mayNameFile && !slices.Contains(seeds, args) {
			t.Skip("a file of this host, perhaps")
		}
		defer bounds.Check(t)()
		o, err := cmdtest.Parsed(Flags, strings.Split(args, "\n"))
		if err != nil {
			cmdtest.CheckMessage(t, args, err)
			return
		}
		if err := o.Target.Validate(); err != nil {
			t.Errorf("%q: %v", args, err)
		}
		if err := o.RunOptions.Validate(); err != nil {
			t.Errorf("%q: %v", args, err)
		}
		for _, in := range o.Inputs {
			// "." is the work directory itself.
			if err := tasks.CheckName(in.Name); err != nil && in.Name != "." || in.Path == "" {
				t.Errorf("%q: input %+v, %v", args, in, err)
			}
		}
		r, err := readRequest(o, strings.NewReader("{}"), func(string) {})
		if err != nil {
			cmdtest.CheckMessage(t, args, err)
			return
		}
		b, err := json.Marshal(r)
		var back api.SubmitRequest
		if err != nil || json.Unmarshal(b, &back) != nil {
			t.Errorf("%q: the request is %s, %v", args, b, err)
		}
	})
}

// FuzzTaskFile reads the file of -task.
func FuzzTaskFile(f *testing.F) {
	seeds := []string{`{"task":{"kind":"command","argv":["x"]},"target":{"all":true},"options":{"attempts":1}}`, `{"kind":"js","source":"x","args":[1e999]}`,
		`{"type":"function","func":"x"}`, `{"type":"file","fileName":"../x"}`, `{"kind":"command","argvs":[]}`, `{"task":null}`, `{"task":1}`, `[]`, ``, `{} x`, `{"kind":"js"} {"kind":"js"}`, "\xff", "\ufeff{}",
		`{"task":{"kind":"command","inputs":[{"name":"\u001b","mode":-1}]}}`, `{"KIND":"x"}`}
	for _, s := range seeds {
		f.Add([]byte(s))
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		mayNameFile := bytes.Contains(bytes.ToLower(b), []byte("file")) && bytes.ContainsAny(b, `/\`)
		if mayNameFile && !slices.Contains(seeds, string(b)) {
			t.Skip("a file of this host, perhaps")
		}
		file := filepath.Join(dir, "task.json")
		if err := os.WriteFile(file, b, 0o600); err != nil {
			t.Fatal(err)
		}
		defer bounds.Check(t)()
		var r api.SubmitRequest
		if err := new(Options).readTaskFile(file, nil, &r); err != nil {
			cmdtest.CheckMessage(t, string(b), err)
		} else if text, _ := text.Decode(b); !json.Valid(text) {
			t.Errorf("%q was accepted", b)
		}
	})
}
